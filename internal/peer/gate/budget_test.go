package gate

import (
	"testing"
	"time"
)

func TestBudgetLeavesFewWaitersAlone(t *testing.T) {
	t.Parallel()
	const pause = 10 * time.Millisecond // as with a very short TTL
	var b budget
	for range fewWaiters {
		b.join()
	}
	if got := b.stretch(pause, fallbackGap); got != pause {
		t.Errorf("%d waiters pause for %s", fewWaiters, got)
	}

	leave := b.join()
	if got, want := b.stretch(pause, fallbackGap), (fewWaiters+1)*fallbackGap; got != want {
		t.Errorf("with one more, they pause for %s, want %s", got, want)
	}
	leave()
	if got := b.stretch(pause, fallbackGap); got != pause {
		t.Errorf("after that one has left, they pause for %s", got)
	}
}
