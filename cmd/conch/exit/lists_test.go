package exit

import (
	"slices"
	"testing"

	"github.com/spf13/pflag"
)

func TestLists(t *testing.T) {
	for _, tt := range []struct {
		flag, text string
		want       []string
		warns      bool
	}{
		{"locks", "\ufeffbill\r\n\r\ninvoices,\nreport-* \n", []string{"bill", "invoices", "report-*"}, false},
		{"locks", `"a, b", "c ""d"""`, []string{"a, b", `c "d"`}, false},
		{"locks", "nightly report\tb, ", []string{"nightly report", "b"}, true},
		{"locks", "\n", []string{}, false}, // Nil would mean all locks.
		{"voters", "a, b c\rd", []string{"a", "b", "c", "d"}, false},
		{"voters", "a,,b,", []string{"a", "", "b", ""}, false},
		{"peer", "a=x:1\nb=y:1,c=z:1", []string{"a=x:1", "b=y:1", "c=z:1"}, false},
		{"peer", "", []string{""}, false},
		{"and", "a, b", []string{"a, b"}, false},
	} {
		var got []string
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		flags.StringSliceVar(&got, "locks", nil, "")
		flags.StringSliceVar(&got, "voters", nil, "")
		flags.StringArrayVar(&got, "peer", nil, "")
		flags.StringArrayVar(&got, "and", nil, "")
		AddReaders(flags)
		err := flags.Set(tt.flag, tt.text)
		if doubt := Doubt(flags.Lookup(tt.flag)); err != nil || got == nil || !slices.Equal(got, tt.want) || (doubt != "") != tt.warns {
			t.Errorf("--%s %q gives %q, %v and the warning %q; want %q", tt.flag, tt.text, got, err, doubt, tt.want)
		}
	}
}
