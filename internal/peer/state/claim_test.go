package state

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestUnreadableClaim(t *testing.T) {
	const foreign = `{"host":"other","id":"other"}`
	for name, c := range map[string]struct {
		text    string
		rival   time.Duration // when another machine writes its claim, if at all
		refusal string
	}{
		"empty":                  {},
		"zeros":                  {text: "\x00\x00\x00"},
		"damaged":                {text: "{host", refusal: "is damaged"},
		"still being written":    {rival: patience / 2, refusal: `"other"`},
		"adopted by two at once": {rival: patience * 3 / 2, refusal: `"other"`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				if err := Create(dir, "a"); err != nil {
					t.Fatal(err)
				}
				path := filepath.Join(dir, ClaimFile)
				write := func(text string) {
					if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
						t.Error(err)
					}
				}
				if write(c.text); c.rival > 0 {
					defer time.AfterFunc(c.rival, func() { write(foreign) }).Stop()
				}
				s, err := Open(dir, "a", Moment{Wall: time.Now(), Claim: true})
				if err == nil {
					defer s.Close()
				}
				if (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
					t.Fatalf("got %v, want %q", err, c.refusal)
				}
				if own, _ := checkClaim(dir); err == nil && !own {
					t.Error("the peer runs without the claim")
				}
				if text, _ := os.ReadFile(path); c.rival > 0 && string(text) != foreign {
					t.Errorf("the other machine's claim has become %q", text)
				}
			})
		})
	}
}
