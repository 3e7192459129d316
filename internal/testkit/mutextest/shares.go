package mutextest

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/conchlock/conch"
)

// readers are inside together, and a writer is alone. Each reader can read the note.
func readers(t *testing.T, s []Source) {
	writer, err := s[0].RWMutex("x").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := writer.SetNote(t.Context(), []byte("here")); err != nil {
		t.Error(err)
	}
	if _, err := s[1].RWMutex("x").TryRLock(t.Context()); !errors.Is(err, conch.ErrNotAcquired) {
		t.Errorf("a reader beside the writer: %v", err)
	}
	if err := writer.Downgrade(); err != nil {
		t.Fatal(err)
	}
	holds := []*conch.Hold{writer}
	for _, i := range []int{0, 1, 2, 1} {
		h, err := s[i].RWMutex("x").RLock(t.Context(), conch.WithLabel("reader"))
		if err != nil {
			t.Fatal(err)
		}
		if h.Token() <= writer.Token() || h.Lowest() != writer.Token() {
			t.Errorf("token %d, lowest %d, beside %d", h.Token(), h.Lowest(), writer.Token())
		}
		sees(t, h, "here")
		if err := h.SetNote(t.Context(), nil); err == nil {
			t.Error("a reader has removed the note")
		}
		holds = append(holds, h)
	}
	if err := holds[1].Downgrade(); err == nil {
		t.Error("a reader was downgraded")
	}
	next := background(func() error {
		h, err := s[2].Mutex("x").Lock(t.Context())
		if err == nil {
			err = h.Unlock()
		}
		return err
	})
	for _, h := range holds {
		select {
		case err := <-next:
			t.Fatalf("a writer beside readers: %v", err)
		default:
		}
		unlock(t, h)
	}
	if err := <-next; err != nil {
		t.Error(err)
	}
}

// semaphore has room for so many, and says what is wrong with other numbers.
func semaphore(t *testing.T, s []Source) {
	one, err := s[0].Semaphore("x", 3).Acquire(t.Context(), 1)
	if err != nil {
		t.Fatal(err)
	}
	two, err := s[1].Semaphore("x", 3).Acquire(t.Context(), 2)
	if err != nil {
		t.Fatal(err)
	}
	for i := range s {
		if _, err := s[i].Semaphore("x", 3).TryAcquire(t.Context(), 1); !errors.Is(err, conch.ErrNotAcquired) {
			t.Errorf("four of three: %v", err)
		}
		if _, err := s[i].Semaphore("x", 5).Acquire(t.Context(), 1); !errors.Is(err, conch.ErrLimit) || !strings.Contains(err.Error(), "3") || !strings.Contains(err.Error(), "5") {
			t.Errorf("another limit: %v", err)
		}
		for _, c := range [][2]int{{3, 0}, {3, -1}, {3, 4}, {0, 1}, {-1, 1}} {
			if _, err := s[i].Semaphore("x", c[0]).Acquire(t.Context(), c[1]); err == nil {
				t.Errorf("%d of %d are taken", c[1], c[0])
			}
		}
	}
	unlock(t, one)
	unlock(t, two)
	all, err := s[1].Semaphore("x", 3).Acquire(t.Context(), 3)
	if err != nil {
		t.Fatal(err)
	}
	unlock(t, all)
}

// itself cannot have what it has, and is told so at once.
func itself(t *testing.T, sources []Source) {
	s := sources[0]
	hold, err := s.RWMutex("x").RLock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(hold.Context())
	defer cancel()
	if _, err := s.RWMutex("x").Lock(ctx); err == nil || !strings.Contains(err.Error(), "wait for itself") {
		t.Errorf("a reader that wants to write: %v", err)
	}
	unlock(t, lock(t, s, "y"))
	unlock(t, hold)
	err = s.Mutex("x").Do(t.Context(), func(ctx context.Context, _ conch.Token) error {
		_, err := s.Mutex("x").Lock(ctx)
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "wait for itself") {
		t.Errorf("Lock inside Do: %v", err)
	}
}
