package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/certs"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/service"
	"github.com/conchlock/conch/internal/testkit/certstest"
)

// The benchmarks in this file run three voters and their programs as processes, with the default
// TTL. Run them with -benchtime 1x. With -short they have a tenth of their size.

// holdings counts what becomes of the holds of a process.
type holdings struct {
	holds                 []*conch.Hold
	lost, entries, failed atomic.Int64
	explain               sync.Once
}

// take takes n locks, 64 at a time, and keeps them.
func (h *holdings) take(n int, mutex func(i int) *conch.Mutex) error {
	var callers sync.WaitGroup
	holds, failures := make([]*conch.Hold, n), make([]error, 64)
	for k := range failures {
		callers.Go(func() {
			for i := k; i < n && failures[k] == nil; i += len(failures) {
				holds[i], failures[k] = mutex(i).Lock(context.Background())
			}
		})
	}
	callers.Wait()
	h.holds = append(h.holds, holds...)
	return cmp.Or(failures...)
}

// churn takes a lock and gives it back, for ever.
func (h *holdings) churn(mutex *conch.Mutex) {
	for {
		switch hold, err := mutex.Lock(context.Background()); {
		case err != nil:
			h.failed.Add(1)
			return
		case hold.Unlock() != nil:
			h.lost.Add(1)
		default:
			h.entries.Add(1)
		}
	}
}

func (h *holdings) count() Counts {
	c := Counts{Lost: h.lost.Load(), Entries: h.entries.Load(), Failed: h.failed.Load()}
	for _, hold := range h.holds {
		if cause := context.Cause(hold.Context()); cause != nil {
			c.Lost++
			h.explain.Do(func() { fmt.Fprintln(os.Stderr, "first loss:", cause) })
		}
	}
	return c
}

// voterTask is what a voterChild does.
type voterTask struct {
	Config conch.Config
	Socket string
	Cert   string // If it is set, programs use TLS over TCP.
}

// voterChild is a peer that serves programs at a socket and over TCP. It says its TCP address
// when it is ready. A command is the number of locks that it has to take itself.
func voterChild(in io.Reader, out io.Writer) error {
	var task voterTask
	if err := json.Unmarshal([]byte(os.Getenv(taskEnv)), &task); err != nil {
		return err
	}
	runtime.GOMAXPROCS(1) // This is what conch peer does.
	peer, err := conch.Join(context.Background(), task.Config)
	if err != nil {
		return err
	}
	socket, err := local.ListenUnix(task.Socket)
	if err != nil {
		return err
	}
	door := local.Door{Logger: slog.Default()}
	if task.Cert != "" {
		if door.Certs, err = certs.Open(certs.Settings{Cert: task.Cert}, nil); err != nil {
			return err
		}
	}
	tcp, err := local.ListenTCP("127.0.0.1:0", door)
	if err != nil {
		return err
	}
	server := service.New(peer)
	server.Serve(socket)
	server.Serve(tcp)
	for peer.Ready() != nil {
		<-time.After(10 * time.Millisecond)
	}
	if _, err := fmt.Fprintln(out, tcp.Addr()); err != nil {
		return err
	}
	var h holdings
	return answerCommands(in, out, func(command string) error {
		n, err := strconv.Atoi(command)
		if err != nil {
			return err
		}
		return h.take(n, func(i int) *conch.Mutex { return peer.Mutex(fmt.Sprint("shard-", i)) })
	}, h.count)
}

// programsTask is what a programsChild does.
type programsTask struct {
	Addr     string
	TLS      conch.TLS
	Programs int
	Pause    time.Duration // It lies between the first requests of two programs.
	Locks    int           // All of them together hold so many.
}

// programsChild plays programs that have a session each. The command "hold" lets them take their
// locks, and "churn" lets each take and give back another one as fast as it can.
func programsChild(in io.Reader, out io.Writer) error {
	var task programsTask
	if err := json.Unmarshal([]byte(os.Getenv(taskEnv)), &task); err != nil {
		return err
	}
	// Real programs have small heaps and machines of their own. Here they should take as little as
	// possible from the peers, and not all stand still for one garbage collector.
	runtime.GOMAXPROCS(1)
	debug.SetGCPercent(200)
	clients := make([]*client.Client, task.Programs)
	for i := range clients {
		var err error
		if clients[i], err = client.Dial(context.Background(), client.Config{Addr: task.Addr, TLS: task.TLS}); err != nil {
			return err
		}
	}
	var h holdings
	return answerCommands(in, out, func(command string) error {
		name := func(i int) string { return fmt.Sprint(command, "-", os.Getpid(), "-", i) }
		if command == "hold" {
			began := time.Now()
			return h.take(task.Locks, func(i int) *conch.Mutex {
				program := i * len(clients) / task.Locks
				<-time.After(time.Until(began.Add(time.Duration(program) * task.Pause)))
				return clients[program].Mutex(name(i))
			})
		}
		for i, c := range clients {
			go h.churn(c.Mutex(name(i)))
		}
		return nil
	}, h.count)
}

// site is three voters, and where each serves programs.
type site struct {
	crew
	sockets, ports []string
	tls            conch.TLS // Programs use it at the ports.
}

func startSite(b *testing.B, secure bool) (s site) {
	b.Helper()
	peers := addresses(b, 3)
	dir, err := os.MkdirTemp("", "conch") // The path of a socket has to be short.
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = os.RemoveAll(dir) })
	authority := certstest.New(b, dir)
	if secure {
		s.tls.Cert = authority.Program(b, "program")
	}
	for _, name := range []string{"a", "b", "c"} {
		task := voterTask{Config: conch.Config{Name: name, Peers: peers}, Socket: filepath.Join(dir, name)}
		if secure {
			task.Cert = authority.Peer(b, name)
		}
		s.crew, s.sockets = append(s.crew, enroll(b, "voter", task)), append(s.sockets, local.UnixPrefix+task.Socket)
	}
	for _, voter := range s.crew {
		s.ports = append(s.ports, voter.Line())
	}
	return s
}

