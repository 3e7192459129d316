package deployment

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/conchlock/conch/internal/testkit/child"
)

// customers are the paths of the requests, and the names of their locks.
var customers = []string{"customer/7", "customer/8"}

// A shop is the service in one language.
type shop struct {
	workers int // processes of a replica that serve requests, and are candidates
	command func(machine, socket string) *exec.Cmd
}

func goShop(t *testing.T, from recipes) shop {
	dir := from.writeShop(t, "go")
	program := filepath.Join(dir, "shop")
	out, err := exec.Command("go", "build", "-o", program, filepath.Join(dir, "main.go")).CombinedOutput()
	if err != nil {
		t.Fatalf("the recipes do not compile: %v\n%s", err, out)
	}
	return shop{workers: 1, command: func(_, _ string) *exec.Cmd { return exec.Command(program) }}
}

// pythonShop migrates with the container's entrypoint on machine c, and with Python's recipe on the others.
func pythonShop(t *testing.T, from recipes) shop {
	dir := from.writeShop(t, "python")
	return shop{workers: 2, command: func(machine, socket string) *exec.Cmd {
		server := []string{
			"python3", "-m", "gunicorn", "--workers", "2", "--bind", "unix:" + socket,
			"--timeout", "300", "--graceful-timeout", "300", "shop.wsgi",
		}
		cmd := exec.Command("python3", append([]string{"migrate.py"}, server...)...)
		if machine == "c" {
			cmd = exec.Command("sh", append([]string{"entrypoint.sh"}, server...)...)
		}
		cmd.Dir = dir
		return cmd
	}}
}

// A replica is one version of the shop on one machine, with the requests that it gets.
type replica struct {
	*child.Process
	name, socket string
	requests     sync.WaitGroup

	mu      sync.Mutex
	sent    int
	drained bool // It gets no further requests.
}

// startReplica starts a version that needs as many steps of the database as its number says.
func (s *site) startReplica(version int, machine string) *replica {
	r := &replica{name: fmt.Sprintf("v%d-%s", version, machine)}
	r.socket = s.path(r.name + ".sock")
	s.t.Cleanup(func() {
		r.drain()
		r.requests.Wait()
	})

	python, err := filepath.Abs(root + "/clients/python/src")
	check(s.t, err)
	cmd := s.shop.command(machine, r.socket)
	cmd.Stdout = s.log
	r.Process = s.start(r.name, cmd,
		"SHOP_REPLICA="+r.name, "SHOP_VERSION="+strconv.Itoa(version), "SHOP_SOCKET="+r.socket, "SHOP_DATABASE="+s.database.addr,
		"CONCH_CREDENTIAL_FILE="+s.path("credential"), "PYTHONPATH="+python, "PYTHONPYCACHEPREFIX="+s.path("pycache"),
		"HOME="+s.t.TempDir(), "XDG_RUNTIME_DIR=")
	s.replicas = append(s.replicas, r)
	return r
}

// admit waits until all workers of a replica serve and are candidates. From then on, the replica always
// has a request for each customer.
func (s *site) admit(r *replica) {
	s.until(r.name+" serves", func() bool { return s.count(0, event{replica: r.name, verb: "serves"}) >= s.shop.workers })
	s.until(r.name+" is a candidate", func() bool { return len(s.locksOf(r)) == s.shop.workers })

	for _, customer := range customers {
		r.requests.Go(func() {
			for r.mayRequest() {
				s.record(r.name, "answers", customer, r.request(customer))
			}
		})
	}
	s.awaitAnswers(s.readLog(), r)
}

func (r *replica) mayRequest() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.drained {
		return false
	}
	r.sent++
	return true
}

// drain takes the replica out of the load balancer, and returns how many requests it has been sent.
func (r *replica) drain() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drained = true
	return r.sent
}

// request returns the status of the answer, or the error. It never retries.
func (r *replica) request(customer string) string {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", r.socket)
	}
	browser := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: patience}
	answer, err := browser.Post("http://shop/"+customer, "", nil)
	if err != nil {
		return err.Error()
	}
	defer answer.Body.Close()
	return strconv.Itoa(answer.StatusCode)
}

// awaitTraffic waits until each admitted replica has served each customer again.
func (s *site) awaitTraffic() {
	now := s.readLog()
	for _, r := range s.replicas {
		if s.count(0, event{replica: r.name, verb: "answers"}) > 0 {
			s.awaitAnswers(now, r)
		}
	}
}

func (s *site) awaitAnswers(from int, r *replica) {
	for _, customer := range customers {
		s.await(from, event{replica: r.name, verb: "answers", subject: customer, detail: "200"})
	}
}

// stopReplica sends SIGTERM to a replica in the middle of its requests. The replica must leave nothing
// behind whose lease others would have to wait for.
func (s *site) stopReplica(r *replica) {
	s.remove(r)
	sent := r.drain()
	s.until(r.name+" has read its requests", func() bool { return s.count(0, event{replica: r.name, verb: "accepts"}) == sent })
	check(s.t, r.Process.Process.Signal(syscall.SIGTERM))
	r.Exits(0)
	r.requests.Wait()

	s.awaitTraffic()
	if left := s.locksOf(r); len(left) > 0 {
		s.t.Fatalf("%s has stopped, but still holds or waits for %v", r.name, left)
	}
	s.requireHandOver()
	s.awaitLeader()
}

// requireHandOver fails if the leader's lock stays without a holder, as it does during an abandoned lease.
// The wait is counted in rounds of requests, so it grows with the load of the machine.
func (s *site) requireHandOver() {
	const rounds = 10
	for range rounds {
		if v := s.look(); v.Lock("scheduler").Holder != nil {
			return
		}
		s.awaitTraffic()
	}
	s.t.Fatalf("nobody has taken the lead in %d rounds of requests after a clean stop", rounds)
}

func (s *site) killLeader() {
	r := s.awaitLeader()
	s.remove(r)
	s.record(r.name, "dies")
	r.drain()
	killGroup(r.Process)
}

func (s *site) remove(r *replica) {
	s.replicas = slices.DeleteFunc(s.replicas, func(other *replica) bool { return other == r })
}

// awaitLeader waits until a running replica does the leader's work, and returns that replica.
func (s *site) awaitLeader() *replica {
	now, leader := s.readLog(), -1
	s.until("a leader works", func() bool {
		leader = slices.IndexFunc(s.replicas, func(r *replica) bool {
			return s.count(now, event{replica: r.name, verb: "begins", subject: "reminders"}) > 0
		})
		return leader >= 0
	})
	return s.replicas[leader]
}

// locksOf returns the name of a lock for each hold and each waiting request of a replica's workers. Their
// default labels name their processes.
func (s *site) locksOf(r *replica) (names []string) {
	isWorker := func(label string) bool {
		return slices.ContainsFunc(s.events, func(e event) bool {
			return e.verb == "serves" && e.replica == r.name && strings.Contains(label, "(process "+e.process+",")
		})
	}
	for _, lock := range s.look().Locks {
		if lock.Holder != nil && isWorker(lock.Holder.Label) {
			names = append(names, lock.Name)
		}
		for _, waiter := range lock.Waiters {
			if isWorker(waiter.Label) {
				names = append(names, lock.Name)
			}
		}
	}
	return names
}
