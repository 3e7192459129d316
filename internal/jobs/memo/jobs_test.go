package memo_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/testkit/longtest"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

const day = 24 * time.Hour

// lock is a memo that one hold after the other uses.
type lock struct {
	*memo.Memo
	t     *testing.T
	token algo.Token
	now   time.Time
}

func newLock(t *testing.T) *lock { return &lock{Memo: new(memo.Memo), t: t, now: began} }

func (l *lock) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *lock) key(every string, at time.Time) string {
	s, err := period.New(every, "", 0)
	l.must(err)
	return s.At(at).Key()
}

func (l *lock) begin(key, program string) memo.Verdict {
	l.token++
	v, err := l.BeginStart(memo.Start{Run: memo.Run{Key: key, By: "root@web1", Program: program, At: l.now}}, l.token)
	l.must(err)
	return v
}

// do runs a job with success, unless it is done.
func (l *lock) do(key string) memo.Verdict {
	v := l.begin(key, "report")
	if v.Done == "" {
		l.must(l.Complete(memo.Run{Key: key}, l.token, l.now.Add(time.Second)))
	}
	return v
}

// addAsBefore records a run as the release without attempts and traces does.
func (l *lock) addAsBefore(key, by string) {
	m := l.Message()
	m.Runs = append(m.Runs, &conchv1.Run{Key: key, By: by, At: timestamppb.New(l.now), Took: durationpb.New(999*time.Hour + 999*time.Millisecond)})
	m.Runs = m.GetRuns()[max(0, len(m.GetRuns())-memo.MaxRuns):]
}

func (l *lock) size() int {
	l.t.Helper()
	encoded, err := l.Encode()
	l.must(err)
	return len(encoded)
}

func warns(v memo.Verdict, text string) bool {
	return slices.ContainsFunc(v.Warnings, func(w string) bool { return strings.Contains(w, text) })
}

func TestBacklogOfPeriods(t *testing.T) {
	l := newLock(t)
	key := func(i int) string { return l.key("1m", began.Add(time.Duration(i-1000)*time.Minute)) }
	for i := range 130 {
		if v := l.do(key(i)); v.Done != "" || v.Warnings != nil {
			t.Fatalf("period %d: %v", i, v)
		}
	}
	l.Memo = again(t, l.Memo)
	for i := range 130 {
		if v := l.do(key(i)); v.Done == "" || warns(v, "older than") != (i < 30) {
			t.Fatalf("period %d, the second time: %v", i, v)
		}
	}
	if !l.Forget(key(5)) || l.do(key(5)).Done != "" || l.do(key(5)).Done == "" || l.do(key(6)).Done == "" {
		t.Error("a period behind the horizon that was forgotten on request must run once, and no other")
	}
}

// A job of every minute fills the list, and must not push the daily one out or behind the horizon.
func TestTwoLengthsOfPeriods(t *testing.T) {
	l, daily := newLock(t), 0
	for i := range 400 {
		l.now = l.now.Add(time.Minute)
		if v := l.do(l.key("1m", l.now)); v.Done != "" {
			t.Fatalf("minute %d: %v", i, v)
		}
		if i >= 150 && l.do(l.key("24h", l.now)).Done == "" {
			daily++
		}
	}
	if daily != 1 {
		t.Errorf("the daily job ran %d times", daily)
	}
}

func TestBacklogOfKeys(t *testing.T) {
	longtest.Skip(t)
	const remembered = memo.MaxRuns + memo.MaxFingerprints
	for keys, most := range map[int]int{101: 0, remembered: 0, remembered + 1: 5, remembered + 10: 40} {
		l, reruns := newLock(t), 0
		for i := range keys {
			if v := l.do(fmt.Sprint("invoice ", i)); v.Done != "" || v.Warnings != nil {
				t.Fatalf("new key %d: %v", i, v)
			}
		}
		l.Memo = again(t, l.Memo)
		for i := range keys {
			if v := l.do(fmt.Sprint("invoice ", i)); v.Done == "" {
				if reruns++; !warns(v, "may have run before") {
					t.Errorf("key %d of %d runs again in silence", i, keys)
				}
			}
		}
		if t.Logf("%d of %d keys ran again", reruns, keys); reruns > most {
			t.Errorf("want at most %d", most)
		}
	}
}

