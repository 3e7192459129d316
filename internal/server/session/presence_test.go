package session

import "testing"

// Keep-alives may overlap, so one that arrives after an answer may have been sent before it.
func TestProbeNeedsItsEcho(t *testing.T) {
	for name, c := range map[string]struct {
		next          uint64
		retired, want bool
	}{
		"sent before the answer": {next: 1},
		"sent after the answer":  {next: 2, want: true},
		"retired":                {next: 2, retired: true},
		"no number":              {want: true},
	} {
		r := new(request)
		s := &Session{table: new(Table), requests: map[string]*request{r.ID: r}}
		s.probe(r)
		if s.ConfirmPresence(c.next, c.retired); r.seen {
			t.Errorf("%s: a probe is confirmed before it was sent", name)
		}
		s.SendProbes()
		if s.ConfirmPresence(c.next, c.retired); r.seen != c.want {
			t.Errorf("%s: confirmed is %t, want %t", name, r.seen, c.want)
		}
	}
}
