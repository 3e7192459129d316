package join

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/access/secret"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/peer/voters"
	"github.com/conchlock/conch/view"
)

// pemBegin begins each block of a PEM file.
const pemBegin = "-----BEGIN "

// IsSecret reports whether a text is meant as an invitation or a credential, and not as an ID or a name.
func IsSecret(text string) bool {
	return secret.In(text) || strings.Contains(text, pemBegin) ||
		algo.PeerName(text).Check() != nil && (invite.Looks(text) || strings.Contains(text, secret.Credential))
}

// SecretID returns the ID of the invitation, founding file or credential in a text. A credential may
// be in PEM. No error quotes the text.
func SecretID(text string) (string, error) {
	isInvitation, isCredential, isPEM := invite.Looks(text), strings.Contains(text, secret.Credential), strings.Contains(text, pemBegin)
	switch {
	case isInvitation && isCredential, isPEM && (isInvitation || isCredential):
		return "", errSeveral
	case isInvitation:
		i, err := invite.Parse(text)
		if err != nil {
			return "", err
		}
		return i.ID(), nil
	case isCredential:
		c, err := credential.Parse(text)
		if err != nil {
			return "", err
		}
		return credentialID(string(c.PEM()))
	case isPEM:
		return credentialID(text)
	}
	return "", fmt.Errorf("this is no invitation or credential, which begin with %s and %s", secret.Invitation, secret.Credential)
}

var errSeveral = errors.New("there are several different secrets: give one at a time")

// credentialID returns the ID of the client's certificate in a PEM file.
func credentialID(text string) (id string, err error) {
	for block, rest := pem.Decode([]byte(text)); block != nil; block, rest = pem.Decode(rest) {
		leaf, err := x509.ParseCertificate(block.Bytes)
		if err != nil || leaf.IsCA {
			continue
		}
		found := algo.Key(certs.Pin(leaf)).ID()
		if id != "" && id != found {
			return "", errSeveral
		}
		id = found
	}
	if id == "" {
		return "", errors.New("the credential lacks its certificate, or is damaged: copy all of it again")
	}
	return id, nil
}

// Revoke withdraws an invitation or credential, which is given as itself or by its ID, or all
// credentials of the client with a name.
func (m *Member) Revoke(ctx context.Context, what string, by audit.Author) (view.Revoked, error) {
	if m == nil {
		return view.Revoked{}, errUnpinned
	}
	idOrName := what
	if IsSecret(what) {
		var err error
		if idOrName, err = SecretID(what); err != nil {
			return view.Revoked{}, refuseChange("%v", err)
		}
	}
	var listed algo.Configuration // the last one that has what is revoked
	c, err := m.cluster.Load().Amend(ctx, by, func(c algo.Configuration) (algo.Configuration, error) {
		next, err := voters.Revoke(c, idOrName)
		switch {
		case err == nil:
			listed = c
		case listed.PinsKeys(): // The change that came first has revoked it.
			return c, nil
		case IsSecret(what):
			err = errUnlisted(c, idOrName, what)
		}
		return next, err
	})
	if err != nil {
		return view.Revoked{}, err
	}
	result := m.revoked(ctx, listed, c, idOrName)
	if IsSecret(what) {
		result.CAExposed = exposesCA(c, what)
	} else {
		result.CAExposed = listed.CA == c.CA && mayBeFoundingFile(listed, idOrName)
	}
	return result, nil
}

// errUnlisted is the refusal to revoke a secret that a configuration does not list.
func errUnlisted(c algo.Configuration, id, text string) error {
	if exposesCA(c, text) {
		return refuseChange("the founding file %s was revoked before, but it contains the CA's key, which is still in force. "+
			"If the file has leaked, replace the CA with conch invite --revoke-all", id)
	}
	return refuseChange("%s grants nothing in this cluster: it was revoked before, has expired, or is for another cluster", id)
}

// exposesCA reports whether a secret is a founding file with the key of a configuration's CA.
func exposesCA(c algo.Configuration, text string) bool {
	file, err := invite.Parse(text)
	return err == nil && file.Founds() && file.CA == c.CA
}

// mayBeFoundingFile reports false if an ID is certainly not that of a founding file. A configuration
// does not mark that file, but lists it as its oldest invitation.
func mayBeFoundingFile(c algo.Configuration, id string) bool {
	return len(c.Invitations) > 0 && c.Invitations[0].Reusable && c.Invitations[0].Key.ID() == id
}

// RevokeAll revokes all invitations and credentials, and replaces the CA. All members stay.
func (m *Member) RevokeAll(ctx context.Context, by audit.Author) (view.Revoked, error) {
	if m == nil {
		return view.Revoked{}, errUnpinned
	}
	ca, err := m.newAuthority()
	if err != nil {
		return view.Revoked{}, err
	}
	var before algo.Configuration
	c, err := m.cluster.Load().Amend(ctx, by, func(c algo.Configuration) (algo.Configuration, error) {
		if c.CA == ca { // Another peer has completed this change.
			return c, nil
		}
		before = c
		return voters.RevokeAll(c, ca), nil
	})
	if err != nil {
		return view.Revoked{}, err
	}
	return m.revoked(ctx, before, c, ""), nil
}

// newAuthority makes the key of the next CA. It is on disk before any voter can accept its fingerprint.
func (m *Member) newAuthority() (algo.Key, error) {
	if err := m.cluster.Load().Survey().CheckOwnDisk(); err != nil {
		return algo.Key{}, err
	}
	ca := privateKey{certs.NewKey()}
	return ca.fingerprint(), m.update(func(k *keys) { k.addAuthority(ca) })
}

// revoked describes the revocation of an ID or a name, or of everything for "". It asks the other
// members whether they know of it.
func (m *Member) revoked(ctx context.Context, before, after algo.Configuration, idOrName string) view.Revoked {
	all := idOrName == ""
	result := view.Revoked{Version: after.Version, NewCA: all, Unaware: m.unaware(ctx, m.others(after), after.Version, all)}
	for _, i := range before.Invitations {
		if all || i.Key.ID() == idOrName {
			result.Invitations = append(result.Invitations, i.Key.ID())
		}
	}
	for _, client := range before.Clients {
		if all || client.Key.ID() == idOrName || client.Name == idOrName {
			result.Credentials = append(result.Credentials, client.Key.ID())
		}
	}
	return result
}
