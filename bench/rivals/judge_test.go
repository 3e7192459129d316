package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Whoever lets two in at a time gets no figures.
func TestJudge(t *testing.T) {
	one := loop{Client: 1, Stays: []stay{{1, 2}, {5, 6}}, Longest: 3 * time.Second}
	for _, c := range []struct {
		name string
		two  loop
		want contention
		err  string
	}{
		{"in turns", loop{Client: 2, Stays: []stay{{3, 4}, {7, 8}}}, contention{3, 1, 3 * time.Second}, ""},
		{"one starves", loop{Client: 2, Longest: 9 * time.Second}, contention{0, 0.5, 9 * time.Second}, ""},
		{"two inside", loop{Client: 2, Stays: []stay{{3, 6}}}, contention{}, "clients 2 and 1 were inside at the same time"},
	} {
		got, err := judge([]loop{one, c.two})
		if err == nil && (c.err != "" || got != c.want) || err != nil && err.Error() != c.err {
			t.Errorf("%s: %+v, %v", c.name, got, err)
		}
	}
}

// The table takes the place of the last one, and a page without a place for it stays as it is.
func TestRewrite(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	for _, c := range []struct{ text, want, err string }{
		{"a\n" + begin + "old\n" + end + "b\n", "a\n" + begin + "\nnew\n\n" + end + "b\n", ""},
		{"a\n", "a\n", "between which the table belongs"},
	} {
		if err := os.WriteFile(page, []byte(c.text), 0o644); err != nil {
			t.Fatal(err)
		}
		err := rewrite(page, "new\n")
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%q: %v", c.text, err)
		}
		if got, err := os.ReadFile(page); err != nil || string(got) != c.want {
			t.Errorf("%q, %v; want %q", got, err, c.want)
		}
	}
}

// Conch's worse case is compared with the better case of the best other service, never with
// Conch, and all times are divided by one floor.
func TestTable(t *testing.T) {
	measured := func(name string, brief, rested float64) *cluster {
		return &cluster{system: system{name: name}, figures: map[string][]float64{handBrief: {brief}, handRested: {rested}}}
	}
	d := distance{floor: []float64{1, 2, 9}, clusters: []*cluster{measured("Conch here", 1, 2), measured("Conch there", 4, 3), measured("slow", 50, 40), measured("quick", 300, 12)}}
	want := handRested + ", in round trips | 1 | 1.50 | 20 | 6 |\n"
	if got := d.table(); !strings.Contains(got, want) || strings.Contains(got, tryTaken) {
		t.Errorf("want %q, and no row without figures:\n%s", want, got)
	}
}

func TestMetric(t *testing.T) {
	const output = "BenchmarkScaleLocksLater-2 1 9 lost\nBenchmarkScaleLocks-2 \t 1\t 5 ns/op\t 7.5 lost\nPASS\n"
	if got, err := (metric{benchmark: "Locks", unit: "lost"}).find(output); got != 7.5 || err != nil {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := (metric{benchmark: "Locks", unit: "bytes"}).find(output); err == nil {
		t.Error("a metric that was not reported is found")
	}
}

func TestLargeNumbersHaveCommas(t *testing.T) {
	for x, want := range map[float64]string{1040: "1,000", 90926: "90,900", 1347087: "1,347,100"} {
		if got := number(x); got != want {
			t.Errorf("number(%v) = %q, want %q", x, got, want)
		}
	}
}

func TestOverloadHasASpread(t *testing.T) {
	times := []string{"1300 session-p50-us", "", "8 session-p50-us"}
	table := scale(func(benchmark string) string {
		if benchmark != "Overload/percent=200" {
			return ""
		}
		output := "BenchmarkScale" + benchmark + "-2 1 0 lost " + times[0]
		times = times[1:]
		return output
	})
	for _, want := range []string{"can carry: lost | 0 |", "has a session, median | 1,300 (8 to 1,300); failed in 1 of 3 runs |"} {
		if !strings.Contains(table, want) {
			t.Errorf("no %q in\n%s", want, table)
		}
	}
}

func TestNewNamesAreNeverUsedTwice(t *testing.T) {
	job, used := task{Lock: "new", New: true}, map[string]bool{}
	for client := range several {
		for n := range 200 {
			used[job.name(client, n)] = true
		}
	}
	if len(used) != several*200 {
		t.Errorf("%d turns have only %d names", several*200, len(used))
	}
}

// A large benchmark that fails costs only its own rows.
func TestFailedRowsAreMarked(t *testing.T) {
	runs := map[string]int{}
	table := scale(func(benchmark string) string {
		runs[benchmark]++
		if benchmark == "FreeLock" {
			return "BenchmarkScaleFreeLock-2 1 9 messages/lock\n"
		}
		return "--- FAIL: BenchmarkScale" + benchmark
	})
	if !strings.Contains(table, "for a free lock | 9 |") || strings.Count(table, "| failed |") != len(scaleMetrics)-1 || runs["Peers"] != 1 {
		t.Errorf("after the runs %v:\n%s", runs, table)
	}

	c := &cluster{system: system{name: "slow"}, figures: map[string][]float64{firstLock: {2}}}
	err := large(readerWait, func(*bench, *cluster, int) error { return io.EOF })(nil, c, 0)
	table = (&distance{floor: []float64{1}, clusters: []*cluster{c}}).table()
	if err != nil || !strings.Contains(table, readerWait+", in round trips | failed |") || !strings.Contains(table, firstLock+", in round trips | 2 |") {
		t.Errorf("got %v and\n%s", err, table)
	}
}

// Only another site goes through the proxy, which passes on and counts the bytes of both directions.
func TestNetwork(t *testing.T) {
	n := newNetwork(time.Millisecond)
	defer n.close()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	}))
	defer server.Close()
	at := []string{server.Listener.Addr().String()}
	if err := n.expose(at[0]); err != nil {
		t.Fatal(err)
	}
	text := strings.Repeat("conch", 20_000)
	for _, site := range []int{0, elsewhere} {
		answer, err := server.Client().Post("http://"+n.from(site, at)[0], "text/plain", strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		got, err := io.ReadAll(answer.Body)
		_ = answer.Body.Close()
		if counted := n.bytes.Load(); err != nil || string(got) != text || (counted > int64(2*len(text))) != (site == elsewhere) {
			t.Errorf("site %d: %d bytes came back, %d were counted: %v", site, len(got), counted, err)
		}
	}
}
