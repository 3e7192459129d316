package state_test

import (
	"reflect"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
)

// Earlier releases refuse more than 9 wanted voters, and must see no difference without the mark.
func TestMarkOnDisk(t *testing.T) {
	for marks := range 3 {
		r, dir := pinned(), t.TempDir()
		r.Value.Marked, r.Configuration.Marked = marks > 0, marks > 1
		s := open(t, dir, "a")
		if err := s.KeepMembership(r); err != nil {
			t.Fatal(err)
		}
		crash(t, s)
		s = open(t, dir, "a")
		if got, _ := s.Membership(); !reflect.DeepEqual(got, r) {
			t.Errorf("got %+v, want %+v", got, r)
		}
		shut(t, s)
		edit(t, dir, func(b *bbolt.Bucket) error {
			text := string(b.Get([]byte("membership")))
			if strings.Count(text, `"want_voters":261,`) != marks || strings.Count(text, `"want_voters":5,`) != 2-marks {
				t.Errorf("want %d marks in %s", marks, text)
			}
			return nil
		})
	}
}
