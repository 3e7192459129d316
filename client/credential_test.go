package client_test

import (
	"crypto/x509"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/access/credential"
)

func credentialFor(t *testing.T, addrs ...string) string {
	ca, err := certs.AuthorityOf(certs.NewKey())
	if err != nil {
		t.Fatal(err)
	}
	key := certs.NewKey()
	cert, err := ca.Certify(key, certs.Identity{Kind: certs.Program, Name: "billing"}, nil, time.Now(), ca.Until())
	if err != nil {
		t.Fatal(err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	return credential.Credential{Addrs: addrs, Cert: cert.Certificate[0], CA: cert.Certificate[1], Key: private}.Encode()
}

// New contacts nobody, so this only shows which cluster a client would use.
func TestCredentialAndAddress(t *testing.T) {
	given, inEnv := credentialFor(t, "given.invalid:1"), credentialFor(t, "a.invalid:1", "b.invalid:1")
	for _, c := range []struct {
		name, env, envAddr string
		cfg                client.Config
		want               string // It is the address, or a part of the error.
	}{
		{"the environment", inEnv, "", client.Config{}, "a.invalid:1,b.invalid:1"},
		{"a socket in the environment", inEnv, "unix:/s", client.Config{}, "a.invalid:1,b.invalid:1"},
		{"a port in the environment", inEnv, "lb.invalid:1", client.Config{}, "lb.invalid:1"},
		{"the program's credential", inEnv, "lb.invalid:1", client.Config{Credential: given}, "given.invalid:1"},
		{"the program's address", "", "", client.Config{Credential: given, Addr: "lb.invalid:1"}, "lb.invalid:1"},
		{"the program's socket", "not read", "", client.Config{Addr: "unix:/s"}, "unix:/s"},
		{"a certificate, too", inEnv, "", client.Config{TLS: conch.TLS{Cert: "a.pem"}}, "only one of them"},
		{"a truncated one", inEnv[:999], "", client.Config{}, "CONCH_CREDENTIAL: the credential is truncated"},
		{"no address", credentialFor(t), "", client.Config{}, "has no address"},
		{"a credential as the address", "", given, client.Config{}, "in place of an address"},
	} {
		t.Setenv(credential.Env, c.env)
		t.Setenv("CONCH_ADDR", c.envAddr)
		remote, err := client.New(c.cfg)
		if err != nil {
			if !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "conch-client-1") {
				t.Errorf("%s: %v", c.name, err)
			}
			continue
		}
		if remote.Addr() != c.want || remote.Close() != nil {
			t.Errorf("%s: the address is %s", c.name, remote.Addr())
		}
	}
}

func TestRemoteClientIsNotToldToStartAPeer(t *testing.T) {
	_, err := client.Dial(t.Context(), client.Config{Credential: credentialFor(t, addresses(t, 1)["p0"])})
	if !errors.Is(err, client.ErrNoPeer) || !strings.Contains(err.Error(), "connection refused; check that the peer runs") {
		t.Errorf("got %v", err)
	}
}
