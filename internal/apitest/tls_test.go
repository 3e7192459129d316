package apitest

import (
	"crypto/x509"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/view"
)

// joinTLS joins a peer with what says who it is.
func joinTLS(t *testing.T, name string, peers conch.Peers, by conch.TLS) *conch.Peer {
	t.Helper()
	peer, err := conch.Join(t.Context(), conch.Config{Name: name, Peers: peers, TTL: long, TLS: by})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { peer.Close() })
	return peer
}

// Peers with certificates share locks, and look at each other's.
func TestTLS(t *testing.T) {
	t.Parallel()
	authority, addrs := certstest.New(t, t.TempDir()), addresses(t, 3)
	var peers []*conch.Peer
	for _, name := range []string{"a", "b", "c"} {
		peers = append(peers, joinTLS(t, name, addrs, conch.TLS{Cert: authority.Peer(t, name)}))
	}
	for _, peer := range peers {
		hold := lock(t, peer)
		until(t, peers[0], "x", "it is held at "+peer.Name(), func(l view.Lock) bool { return l.Holder != nil && l.Holder.Peer == peer.Name() })
		if err := hold.Unlock(); err != nil {
			t.Error(err)
		}
		s := peer.Status()
		for _, ends := range []time.Time{s.CertificateEnds, s.Peers[0].CertificateEnds} {
			if left := time.Until(ends); left < 0 || left > time.Hour {
				t.Errorf("%s says that a certificate ends in %v, want less than an hour", peer.Name(), left)
			}
		}
	}
}

// Who has no certificate, or another peer's, gets in nowhere, and says why.
func TestTLSRefuses(t *testing.T) {
	t.Parallel()
	authority, addrs := certstest.New(t, t.TempDir()), addresses(t, 2)
	a := joinTLS(t, "a", addrs, conch.TLS{Cert: authority.Peer(t, "a")})
	b := joinTLS(t, "b", addrs, conch.TLS{})
	says := func(peer *conch.Peer, want string) {
		t.Helper()
		patience := time.After(30 * time.Second)
		for {
			changed := peer.PeersChanged()
			reason := peer.Status().Peers[0].Reason
			if strings.Contains(reason, want) {
				return
			}
			select {
			case <-changed:
			case <-patience:
				t.Fatalf("%s says %q, want %q", peer.Name(), reason, want)
			}
		}
	}
	says(a, "it answers without TLS: give it a certificate, too")
	says(b, "it insists on TLS: give this side a certificate, too")

	for want, name := range map[string]string{"the certificate is for peer a, and this is peer b": "a", "the certificate is for program b": "program"} {
		cert := authority.Program(t, "b")
		if name == "a" {
			cert = authority.Peer(t, "a")
		}
		var wrong *conch.ConfigError
		_, err := conch.Join(t.Context(), conch.Config{Name: "b", Peers: addrs, TLS: conch.TLS{Cert: cert}})
		if !errors.As(err, &wrong) || wrong.Field != "TLS" || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}
}

// Peers with host certificates share locks, and go by the end of their authority.
func TestTLSOfCompany(t *testing.T) {
	t.Parallel()
	dir, addrs, root := t.TempDir(), addresses(t, 2), certstest.Root(t, "root")
	middle := root.Sign(t, "middle", certstest.IsCA, certstest.Ends(time.Hour))
	certstest.Write(t, filepath.Join(dir, "ca.pem"), []byte(certstest.PEM(root)))
	var peers []*conch.Peer
	for _, name := range []string{"a", "b"} {
		cert := certstest.Install(t, filepath.Join(dir, name+".pem"), middle.Sign(t, name+".example.org"), middle)
		peers = append(peers, joinTLS(t, name, addrs, conch.TLS{Cert: cert, Names: "{peer}.example.org"}))
	}
	for _, peer := range peers {
		if err := lock(t, peer).Unlock(); err != nil {
			t.Error(err)
		}
		if s := peer.Status(); !s.CertificateEnds.Equal(middle.NotAfter) || !s.Peers[0].CertificateEnds.Equal(middle.NotAfter) {
			t.Errorf("%s says that certificates end at %s and %s, want %s", peer.Name(), s.CertificateEnds, s.Peers[0].CertificateEnds, middle.NotAfter)
		}
	}
}

// Only a peer that has others to connect to needs a certificate for clients.
func TestTLSOnlyForServers(t *testing.T) {
	t.Parallel()
	dir, root := t.TempDir(), certstest.Root(t, "root")
	certstest.Write(t, filepath.Join(dir, "ca.pem"), []byte(certstest.PEM(root)))
	cert := certstest.Install(t, filepath.Join(dir, "a.pem"), root.Sign(t, "spiffe://example.org/peer/a", certstest.Only(x509.ExtKeyUsageServerAuth)))
	cfg := conch.Config{Name: "a", Peers: conch.Peers{"a": "127.0.0.1:1"}, TLS: conch.TLS{Cert: cert}}
	if err := cfg.Check(); err != nil {
		t.Errorf("alone: %v", err)
	}
	cfg.Peers["b"] = "127.0.0.1:2"
	if err := cfg.Check(); err == nil || !strings.Contains(err.Error(), "clientAuth") {
		t.Errorf("with another peer: %v", err)
	}
}
