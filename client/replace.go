package client

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/rpc/fault"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// This file replaces the credential of a running client. The client reads its file only after a refusal.
// It uses the credential in the file only if that has the same name, and a peer of the same cluster accepts
// it. So revoking a name stops the clients of that name, whatever their files contain by then. The
// addresses in the new credential are never used.
//
// The session ends with the old credential. Its holds move to a new session by their tickets, as they do
// after the crash of a peer.

// identity is how a client proves who it is. It is replaced, and never changed.
type identity struct {
	certs    *certs.Source // nil without TLS
	cert, ca []byte        // those of a credential, in DER; otherwise nil
	text     string        // the encoded credential, if it has replaced another
}

func identityOf(c credential.Credential) (*identity, error) {
	config, err := c.TLS()
	if err != nil {
		return nil, err
	}
	source, err := certs.Open(certs.Settings{Config: config}, nil)
	return &identity{certs: source, cert: c.Cert, ca: c.CA, text: c.Encode()}, err
}

// name returns whom the certificate of a credential is for.
func (i *identity) name() (certs.Identity, error) {
	leaf, err := x509.ParseCertificate(i.cert)
	if err != nil {
		return certs.Identity{}, err
	}
	return certs.Of(leaf)
}

// replaceAfter takes the result of a call over a link, and replaces the credential if the peer has refused
// it. It reports whether the client now has another credential than the link. If not, it returns the error
// for the caller, which says why the file was of no use.
func (d *directory) replaceAfter(ctx context.Context, l *link, failure error) (replaced bool, err error) {
	if d.file == nil || failure == nil {
		return false, failure
	}
	if l.identity != d.identity.Load() { // Another call has replaced it, and may have closed the link.
		return true, nil
	}
	if !refusesCredential(failure) {
		return false, failure
	}

	next, err := d.reread(ctx, l.identity)
	if err != nil {
		return false, withUnusedFile(failure, err)
	}
	if next == nil {
		return false, failure
	}

	// Only a new CA explains a foreign certificate. Otherwise that is a proxy's, and the old credential may be valid.
	sameCA := bytes.Equal(next.ca, l.identity.ca)
	if sameCA && errors.Is(failure, credential.ErrForeign) {
		return false, failure
	}

	roll, err := d.trial(ctx, l.target, next)
	if errors.Is(err, ErrDenied) {
		return false, withUnusedFile(failure, fmt.Errorf("%s has another credential, which does not work either", d.file.Path()))
	}
	if err != nil { // The new credential may be good, so callers must not hear of a refusal.
		return false, err
	}
	if !d.isOwnCluster(roll, sameCA) {
		return false, withUnusedFile(failure, fmt.Errorf("%s may be for another cluster, so restart this program to use it", d.file.Path()))
	}

	d.replace(l.identity, next)
	return true, nil
}

func withUnusedFile(refusal, why error) error {
	return fmt.Errorf("%w. The client has read its file again: %s", refusal, why.Error())
}

// reread returns the credential in the file, or nil if that is still the old one.
func (d *directory) reread(ctx context.Context, old *identity) (*identity, error) {
	found, err := d.file.Read(ctx)
	if err != nil || bytes.Equal(found.Cert, old.cert) {
		return nil, err
	}
	next, err := identityOf(found)
	if err != nil {
		return nil, err
	}

	oldName, errOld := old.name()
	newName, errNew := next.name()
	if err := errors.Join(errOld, errNew); err != nil {
		return nil, err
	}
	if newName != oldName {
		return nil, fmt.Errorf("%s is for %s, not for %s, so restart this program to use it", d.file.Path(), newName.Name, oldName.Name)
	}
	return next, nil
}

// trial asks a peer about its cluster with a new credential. A refusal alone is no reason to give up the
// old one, because a peer that is behind refuses valid credentials.
func (d *directory) trial(ctx context.Context, at target, next *identity) (*conchv1.Roll, error) {
	l := d.newLinkAs(next, at, nil)
	defer l.close()
	return l.roll(ctx)
}

// isOwnCluster reports whether a roll is of the client's cluster. The ID of a cluster outlasts a change of
// its CA. A client that has not reached any peer yet knows its cluster only by the CA.
func (d *directory) isOwnCluster(roll *conchv1.Roll, sameCA bool) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.known == nil || d.known.id() == 0 {
		return sameCA
	}
	return roll.GetClusterId() == d.known.id()
}

// replace makes new links use another identity, unless a concurrent call has already replaced the old one.
func (d *directory) replace(old, next *identity) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.identity.CompareAndSwap(old, next) {
		return
	}
	d.inUse.Store(&next.text)
	for _, l := range d.shared {
		l.close()
	}
	clear(d.shared)
}

// rollAt asks a peer about its cluster over the shared link, and replaces a credential that it refuses.
func (d *directory) rollAt(ctx context.Context, t target) (*conchv1.Roll, error) {
	for {
		l := d.link(t)
		roll, err := l.roll(ctx)
		replaced, err := d.replaceAfter(ctx, l, err)
		if !replaced {
			return roll, err
		}
	}
}

// lateRefusal takes the error of a call whose peer had accepted the credential just before. If the client
// can replace the credential, the error becomes ErrNoPeer. The call is not repeated: it may have been sent
// over a connection that the revocation has closed.
func (d *directory) lateRefusal(ctx context.Context, l *link, failure error) error {
	if !refusesCredential(failure) {
		return failure
	}

	replaced, err := d.replaceAfter(ctx, l, failure)
	if replaced {
		return fault.Errorf(ErrNoPeer, "the peer at %s has closed the connection while the credential was being replaced; try again", l.target)
	}
	return err
}
