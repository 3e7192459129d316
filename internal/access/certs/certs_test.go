package certs_test

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/testkit/certstest"
)

// open opens the source of a certificate's file.
func open(t *testing.T, cert string) *certs.Source {
	t.Helper()
	s, err := certs.Open(certs.Settings{Cert: cert}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// connect has a client and a server shake hands, and returns what each has to say.
func connect(t *testing.T, client, server *certs.Source, to string, kinds ...certs.Kind) (atClient, atServer error) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	done := make(chan error)
	go func() {
		conn, err := listener.Accept()
		if err != nil {
			done <- err
			return
		}
		defer conn.Close()
		secure := tls.Server(conn, server.Server(nil, kinds...))
		if err = secure.Handshake(); err == nil {
			_, err = secure.Write([]byte("x"))
		}
		done <- err
		io.Copy(io.Discard, conn)
	}()
	conn, err := tls.Dial("tcp", listener.Addr().String(), client.Client(to))
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
		defer conn.Close()
	}
	return client.Explain(err), server.Explain(<-done)
}

// check compares an error with a part of its text; no text is no error.
func check(t *testing.T, side string, err error, want string) {
	t.Helper()
	if err == nil != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
		t.Errorf("%s says %v, want %q", side, err, want)
	}
}

// Both sides say what did not fit.
func TestHandshake(t *testing.T) {
	dir, other := t.TempDir(), t.TempDir()
	authority, stranger := certstest.New(t, dir), certstest.New(t, other)
	day := 24 * time.Hour
	peer := func(name string) certs.Identity { return certs.Identity{Kind: certs.Peer, Name: name} }
	a, b := open(t, authority.Peer(t, "a")), open(t, authority.Peer(t, "b"))
	billing := open(t, authority.Program(t, "Billing_2"))
	old := open(t, authority.Issue(t, peer("old"), time.Now().Add(-3*day), time.Now().Add(-2*day)))
	young := open(t, authority.Issue(t, peer("young"), time.Now().Add(2*day), time.Now().Add(3*day)))
	strange := open(t, stranger.Peer(t, "a"))
	for _, c := range []struct {
		name               string
		client, server     *certs.Source
		to                 string
		kinds              []certs.Kind
		atClient, atServer string
	}{
		{"peers", a, b, "b", []certs.Kind{certs.Peer}, "", ""},
		{"any peer", a, b, "", []certs.Kind{certs.Peer}, "", ""},
		{"program", billing, b, "", []certs.Kind{certs.Program, certs.Peer}, "", ""},
		{"program on a link", billing, b, "b", []certs.Kind{certs.Peer}, "it refuses the certificate of program Billing_2", "the certificate is for program Billing_2, and only a peer may connect here"},
		{"program as a server", a, billing, "Billing_2", []certs.Kind{certs.Peer}, "the certificate of program Billing_2 does not prove anything", "refuses the certificate of program Billing_2"},
		{"other name", a, b, "c", []certs.Kind{certs.Peer}, "the certificate there is for peer b, not for c", "it refuses the certificate of peer b"},
		{"expired client", old, b, "b", []certs.Kind{certs.Peer}, "it refuses this side: the certificate of peer old expired at", "the certificate of peer old expired at"},
		{"expired server", a, old, "old", []certs.Kind{certs.Peer}, "the certificate of peer old expired at", "it refuses the certificate of peer old"},
		{"future", young, b, "b", []certs.Kind{certs.Peer}, "the certificate of peer young is not valid before", "and by the clock here it is"},
		{"other authority", strange, b, "b", []certs.Kind{certs.Peer}, `the certificate of peer b was issued by "Conch authority `, `it refuses the certificate of peer b`},
	} {
		t.Run(c.name, func(t *testing.T) {
			atClient, atServer := connect(t, c.client, c.server, c.to, c.kinds...)
			check(t, "the client", atClient, c.atClient)
			check(t, "the server", atServer, c.atServer)
		})
	}
	t.Run("trusted on one side", func(t *testing.T) {
		certstest.Write(t, filepath.Join(other, "ca.pem"), append(append([]byte{}, stranger.PEM...), authority.PEM...))
		atClient, atServer := connect(t, strange, b, "b", certs.Peer)
		check(t, "the client", atClient, `it does not trust "Conch authority `)
		check(t, "the server", atServer, "the certificate of peer a was issued by")
	})
}