func scaled(n int) int {
	if testing.Short() {
		return n / 10
	}
	return n
}

// settled waits until new holds have found their rhythm, and measures the upkeep of two leases.
func (c crew) settled(b *testing.B) upkeep {
	b.Helper()
	<-time.After(conch.DefaultTTL + conch.DefaultTTL/2)
	u := c.watch(b, 2*conch.DefaultTTL)
	var lost int64
	for _, member := range c.ask(b, askCost) {
		lost += member.Lost
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(lost), "lost")
	b.ReportMetric(u.bytes, "upkeep-B/s")
	b.ReportMetric(u.cores[0], "%core-peer")
	b.ReportMetric(u.cores[0]+u.cores[1]+u.cores[2], "%core-cluster")
	return u
}

// BenchmarkScaleHeld is what many locks cost that one of the voters holds for itself.
func BenchmarkScaleHeld(b *testing.B) {
	for _, locks := range []int{scaled(10_000), scaled(100_000)} {
		b.Run(fmt.Sprint("locks=", locks), func(b *testing.B) {
			s := startSite(b, false)
			before := s.ask(b, askMemory)
			s.crew[:1].ask(b, strconv.Itoa(locks))
			s.settled(b)
			after := s.ask(b, askMemory)
			b.ReportMetric((after[0].Memory-before[0].Memory)/float64(locks), "B/lock-holder")
			b.ReportMetric((after[1].Memory-before[1].Memory)/float64(locks), "B/lock-voter")
		})
	}
}

// BenchmarkScaleTickets is the upkeep of 10,000 locks with tickets, which ten programs hold
// through one voter. The bytes include what they exchange with it.
func BenchmarkScaleTickets(b *testing.B) {
	s, locks := startSite(b, false), scaled(10_000)
	programs := enroll(b, "programs", programsTask{Addr: s.sockets[0], Programs: 10, Locks: locks})
	crew{programs}.ask(b, "hold")
	b.ReportMetric(append(s.crew, programs).settled(b).cores[3], "%core-programs")
}

// BenchmarkScaleSessions is what programs cost their peer: 1,000 at its socket, and 10,000 over TCP
// or 3,000 over TLS, which are spread over the voters. Each holds a lock.
func BenchmarkScaleSessions(b *testing.B) {
	run := func(b *testing.B, s site, addrs []string, each int) {
		before := s.ask(b, askMemory)[0]
		var programs crew
		for _, addr := range addrs {
			programs = append(programs, enroll(b, "programs", programsTask{Addr: addr, TLS: s.tls, Programs: each, Pause: 5 * time.Millisecond, Locks: each}))
		}
		programs.ask(b, askCost) // All have their sessions.
		programs.ask(b, "hold")
		append(s.crew, programs...).settled(b)
		after := s.ask(b, askMemory)[0]
		b.ReportMetric((after.Memory-before.Memory)/float64(each), "B/program")
		b.ReportMetric((after.Descriptors-before.Descriptors)/float64(each), "descriptors/program")
	}
	b.Run(fmt.Sprint("local=", scaled(1000)), func(b *testing.B) {
		s := startSite(b, false)
		run(b, s, s.sockets[:1], scaled(1000))
	})
	b.Run(fmt.Sprint("remote=", scaled(10_000)), func(b *testing.B) {
		s := startSite(b, false)
		run(b, s, s.ports, (scaled(10_000)+2)/3)
	})
	b.Run(fmt.Sprint("tls=", scaled(3000)), func(b *testing.B) {
		s := startSite(b, true)
		run(b, s, s.ports, scaled(1000))
	})
}

// BenchmarkScaleCrash kills a voter at which 500 programs hold a lock each over TLS. All of them
// have to reach another voter before their leases end, with the CPU time of one process.
func BenchmarkScaleCrash(b *testing.B) {
	s, n := startSite(b, true), scaled(500)
	programs := crew{enroll(b, "programs", programsTask{Addr: strings.Join(s.ports, ","), TLS: s.tls, Programs: n, Locks: n})}
	programs.ask(b, "hold")
	<-time.After(conch.DefaultTTL)
	if err := s.crew[0].Process.Kill(); err != nil {
		b.Fatal(err)
	}
	<-time.After(2 * conch.DefaultTTL)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(programs.ask(b, askCost)[0].Lost), "lost")
}

// BenchmarkScaleBusy lets 5,000 programs at one voter take and give back locks as fast as they
// can, while 100 others hold one each. It counts the holds that either kind loses.
func BenchmarkScaleBusy(b *testing.B) {
	s := startSite(b, false)
	quiet := crew{enroll(b, "programs", programsTask{Addr: s.ports[0], Programs: 100, Locks: 100})}
	busy := crew{enroll(b, "programs", programsTask{Addr: s.ports[0], Programs: scaled(5000)})}
	quiet.ask(b, "hold")
	busy.ask(b, "churn")
	u := busy.watch(b, 4*conch.DefaultTTL)
	last := busy.ask(b, askCost)[0]
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(u.entries, "entries/s")
	b.ReportMetric(float64(quiet.ask(b, askCost)[0].Lost), "lost-quiet")
	b.ReportMetric(float64(last.Lost), "lost-busy")
	b.ReportMetric(float64(last.Failed), "failed")
}
