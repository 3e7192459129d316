package nesting

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/view"
)

func TestBlock(t *testing.T) {
	t.Parallel()
	shares := func(list string) (all Shares) {
		for text := range strings.FieldsSeq(list) {
			all = append(all, shareOf(text))
		}
		return all
	}
	for _, c := range []struct {
		outer, own, before string
		want               bool
	}{
		{"", "whole", "whole", false},
		{"whole", "1/2", "", true},
		{"1/2", "whole", "", true},
		{"1/2", "1/2", "1/2 1/2", false},
		{"1/3 1/3", "1/3", "", false},
		{"1/3 1/3", "2/3", "", true},
		{"1/3", "1/3", "1/3 3/3", true},
		{"1", "1", "1", false},
		{"1", "1", "whole", true},
	} {
		var before []view.Waiter
		for text := range strings.FieldsSeq(c.before) {
			before = append(before, view.Waiter{Share: text})
		}
		if got := shares(c.outer).Block(shareOf(c.own), len(before)+1, &view.Lock{Waiters: before}); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
