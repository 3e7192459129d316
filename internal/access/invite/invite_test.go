package invite_test

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/invite"
)

func samples(t testing.TB) []invite.Invitation {
	now, addrs := time.Unix(1_800_000_000, 0), []string{"10.0.0.1:7400", "[::1]:7401"}
	file, err := invite.NewCluster([]string{"a", "b:1", "::1"}, now)
	if err != nil {
		t.Fatal(err)
	}
	return []invite.Invitation{invite.New(addrs, [32]byte{1}, false, now), invite.New(addrs, [32]byte{2}, true, now), file}
}

func TestRoundTrip(t *testing.T) {
	for n, want := range samples(t) {
		text := want.Encode()
		got, err := invite.Parse("\ufeff " + text[:50] + "\r\n" + text[50:] + "\n")
		if err != nil {
			t.Fatal(err)
		}
		if got.Encode() != text || got.ID() != want.ID() || got.CA != want.CA || !slices.Equal(got.Addrs, want.Addrs) {
			t.Errorf("sample %d has changed", n)
		}
		if got.Reusable() != (n > 0) || got.Founds() != (n == 2) || got.Expires().IsZero() != (n > 0) {
			t.Errorf("sample %d: reusable %v, founds %v, expires %v", n, got.Reusable(), got.Founds(), got.Expires())
		}
	}
}

func TestEveryTruncationIsNamed(t *testing.T) {
	text := samples(t)[0].Encode()
	for n := 1; n < len(text); n++ {
		if _, err := invite.Parse(text[:n]); err == nil || !strings.Contains(err.Error(), "truncated") {
			t.Errorf("%d of %d characters: %v", n, len(text), err)
		}
	}
}

func TestOnlyEncodeShowsSecrets(t *testing.T) {
	file := samples(t)[2]
	asJSON, _ := json.Marshal(file)
	shown := fmt.Sprintf("%v %+v %#v %s", file, struct{ i invite.Invitation }{file}, file, asJSON)
	seed := file.Key().Seed()
	for _, secret := range []string{hex.EncodeToString(seed), strings.Trim(fmt.Sprint(seed), "[]"), base64.StdEncoding.EncodeToString(seed[:30]), file.Encode()[40:80]} {
		if strings.Contains(shown, secret) {
			t.Errorf("the key is in %s", shown)
		}
	}
}

func TestBadHosts(t *testing.T) {
	for want, hosts := range map[string][]string{"2 to 9": nil, "twice": {"a", "a:7400"}, "port": {"a:0"}, "not allowed": {"a b"}} {
		if _, err := invite.NewCluster(hosts, time.Now()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", hosts, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, i := range samples(f) {
		f.Add(i.Encode())
	}
	f.Fuzz(func(t *testing.T, text string) {
		i, err := invite.Parse(text)
		if err != nil {
			return
		}
		if again, err := invite.Parse(i.Encode()); err != nil || again.ID() != i.ID() {
			t.Errorf("it does not survive encoding: %v", err)
		}
	})
}
