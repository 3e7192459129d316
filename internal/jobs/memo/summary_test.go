package memo

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
)

// A summary describes a job as the whole memo does, whatever has run, and in whatever order.
func TestSummaryAgreesWithMemo(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	m := new(Memo)
	for i := range 400 {
		at := hour(24 * (i - rng.IntN(20)))
		key := []string{fmt.Sprint(i), fmt.Sprint("a/", i), at.Format(time.RFC3339) + "/1h", at.Format(time.RFC3339) + "/24h"}[rng.IntN(4)]
		token := algo.Token(i + 1)
		v, err := m.BeginStart(Start{Run: Run{Key: key, At: at}}, token)
		switch end := rng.IntN(4); {
		case err != nil || v.Done != "" || end == 0:
		case end == 1:
			err = m.Fail(token, at, 3, "no")
		default:
			err = m.Complete(Run{Key: key}, token, at)
		}
		encoded, failed := m.Encode()
		if err != nil || failed != nil {
			t.Fatal(err, failed)
		}
		s, err := Summarize(encoded)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := s.Job("x", token, hour(24*i)), m.Job("x", token, hour(24*i)); !reflect.DeepEqual(got, want) {
			t.Fatalf("run %d:\n got %+v\nwant %+v", i, got, want)
		}
		if _, err := Summarize(encoded[:len(encoded)-1]); err == nil {
			t.Fatalf("run %d: a memo that is cut off is accepted", i)
		}
	}
}