// What an earlier version drops leaves no trace, and still does not run again in silence.
func TestDroppedByEarlierVersion(t *testing.T) {
	for _, ours := range []int{0, 110} {
		periods, keys := newLock(t), newLock(t)
		for i := range ours + 120 {
			periods.now = periods.now.Add(time.Hour)
			if key := periods.key("1h", periods.now); i < ours {
				periods.do(key)
				keys.do(fmt.Sprint(i))
			} else {
				periods.addAsBefore(key, "")
				keys.addAsBefore(fmt.Sprint(i), "")
			}
		}
		for i := range ours + 120 {
			if v := periods.do(periods.key("1h", began.Add(time.Duration(i+1)*time.Hour))); v.Done == "" {
				t.Fatalf("period %d runs again", i)
			}
			if v := keys.do(fmt.Sprint(i)); v.Done == "" && !warns(v, "may have run before") {
				t.Fatalf("key %d runs again in silence", i)
			}
		}
		for _, v := range []memo.Verdict{periods.do(periods.key("1h", periods.now.Add(time.Hour))), keys.do("1000")} {
			if v.Done != "" || v.Warnings != nil {
				t.Errorf("a new key: %v", v)
			}
		}
	}
}

// No result needs more room than the begun run, and an earlier version can still fill the memo.
func TestRoom(t *testing.T) {
	l, long := newLock(t), strings.Repeat("é", 200)
	l.token, l.now = 1<<52, began.Add(999*time.Millisecond)
	l.must(l.SetNote(bytes.Repeat([]byte{255}, memo.MaxNote), l.token))
	key := func(i int) string { return fmt.Sprintf("%0128x", sha256.Sum256(fmt.Append(nil, i))) }
	begin := func(key string) int {
		l.token++
		_, err := l.BeginStart(memo.Start{Run: memo.Run{Key: key, By: long, Program: long, At: l.now}, HungAfter: period.Longest - 1}, l.token)
		l.must(err)
		return l.size()
	}
	for i := range 900 {
		next := key(i)
		if i < 120 {
			next = l.key("1m", began.Add(time.Duration(i-1000)*time.Minute))
		}
		reserved, end := begin(next), l.now.Add(999*time.Hour+999*time.Millisecond)
		if i%10 == 9 {
			l.must(l.Fail(l.token, end, -1, long))
		} else {
			l.must(l.Complete(memo.Run{Key: next, By: long}, l.token, end))
		}
		if l.size() > reserved {
			t.Fatalf("run %d has reserved %d bytes, and needs %d", i, reserved, l.size())
		}
	}
	longest, err := period.Cron(strings.Repeat("1,", period.MaxExpression/2-5)+"10 * * * *", "America/Argentina/ComodRivadavia")
	l.must(err)
	l.SetSchedule(memo.Start{Run: memo.Run{At: l.now}, Schedule: &longest, Started: l.now, Grace: period.Longest - 1})
	for i := range 20 {
		l.Forget(l.key("1m", began.Add(time.Duration(i-1000)*time.Minute)))
	}
	begin(key(-1))
	for i := range memo.MaxRuns {
		l.addAsBefore(key(1000+i), strings.Repeat("b", 80))
	}
	t.Logf("the largest memo has %d of %d bytes", l.size(), memo.MaxSize)
	begin(key(-2))

	// A pause and a limit take room from the labels of old runs.
	for i := range 10 {
		l.Pause(l.now.Add(time.Duration(i)*time.Second), time.Millisecond, long, long)
	}
	for i := range memo.MaxCounts + 1 {
		l.Pause(l.now, 0, long, long)
		l.size()
		l.Resume(l.now)
		l.token++
		_, err := l.BeginStart(memo.Start{Run: memo.Run{Key: key(2000 + i), By: long, At: l.now}, Attempts: memo.MaxAttempts}, l.token)
		l.must(err)
		reserved := l.size()
		if l.must(l.Fail(l.token, l.now.Add(999*time.Hour), -1, long)); l.size() > reserved {
			t.Fatalf("attempt %d has reserved %d bytes, and needs %d", i, reserved, l.size())
		}
	}
	for i := range memo.MaxRuns {
		l.addAsBefore(key(3000+i), strings.Repeat("b", 80))
	}
	if _, err := memo.FromMessage(l.Message()); err != nil {
		t.Errorf("an earlier client is refused: %v", err)
	}
}

