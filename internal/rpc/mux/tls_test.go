package mux

import (
	"bufio"
	"crypto/tls"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
)

// A connection with TLS outlives a client that is slow to read, as on a busy machine.
func TestSlowTLS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		files, err := certs.NewAuthority(time.Now(), time.Now().Add(time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		pair, err := tls.X509KeyPair(files.Cert, files.Key)
		if err != nil {
			t.Fatal(err)
		}
		near, far := net.Pipe()
		server := tls.Server(far, &tls.Config{Certificates: []tls.Certificate{pair}, SessionTicketsDisabled: true})
		client := tls.Client(near, &tls.Config{InsecureSkipVerify: true})
		go server.Handshake()
		if err := client.Handshake(); err != nil {
			t.Fatal(err)
		}
		s, _ := start(t, server)
		answers := bufio.NewReader(client)
		for id := range uint64(3) {
			if _, err := client.Write(callFrame(id+1, "echo", "hello")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
			r := reader{in: answers, max: 1000}
			if f, err := r.next(); err != nil || string(f.body) != "hello" {
				t.Fatalf("answer %d: %q, %v", id, f.body, err)
			}
		}
		client.Close()
		s.Close()
		synctest.Wait()
	})
}
