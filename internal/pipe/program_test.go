package pipe

import (
	"bufio"
	"context"
	"encoding/json/v2"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
)

const ttl = conch.DefaultTTL

// program is the other end of a server. Its methods are safe for concurrent use.
type program struct {
	t      *testing.T
	client *client.Client
	in     io.WriteCloser
	ended  chan struct{} // closed when Serve has returned

	mu      sync.Mutex
	lastID  uint64
	answers map[uint64]chan answer
}

// inCluster runs a test in virtual time, with three peers and a program that knows all of them.
func inCluster(t *testing.T, test func(t *testing.T, cluster *conchtest.Cluster, p *program)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		cluster := conchtest.NewInvited(t, 3)
		test(t, cluster, startProgram(t, cluster, "a,b,c"))
	})
}

func startProgram(t *testing.T, cluster *conchtest.Cluster, peers string) *program {
	requests, in := io.Pipe()
	answers, out := io.Pipe()
	c := cluster.Client(peers, func(cfg *client.Config) { cfg.Label = "the shop" })
	p := &program{t: t, client: c, in: in, ended: make(chan struct{}), answers: make(map[uint64]chan answer)}

	go func() {
		defer close(p.ended)
		Serve(Config{Client: c, Program: "shop", Clock: virtualClock()}, requests, out)
		_ = out.Close()
	}()
	go p.read(answers)
	t.Cleanup(p.exit)
	return p
}

func virtualClock() func() algo.Instant {
	start := time.Now()
	return func() algo.Instant { return algo.Instant(time.Since(start)) }
}

func (p *program) read(from io.Reader) {
	for lines := bufio.NewScanner(from); lines.Scan(); {
		var a answer
		if err := json.Unmarshal(lines.Bytes(), &a); err != nil {
			p.t.Errorf("the answer %s: %v", lines.Bytes(), err)
		}
		select {
		case p.answerTo(a.ID) <- a:
		default:
			p.t.Errorf("a second answer: %s", lines.Bytes())
		}
	}
}

func (p *program) answerTo(id uint64) chan answer {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.answers[id] == nil {
		p.answers[id] = make(chan answer, 1)
	}
	return p.answers[id]
}

// exit closes the input, as the end of a program does.
func (p *program) exit() {
	_ = p.in.Close()
	<-p.ended
}

func (p *program) write(text string) {
	if _, err := io.WriteString(p.in, text); err != nil {
		p.t.Error(err)
	}
}

// send writes a request that has the given fields beside its ID, and returns that.
func (p *program) send(fields string, args ...any) uint64 {
	p.mu.Lock()
	p.lastID++
	id := p.lastID
	p.mu.Unlock()

	p.write(fmt.Sprintf(`{"id":%d,%s}`+"\n", id, fmt.Sprintf(fields, args...)))
	return id
}

func (p *program) await(id uint64) answer {
	p.t.Helper()
	select {
	case a := <-p.answerTo(id):
		return a
	case <-time.After(10 * time.Minute):
		p.t.Fatalf("request %d has no answer", id)
		return answer{}
	}
}

func (p *program) call(fields string, args ...any) answer {
	p.t.Helper()
	return p.await(p.send(fields, args...))
}

// expect makes a call, and demands the error with a name, or none.
func (p *program) expect(name, fields string, args ...any) answer {
	p.t.Helper()
	a := p.call(fields, args...)
	if a.Error != name {
		p.t.Fatalf("%s: got %+v, want the error %q", fmt.Sprintf(fields, args...), a, name)
	}
	return a
}

func (p *program) must(fields string, args ...any) answer {
	p.t.Helper()
	return p.expect("", fields, args...)
}

// belief is a hold as a program that follows the rules sees it.
type belief struct {
	answer
	deadline time.Time
}

// hold acquires a lock, and confirms the grant if that is needed.
func (p *program) hold(fields string) *belief {
	p.t.Helper()
	sent := time.Now()
	b := &belief{answer: p.must(`"op":"acquire",%s`, fields)}
	b.extend(sent, b.answer)
	if b.Valid == 0 {
		b.extend(time.Now(), p.must(`"op":"keep","of":%d`, b.ID))
	}
	return b
}

func (b *belief) extend(sent time.Time, a answer) {
	if end := sent.Add(time.Duration(a.Valid) * time.Millisecond); end.After(b.deadline) {
		b.deadline = end
	}
}

// keep renews a hold for a time, and returns the answer that has ended it earlier, if any.
func (p *program) keep(b *belief, length time.Duration) answer {
	p.t.Helper()
	for end := time.Now().Add(length); time.Now().Before(end); {
		sent := time.Now()
		a := p.call(`"op":"keep","of":%d`, b.ID)
		if a.Error != "" {
			return a
		}
		b.extend(sent, a)
	}
	return answer{}
}

// rival waits for a lock at a peer, releases it at once, and sends the time at which it had it.
func rival(t *testing.T, peer *conch.Peer, lock string) <-chan time.Time {
	entered := make(chan time.Time, 1)
	go func() {
		defer close(entered)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_ = peer.Mutex(lock).Do(ctx, func(context.Context, conch.Token) error {
			entered <- time.Now()
			return nil
		})
	}()
	return entered
}

func lockAt(t *testing.T, peer *conch.Peer, lock string) *conch.Hold {
	t.Helper()
	h, err := peer.Mutex(lock).Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Unlock() })
	return h
}
