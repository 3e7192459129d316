package deployment

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/view"
)

// ttl is so long that a busy machine cannot be mistaken for a wait for a lease.
const ttl = 30 * time.Second

// A peer is a process of the conch command.
type peer struct {
	*child.Process
	name             string
	advertise, serve string
}

// foundCluster starts three peers, and creates the shop's credential. Each change of a cluster takes a TTL,
// so the cluster begins with a short one.
func (s *site) foundCluster() {
	invite := []string{"invite", "--new-cluster"}
	for _, name := range []string{"a", "b", "c"} {
		p := &peer{name: name, advertise: s.freeAddress(), serve: s.freeAddress()}
		s.peers, invite = append(s.peers, p), append(invite, p.advertise)
	}
	invitation, err := conchCommand(invite...).Output()
	check(s.t, err)
	check(s.t, os.WriteFile(s.path("invitation"), invitation, 0o600))
	for _, p := range s.peers {
		s.startPeer(p, "--ttl", "1s")
	}
	s.awaitVoters()

	first := s.peers[0]
	s.ask(first, "lock", "first-long-lease", "--lease", "5s", "-c", "true") // Its first use changes the cluster.
	credential := s.ask(first, "invite", "--client", "shop", "--rights", "take")
	check(s.t, os.WriteFile(s.path("credential"), []byte(credential), 0o600))
	s.ask(first, "voters", "ttl", ttl.String())
	for _, p := range s.peers {
		s.until(p.name+" has the long TTL", func() bool { return strings.Contains(s.ask(p, "voters"), "TTL "+ttl.String()) })
	}

	s.locks, err = client.New(client.Config{Credential: strings.TrimSpace(credential)})
	check(s.t, err)
	s.t.Cleanup(func() { s.locks.Close() })
}

// freeAddress picks an address of the loopback other than 127.0.0.1. Outgoing connections use that one,
// and could take the port while its peer restarts.
func (s *site) freeAddress() string {
	listener, err := net.Listen("tcp", fmt.Sprintf("127.1.%d.%d:0", rand.N(256), 1+rand.N(254)))
	check(s.t, err)
	defer listener.Close()
	return listener.Addr().String()
}

func (s *site) startPeer(p *peer, flags ...string) {
	args := []string{
		"peer", "--invitation-file", s.path("invitation"), "--name", p.name, "--dir", s.path(p.name),
		"--advertise", p.advertise, "--serve", p.serve, "--log-level", "warn",
	}
	p.Process = s.start("peer "+p.name, conchCommand(append(args, flags...)...))
}

// restartPeer restarts a peer as soon as the cluster can spare it, as in the manual.
func (s *site) restartPeer(p *peer) {
	s.ask(p, "status", "--can-stop")
	check(s.t, p.Process.Process.Signal(syscall.SIGTERM))
	p.Exits(0)
	s.awaitTraffic()

	s.startPeer(p)
	s.awaitVoters()
}

func (s *site) awaitVoters() {
	for _, p := range s.peers {
		s.until(p.name+" sees three voters", func() bool { return strings.Contains(s.ask(p, "status"), "survives 1 failure") })
	}
}

// ask repeats a command at a peer until the command succeeds, and returns its output.
func (s *site) ask(p *peer, args ...string) string {
	s.t.Helper()
	var out []byte
	s.until(fmt.Sprintf("conch %v succeeds at %s", args, p.name), func() bool {
		if p.Ended() {
			s.t.Fatalf("peer %s has exited", p.name)
		}
		cmd := conchCommand(args...)
		cmd.Env = append(cmd.Env, "CONCH_ADDR=unix:"+s.path(p.name+"/conch.sock"))
		var err error
		out, err = cmd.Output()
		return err == nil
	})
	return string(out)
}

func conchCommand(args ...string) *exec.Cmd {
	cmd := exec.Command("conch", args...)
	cmd.Env = environment()
	return cmd
}

// look returns the holders and waiters of all locks, as soon as all peers answer.
func (s *site) look() (v view.View) {
	s.t.Helper()
	s.until("all peers list their locks", func() bool {
		var err error
		v, err = s.locks.Look(s.t.Context(), "")
		return err == nil && len(v.Silent) == 0
	})
	return v
}