func TestKeysThatLookAlike(t *testing.T) {
	l := newLock(t)
	l.addAsBefore("cafe\u0301 ", "")
	for _, key := range []string{"cafe\u0301 ", "caf\u00e9", " caf\u00e9\r\n", "caf\u00e9\u00a0"} {
		if l.do(key).Done == "" {
			t.Errorf("%q runs again", key)
		}
	}
	l.do("the\u0301 ")
	if got := l.Runs()[1].Key; got != "the\u0301 " {
		t.Errorf("the key is stored as %q, which an earlier version does not find", got)
	}
	if l.do("Caf\u00e9").Done != "" || !l.Forget("caf\u00e9") || l.do("cafe\u0301").Done != "" {
		t.Error("another key, or a forgotten one, does not run")
	}
}

func TestWarnings(t *testing.T) {
	l := newLock(t)
	today := l.key("24h", l.now)
	l.do(today)
	if v := l.begin(today, "vacuum"); v.Done == "" || !warns(v, `another program, "report"`) {
		t.Errorf("another program: %v", v)
	}
	if v := l.do(today); v.Done == "" || v.Warnings != nil {
		t.Errorf("the same program: %v", v)
	}
	if v := l.do(l.key("day", l.now)); v.Done != "" || !warns(v, "from every 24h to every day in UTC") {
		t.Errorf("another schedule: %v", v)
	}
	l.now = l.now.Add(day)
	if v := l.begin(l.key("day", l.now), "report"); v.Done != "" || v.Warnings != nil {
		t.Errorf("the next day: %v", v)
	}
	if v := l.begin(l.key("day", l.now), "report"); v.Done != "" || !warns(v, "has left no result") {
		t.Errorf("after a run that was killed: %v", v)
	}
}

func TestJob(t *testing.T) {
	l := newLock(t)
	midnight := began.Truncate(day)
	expect := func(holder algo.Token, want string) {
		t.Helper()
		j, failure := again(t, l.Memo).Job("x", holder, l.now), "none"
		if f := j.Failure; f != nil {
			failure = fmt.Sprintf("%d× %d %.12s", f.Count, f.ExitCode, f.Error)
		}
		got := fmt.Sprintf("%s: runs %d, running %t, failing %t (%s), due on day %d, overdue %t",
			j.Schedule, j.Runs, j.Running != nil, j.Failing, failure, j.Due.Sub(midnight)/day, j.Overdue)
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	l.begin(l.key("24h", l.now), "report")
	expect(l.token, "24h: runs 0, running true, failing false (none), due on day 2, overdue false")
	expect(0, "24h: runs 0, running false, failing true (1× 0 it left no r), due on day 1, overdue false")
	l.now = l.now.Add(day)
	l.begin(l.key("24h", l.now), "report")
	for range 2 {
		l.must(l.Fail(l.token, l.now, 3, "exit code 3"))
	}
	expect(l.token, "24h: runs 0, running false, failing true (2× 3 exit code 3), due on day 1, overdue true")
	l.now = l.now.Add(-time.Minute) // The next machine's clock is behind.
	l.do(l.key("24h", l.now))
	expect(0, "24h: runs 1, running false, failing false (2× 3 exit code 3), due on day 3, overdue false")
	if err := l.Fail(l.token, l.now, 0, "late"); !errors.Is(err, memo.ErrNotBegun) {
		t.Errorf("a failure after the success: %v", err)
	}
	l.now = midnight.Add(3 * day)
	expect(0, "24h: runs 1, running false, failing false (2× 3 exit code 3), due on day 3, overdue true")
	if !l.IsJob() || !l.ForgetAll() || l.IsJob() || l.size() != 0 {
		t.Errorf("%d bytes are left when all is forgotten", l.size())
	}
}
