//go:build unix

package main

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// secured is three peers that compete for a lock all the time, while their certificates or keys
// change.
type secured struct {
	*cluster.Cluster
	t       *testing.T
	dir     string
	clients []*client.Client
}

// startSecured starts them, each with the flags that a function says then. They learn of each
// other as cluster.Config.Discovery says.
func startSecured(t *testing.T, discovery string, ttl time.Duration, flags func(peer string) []string) *secured {
	t.Helper()
	dir := system.ShortDir(t)
	c, err := cluster.Start(cluster.Config{
		Peers: 3, Entries: 1_000_000, Algorithm: "relay", Discovery: discovery, Seed: 1, TTL: ttl, Dir: dir, Quiet: true, Flags: flags,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Stop(context.Background()) })
	s := &secured{Cluster: c, t: t, dir: dir}
	for _, p := range c.Peers {
		one, err := client.New(client.Config{Addr: p.Addr()})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { one.Close() })
		s.clients = append(s.clients, one)
	}
	s.await("everybody is ready", func(conch.Status) bool { return true })
	return s
}

// await waits until all peers are ready, see each other, and their status is as it should be.
func (s *secured) await(what string, is func(conch.Status) bool) {
	s.t.Helper()
	for i, c := range s.clients {
		conchtest.Wait(s.t, what+" at "+s.Peers[i].Name, func() bool {
			status, err := c.Status(s.t.Context())
			if err != nil || c.Ready(s.t.Context()) != nil || !is(status) {
				return false
			}
			for _, p := range status.Peers {
				if !p.Up {
					return false
				}
			}
			return true
		})
	}
}

// during holds a lock at a peer while something happens, and wants the hold to outlive it.
func (s *secured) during(peer int, what string, happens func()) {
	s.t.Helper()
	c, err := client.Dial(s.t.Context(), client.Config{Addr: s.Peers[peer].Addr(), TTL: time.Minute})
	if err != nil {
		s.t.Fatal(err)
	}
	defer c.Close()
	hold, err := c.Mutex("held").Lock(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	happens()
	if err := hold.Context().Err(); err != nil {
		s.t.Errorf("%s: the hold at %s has ended: %v", what, s.Peers[peer].Name, context.Cause(hold.Context()))
	}
	if err := hold.Unlock(); err != nil {
		s.t.Errorf("%s: %v", what, err)
	}
}

// judge ends the peers, and wants the run to be sound, and no hold lost.
func (s *secured) judge() {
	s.t.Helper()
	if err := s.Stop(context.Background()); err != nil {
		s.t.Error(err)
	}
	for _, p := range s.Peers {
		if lost := regexp.MustCompile("(?m)^.*lost the lock.*$").Find(read(s.t, s.dir, p.Name+".log")); lost != nil {
			s.t.Errorf("%s", lost)
		}
		if n := len(entries(s.t, s.dir, p.Name)); n < 10 {
			s.t.Errorf("%s was inside only %d times", p.Name, n)
		}
	}
	// It is not all known, as the shared file has nothing about the lock "held".
	if code, stdout, stderr := runConch(s.t, "check", s.dir); code == exit.False || !strings.Contains(stdout, "holds    mutual exclusion") {
		s.t.Errorf("check: exit %d\n%s%s", code, stdout, stderr)
	}
}

// encrypted says that a peer has a certificate, and so have all the others.
func encrypted(s conch.Status) bool {
	ends := !s.CertificateEnds.IsZero()
	for _, p := range s.Peers {
		ends = ends && !p.CertificateEnds.IsZero()
	}
	return ends
}

// A running cluster changes to TLS as docs/certificates.md says: every peer is started again twice,
// one at a time. No hold of another peer ends by that.
func TestFromPlainToTLS(t *testing.T) {
	longtest.Skip(t)
	authority := certstest.New(t, t.TempDir())
	flags := make(map[string][]string)
	s := startSecured(t, "file", 10*time.Second, func(peer string) []string { return flags[peer] })
	for _, more := range [][]string{{"--tls-optional"}, nil} {
		for i, p := range s.Peers {
			flags[p.Name] = append([]string{"--tls-cert", authority.Peer(t, p.Name)}, more...)
			s.during((i+1)%3, "while "+p.Name+" is started again", func() {
				if err := p.End(); err != nil {
					t.Error(err)
				}
				if err := p.Start(1_000_000); err != nil {
					t.Fatal(err)
				}
				s.await("ready", func(conch.Status) bool { return true })
			})
		}
		s.await("encrypted", encrypted)
	}
	s.judge()
}

// Certificates, and then the authority, are replaced while peers compete for a lock. Nobody is
// started again, and no hold ends.
func TestRotation(t *testing.T) {
	longtest.Skip(t)
	dir := t.TempDir()
	old, next := certstest.New(t, dir), certstest.New(t, t.TempDir())
	now := time.Now()
	certify := func(by *certstest.Authority, d time.Duration) {
		for _, name := range []string{"a", "b", "c"} {
			(&certstest.Authority{Dir: dir, Authority: by.Authority}).Issue(t, certs.Identity{Kind: certs.Peer, Name: name}, now, now.Add(d))
		}
	}
	trust := func(authorities ...*certstest.Authority) {
		var all []byte
		for _, a := range authorities {
			all = append(all, a.PEM...)
		}
		certstest.Write(t, filepath.Join(dir, "ca.pem"), all)
	}
	certify(old, time.Hour)
	s := startSecured(t, "file", 5*time.Second, func(peer string) []string { return []string{"--tls-cert", filepath.Join(dir, peer+".pem")} })
	s.during(0, "while certificates are replaced", func() {
		for _, step := range []struct {
			what string
			ends time.Duration
			do   func()
		}{
			{"new certificates", 2 * time.Hour, func() { certify(old, 2*time.Hour) }},
			{"certificates of the new authority", 3 * time.Hour, func() { trust(old, next); certify(next, 3*time.Hour) }},
			{"the old authority is not trusted any more", 4 * time.Hour, func() { trust(next); certify(next, 4*time.Hour) }},
		} {
			step.do()
			s.await(step.what, func(status conch.Status) bool {
				all := status.CertificateEnds.Equal(now.Add(step.ends).Truncate(time.Second))
				for _, p := range status.Peers {
					all = all && p.CertificateEnds.Equal(now.Add(step.ends).Truncate(time.Second))
				}
				return all
			})
		}
	})
	s.judge()
}