// Who shows nothing is turned away, and so is who does not speak TLS.
func TestNoCertificate(t *testing.T) {
	b := open(t, certstest.New(t, t.TempDir()).Peer(t, "b"))
	for want, say := range map[string]func(net.Conn){
		"it has shown no certificate": func(c net.Conn) { tls.Client(c, &tls.Config{InsecureSkipVerify: true}).Handshake() },
		"without TLS":                 func(c net.Conn) { c.Write([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")) },
	} {
		client, server := net.Pipe()
		go func() {
			say(client)
			io.Copy(io.Discard, client)
		}()
		err := tls.Server(server, b.Server(nil, certs.Peer)).Handshake()
		server.Close()
		check(t, "the server", b.Explain(err), want)
	}
}

// A pair that is being replaced leaves the last good one in use, and the new one is used as
// soon as it is whole.
func TestReplaced(t *testing.T) {
	dir := t.TempDir()
	authority := certstest.New(t, dir)
	cert := authority.Peer(t, "a")
	var log bytes.Buffer
	a, err := certs.Open(certs.Settings{Cert: cert}, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	b := open(t, authority.Peer(t, "b"))
	serial := func() string {
		t.Helper()
		atClient, atServer := connect(t, b, a, "a", certs.Peer)
		if err := errors.Join(atClient, atServer); err != nil {
			t.Fatal(err)
		}
		leaf, err := a.Leaf()
		if err != nil {
			t.Fatal(err)
		}
		return leaf.SerialNumber.String()
	}
	first := serial()
	whole := map[string][]byte{}
	for _, path := range []string{cert, certs.KeyFile(cert), filepath.Join(dir, "ca.pem")} {
		whole[path], err = os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
	}
	next := certstest.New(t, t.TempDir())
	foreign, err := next.Authority.Issue(certs.Identity{Kind: certs.Peer, Name: "a"}, nil, time.Now(), time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	expired, err := authority.Authority.Issue(certs.Identity{Kind: certs.Peer, Name: "a"}, nil, time.Now().Add(-3*time.Hour), time.Now().Add(-time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name      string
		cert, key []byte
		want      string
	}{
		{"half of it", whole[cert][:100], whole[certs.KeyFile(cert)], "has no PEM data"},
		{"empty", whole[cert], nil, "has no PEM data"},
		{"other key", whole[cert], foreign.Key, "does not fit"},
		{"other authority", foreign.Cert, foreign.Key, "was issued by"},
		{"expired", expired.Cert, expired.Key, "expired at"},
	} {
		log.Reset()
		certstest.Write(t, cert, c.cert)
		certstest.Write(t, certs.KeyFile(cert), c.key)
		if got := serial(); got != first {
			t.Errorf("%s: the certificate has changed", c.name)
		}
		serial()
		if text := log.String(); !strings.Contains(text, c.want) || strings.Count(text, "\n") != 1 {
			t.Errorf("%s: the log says %q, want one line with %q", c.name, text, c.want)
		}
	}
	authority.Peer(t, "a")
	if serial() == first {
		t.Error("the new certificate is not used")
	}
}

// One authority replaces another without a moment in which two peers refuse each other.
func TestReplacedAuthority(t *testing.T) {
	dirs := map[string]string{"a": t.TempDir(), "b": t.TempDir()}
	old, next := certstest.New(t, t.TempDir()), certstest.New(t, t.TempDir())
	install := func(name string, by *certstest.Authority, trusted ...*certstest.Authority) {
		var text []byte
		for _, authority := range trusted {
			text = append(text, authority.PEM...)
		}
		certstest.Write(t, filepath.Join(dirs[name], "ca.pem"), text)
		(&certstest.Authority{Dir: dirs[name], Authority: by.Authority}).Peer(t, name)
	}
	install("a", old, old)
	install("b", old, old)
	a, b := open(t, filepath.Join(dirs["a"], "a.pem")), open(t, filepath.Join(dirs["b"], "b.pem"))
	for _, step := range []func(){
		func() { install("a", old, old, next) },
		func() { install("b", old, next, old) },
		func() { install("a", next, old, next) },
		func() { install("b", next, next, old) },
		func() { install("a", next, next) },
		func() { install("b", next, next) },
	} {
		step()
		for _, err := range []error{errors.Join(connect(t, a, b, "b", certs.Peer)), errors.Join(connect(t, b, a, "a", certs.Peer))} {
			if err != nil {
				t.Fatal(err)
			}
		}
	}
}

// What cannot be used is refused at the start, and the message names the file.
func TestOpenRefuses(t *testing.T) {
	dir := t.TempDir()
	authority := certstest.New(t, dir)
	cert := authority.Peer(t, "a")
	if err := os.WriteFile(filepath.Join(dir, "web.pem"), authority.PEM, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, s := range map[string]certs.Settings{
		"the file with the certificate is not given": {Key: certs.KeyFile(cert)},
		"no-key.pem":                             {Cert: cert, Key: filepath.Join(dir, "no-key.pem")},
		"is it the right file":                   {Cert: cert, CA: dir},
		"a-key.pem does not fit":                 {Cert: filepath.Join(dir, "ca.pem"), Key: certs.KeyFile(cert), CA: cert},
		"is not the certificate of an authority": {Cert: cert, CA: cert},
		"it has no certificate in P":             {Cert: cert, CA: certs.KeyFile(cert)},
		"give one of them":                       {Cert: cert, Config: &tls.Config{}},
		"it has no certificate: set":             {Config: &tls.Config{}},
		"it trusts nobody":                       {Config: &tls.Config{Certificates: make([]tls.Certificate, 1), InsecureSkipVerify: true}},
		"GetConfigForClient":                     {Config: &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return nil, nil }}},
	} {
		if _, err := certs.Open(s, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", s, err, want)
		}
	}
}

// A program may bring its own tls.Config, with authorities or with a judge of its own.
func TestOwnConfig(t *testing.T) {
	authority := certstest.New(t, t.TempDir())
	b := open(t, authority.Peer(t, "b"))
	cert := authority.Peer(t, "a")
	pair, err := tls.LoadX509KeyPair(cert, certs.KeyFile(cert))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.PEM)
	judge := func(verdict error) func([][]byte, [][]*x509.Certificate) error {
		return func([][]byte, [][]*x509.Certificate) error { return verdict }
	}
	get := func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &pair, nil }
	for _, c := range []struct {
		name   string
		config *tls.Config
		want   string
	}{
		{"authorities", &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots}, ""},
		{"authorities of clients", &tls.Config{GetCertificate: get, ClientCAs: roots}, ""},
		{"none of its authorities", &tls.Config{GetCertificate: get, ClientCAs: x509.NewCertPool()}, "was issued by"},
		{"a judge", &tls.Config{GetCertificate: get, VerifyPeerCertificate: judge(nil)}, ""},
		{"a strict judge", &tls.Config{GetCertificate: get, VerifyPeerCertificate: judge(errors.New("not you"))}, "not you"},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, err := certs.Open(certs.Settings{Config: c.config}, nil)
			if err != nil {
				t.Fatal(err)
			}
			atClient, _ := connect(t, a, b, "b", certs.Peer)
			check(t, "as a client, it", atClient, c.want)
			_, atServer := connect(t, b, a, "a", certs.Peer)
			check(t, "as a server, it", atServer, c.want)
		})
	}
}

// A program may trust fewer authorities with those who connect to it than with those to whom it
// connects.
func TestOwnConfigForClients(t *testing.T) {
	authority := certstest.New(t, t.TempDir())
	b, cert := open(t, authority.Peer(t, "b")), authority.Peer(t, "a")
	pair, err := tls.LoadX509KeyPair(cert, certs.KeyFile(cert))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority.PEM)
	a, err := certs.Open(certs.Settings{Config: &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, ClientCAs: x509.NewCertPool()}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	atClient, _ := connect(t, a, b, "b", certs.Peer)
	check(t, "as a client, it", atClient, "")
	_, atServer := connect(t, b, a, "a", certs.Peer)
	check(t, "as a server, it", atServer, "unknown authority")
}
