package bench

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/lab/sim"
	"github.com/conchlock/conch/internal/testkit/child"
)

// memberTurns is how often each peer of BenchmarkScalePeers takes the one lock.
const memberTurns = 20

// memberReport is a peer's answer to a command.
type memberReport struct {
	Sockets int // of connections
	KiB     int // resident, without the program's file, which all share
	Tokens  []conch.Token
	Times   []int64 // of the entries, in nanoseconds by the wall clock
}

// memberChild is a peer that says when it is ready. It answers each line of its input with a
// report, and competes for a lock before that if the line says so.
func memberChild(in io.Reader, out io.Writer) error {
	var config conch.Config
	if err := json.Unmarshal([]byte(os.Getenv(taskEnv)), &config); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	peer, err := conch.Join(ctx, config)
	if err != nil {
		return err
	}
	defer func() { _ = peer.Close() }() // It keeps nothing.
	for peer.Ready() != nil || slices.ContainsFunc(peer.Status().Peers, func(p conch.PeerStatus) bool { return !p.Up }) {
		select {
		// Nothing announces the end of an abstention. A hundred peers that look more often take
		// the processors from the voters.
		case <-time.After(time.Second):
		case <-ctx.Done():
			return fmt.Errorf("%s has not met all others: %w", config.Name, ctx.Err())
		}
	}
	for lines := bufio.NewScanner(io.MultiReader(strings.NewReader("ready\n"), in)); lines.Scan(); {
		var r memberReport
		for lines.Text() == "compete" && len(r.Tokens) < memberTurns {
			err := peer.Mutex("one").Do(ctx, func(_ context.Context, token conch.Token) error {
				r.Tokens, r.Times = append(r.Tokens, token), append(r.Times, time.Now().UnixNano())
				return nil
			})
			if err != nil {
				return err
			}
		}
		if r.Sockets, r.KiB, err = ownUse(); err != nil {
			return err
		}
		if err := json.NewEncoder(out).Encode(r); err != nil {
			return err
		}
	}
	return nil
}

// ownUse returns the sockets of this process but its listener, and its memory. It needs Linux.
func ownUse() (sockets, kib int, err error) {
	files, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return 0, 0, err
	}
	for _, f := range files {
		if to, err := os.Readlink("/proc/self/fd/" + f.Name()); err == nil && strings.HasPrefix(to, "socket:") {
			sockets++
		}
	}
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		return 0, 0, err
	}
	_, rest, _ := strings.Cut(string(status), "RssAnon:")
	_, err = fmt.Sscan(rest, &kib)
	return sockets - 1, kib, err
}

// askMembers gives all peers a command, if there is one, and returns their reports.
func askMembers(b *testing.B, peers []*child.Process, command string) (reports []memberReport, connections float64) {
	b.Helper()
	for _, p := range peers {
		if _, err := io.WriteString(p.In, command); err != nil {
			b.Fatal(err)
		}
	}
	reports = make([]memberReport, len(peers))
	for i, p := range peers {
		if err := json.Unmarshal([]byte(p.Line()), &reports[i]); err != nil {
			b.Fatal(err)
		}
		connections += float64(reports[i].Sockets) / 2
	}
	return reports, connections
}

// BenchmarkScalePeers runs 3 voters and 100 other peers as processes, with the default TTL. It
// counts their connections at rest, and lets all of them compete for one lock. A hold that is lost
// fails it. With -short there are 20 other peers.
func BenchmarkScalePeers(b *testing.B) {
	if _, _, err := ownUse(); err != nil {
		b.Skipf("sockets cannot be counted here: %v", err)
	}
	others := 100
	if testing.Short() {
		others = 20
	}
	config := conch.Config{Peers: conch.Peers{}, Voters: []string{"p0", "p1", "p2"}}
	for _, addr := range addresses(b, 3+others) {
		config.Peers[fmt.Sprint("p", len(config.Peers))] = addr
	}
	peers := make([]*child.Process, len(config.Peers))
	for i := range peers {
		config.Name = fmt.Sprint("p", i)
		task, err := json.Marshal(config)
		if err != nil {
			b.Fatal(err)
		}
		peers[i] = startChild(b, "member", taskEnv+"="+string(task))
		defer peers[i].Finish()
	}
	askMembers(b, peers, "")
	idle, connections := askMembers(b, peers, "report\n")
	b.ReportMetric(connections, "idle-connections")
	b.ReportMetric(float64(idle[0].KiB)/1024, "MiB/voter")
	b.ReportMetric(float64(idle[3].KiB)/1024, "MiB/peer")

	began := time.Now()
	busy, _ := askMembers(b, peers, "compete\n")
	b.ReportMetric(float64(len(peers)*memberTurns)/time.Since(began).Seconds(), "entries/s")
	_, connections = askMembers(b, peers, "report\n")
	b.ReportMetric(connections, "busy-connections")
	var tokens []conch.Token
	var times []int64
	for _, r := range busy {
		tokens, times = append(tokens, r.Tokens...), append(times, r.Times...)
	}
	slices.Sort(times)
	var gaps sample
	for i := range times[1:] {
		gaps = append(gaps, time.Duration(times[i+1]-times[i]))
	}
	gaps.report(b, "handoff-")
	b.ReportMetric(gaps.quantile(1).Seconds()*1e3, "longest-handoff-ms")
	if slices.Sort(tokens); len(slices.Compact(tokens)) != len(peers)*memberTurns {
		b.Error("two holds had the same token")
	}
}

// BenchmarkScaleFreeLock counts all messages that a free lock costs a peer without a vote, among
// 1,000 peers in virtual time.
func BenchmarkScaleFreeLock(b *testing.B) {
	const ttl = algo.Duration(5 * time.Second)
	c := sim.NewCrowd(relay.New, 3, 997, ttl, algo.Duration(20*time.Millisecond))
	c.Entered = func(peer int, o algo.Output) {
		c.After(0, func() { c.Step(peer, algo.Input{Kind: algo.Release, Lock: o.Lock}) })
	}
	for b.Loop() {
		c.Step(500, algo.Input{Kind: algo.Acquire, Lock: "x"})
		c.Pass(3 * ttl)
	}
	b.ReportMetric(float64(c.Sent)/float64(b.N), "messages/lock")
}
