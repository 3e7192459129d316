package memo_test

import (
	"bytes"
	"testing"

	"github.com/conchlock/conch/internal/jobs/memo"
)

func TestUndoStart(t *testing.T) {
	for past, codes := range map[string][]int{"no run": nil, "a failure": {3}, "an unfinished run": {3, -1}} {
		l := newLock(t)
		for _, code := range codes {
			l.try(once("k", 3), friday(), code)
		}
		var before memo.Memo
		before.Replace(l.Memo)
		rerun := memo.Start{Run: memo.Run{Key: "k"}, Rerun: true}
		for _, s := range []memo.Start{once("k", 3), once("k", 0), once("other", 1), rerun, following(l.cron("@daily", ""))} {
			l.try(s, hours(1), -1)
			begun := l.Digest()
			if l.UndoStart(&before, l.token+1); !bytes.Equal(l.Digest(), begun) {
				t.Errorf("after %s, another hold has undone %+v", past, s)
			}
			for range 2 {
				if l.UndoStart(&before, l.token); !bytes.Equal(l.Digest(), before.Digest()) {
					t.Errorf("after %s, %+v leaves %v", past, s, l.Message())
				}
			}
		}
	}
}

func TestReturnAttempt(t *testing.T) {
	l := newLock(t)
	wantOneUsed := func(when string) {
		t.Helper()
		if used := l.job(friday()).AttemptsUsed; used != 1 {
			t.Errorf("%s, %d attempts are used", when, used)
		}
	}
	l.try(once("k", 2), friday(), -1)
	l.ReturnAttempt(l.token + 1)
	wantOneUsed("after a call by another hold")
	for name, s := range map[string]memo.Start{"start": once("k", 2), "rerun": {Rerun: true}} {
		l.try(s, friday(), -1)
		for range 2 {
			l.ReturnAttempt(l.token)
			l.must(l.Fail(l.token, friday(), 126, "it cannot be run"))
			wantOneUsed("after a " + name)
		}
	}
}
