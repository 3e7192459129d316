package certs_test

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
	ct "github.com/conchlock/conch/internal/testkit/certstest"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func block(kind string, der []byte, headers map[string]string) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Headers: headers, Bytes: der}))
}

// Files as other tools write them either connect in both directions, or get their cause and fix.
// Examine agrees with the peer about each of them.
func TestFilesOfOtherTools(t *testing.T) {
	root, other := ct.Root(t, "root"), ct.Root(t, "other")
	middle := root.Sign(t, "middle", ct.IsCA)
	leaf := middle.Sign(t, idOfA)
	b := open(t, ct.Install(t, filepath.Join(trusted(t, root), "b.pem"), root.Sign(t, "spiffe://example.org/peer/b")))
	chain, key, ca := ct.PEM(leaf, middle), leaf.KeyPEM(t), ct.PEM(root)
	sec1 := must(x509.MarshalECPrivateKey(leaf.Key.(*ecdsa.PrivateKey)))
	marked := root.Sign(t, idOfA, ct.IsCA)
	edwards := root.SignKey(t, ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), idOfA)
	weak := root.SignKey(t, must(ecdsa.GenerateKey(elliptic.P224(), rand.Reader)), idOfA)
	web := root.Sign(t, idOfA, ct.Only(x509.ExtKeyUsageServerAuth))
	type content struct{ Type asn1.ObjectIdentifier }
	data := content{asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 7, 1}}
	type archive struct {
		Version int
		Content content
	}
	const absent = "-"
	for _, c := range []struct{ name, cert, key, ca, want string }{
		{name: "a chain"},
		{name: "the root first", cert: ct.PEM(root, middle, leaf)},
		{name: "the key in the same file", cert: key + chain, key: absent},
		{name: "DER", cert: string(leaf.Raw) + string(middle.Raw), key: string(sec1), ca: string(root.Raw)},
		{name: "parameters before the key", key: block("EC PARAMETERS", []byte{6}, nil) + block("EC PRIVATE KEY", sec1, nil)},
		{name: "text between blocks", cert: "Bag Attributes\n    localKeyID: 01\n" + chain},
		{name: "joined with byte-order marks", cert: strings.ReplaceAll("\ufeff"+ct.PEM(leaf)+"\ufeff"+ct.PEM(middle), "\n", "\r\n")},
		{name: "joined without a line break", ca: strings.TrimSpace(ct.PEM(other)) + ca},
		{name: "indented", cert: "  " + strings.ReplaceAll(chain, "\n", "\n  ")},
		{name: "a leaf marked as an authority", cert: ct.PEM(marked), key: marked.KeyPEM(t)},
		{name: "Ed25519", cert: ct.PEM(edwards), key: edwards.KeyPEM(t)},
		{name: "an authority commented out", ca: ct.PEM(other) + "# " + strings.ReplaceAll(ca, "\n", "\n# "), want: `trusted here: "other";`},
		{name: "no intermediate", cert: ct.PEM(leaf), want: "put all intermediate ones into"},
		{name: "another authority of that name", cert: ct.PEM(leaf, root.Sign(t, "middle", ct.IsCA)), want: "does not match the certificate of that name"},
		{name: "no key", key: absent, want: "name the file with tls-key"},
		{name: "no authority", ca: absent, want: "name the file with tls-ca"},
		{name: "an encrypted key", key: block("ENCRYPTED PRIVATE KEY", []byte{1}, nil), want: "encrypted with a passphrase"},
		{name: "an older encrypted key", key: block("EC PRIVATE KEY", []byte{1}, map[string]string{"Proc-Type": "4,ENCRYPTED"}), want: "encrypted with a passphrase"},
		{name: "an encrypted key in DER", key: string(must(asn1.Marshal([]any{data, []byte{1}}))), want: "encrypted with a passphrase"},
		{name: "a key of SSH", key: block("OPENSSH PRIVATE KEY", []byte{1}, nil), want: "as openssl genpkey writes it"},
		{name: "P-224", cert: ct.PEM(weak), key: weak.KeyPEM(t), want: "TLS cannot use such a key"},
		{name: "for servers only", cert: ct.PEM(web), key: web.KeyPEM(t), want: "usage clientAuth"},
		{name: "PKCS #12", cert: string(must(asn1.Marshal(archive{3, data}))), want: "tls.crt has no PEM data, and no certificate in DER"},
		{name: "PKCS #7", ca: string(must(asn1.Marshal(data))), want: "ca.crt has no PEM data, and no certificate in DER"},
		{name: "a request", cert: block("CERTIFICATE REQUEST", []byte{1}, nil), want: `but a "CERTIFICATE REQUEST" block`},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			for name, text := range map[string]string{"tls.crt": cmp.Or(c.cert, chain), "tls.key": cmp.Or(c.key, key), "ca.crt": cmp.Or(c.ca, ca)} {
				if text != absent {
					ct.Write(t, filepath.Join(dir, name), []byte(text))
				}
			}
			settings := certs.Settings{Cert: filepath.Join(dir, "tls.crt")}
			r, err := certs.Examine(settings, time.Now())
			if err == nil {
				err = errors.Join(r.Naming, r.Key, r.Trust, r.Usage, r.CertDamage, r.CADamage, r.Period.Check(time.Now()))
			}
			check(t, "the report", err, c.want)
			a, err := certs.OpenAs(peerA, settings, nil)
			if check(t, "the peer", err, c.want); err == nil {
				check(t, "dialing", errors.Join(connect(t, a, b, "b", certs.Peer)), "")
				check(t, "serving", errors.Join(connect(t, b, a, "a", certs.Peer)), "")
			}
		})
	}
}

// Whatever a file has, it is judged or refused.
func FuzzExamine(f *testing.F) {
	root := ct.Root(f, "root")
	f.Add([]byte(ct.PEM(root.Sign(f, idOfA), root) + root.KeyPEM(f)))
	f.Add(root.Raw)
	f.Fuzz(func(t *testing.T, data []byte) {
		path := filepath.Join(t.TempDir(), "a.pem")
		ct.Write(t, path, data)
		if r, err := certs.Examine(certs.Settings{Cert: path, Key: path, CA: path}, time.Now()); (r == nil) == (err == nil) {
			t.Errorf("%v, %v", r, err)
		}
	})
}
