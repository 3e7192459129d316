package statedir

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/system"
)

func write(t *testing.T, dir string, files map[string]string) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func keys(state, machine, addr string) string {
	return fmt.Sprintf(`{"format":1,"state":%q,"name":"a","addr":%q,"machine":%q}`, state, addr, machine)
}

func TestStates(t *testing.T) {
	joined, joining := keys("joined", "", ""), keys("joining", "", "")
	for _, tt := range []struct {
		files  map[string]string
		want   State
		advice string
	}{
		{nil, New, "conch init --dir"},
		{map[string]string{UnfinishedFile: `{"command":"init"}`, KeysFile: joining}, Founding, "conch init --dir"},
		{map[string]string{UnfinishedFile: `{"command":"join"}`, KeysFile: joining}, Joining, "conch join --dir"},
		{map[string]string{KeysFile: joined, StateFile: ""}, Member, "conch peer --dir"},
		{map[string]string{KeysFile: joined, StateFile: ""}, Member, "if a program embeds it"},
		{map[string]string{KeysFile: joined, StateFile: ""}, Member, "if it is still starting, wait"},
		{map[string]string{waitingFile: `{"reason":"b is missing"}`}, New, "waiting to start: b is missing"},
		{map[string]string{KeysFile: keys("removed", "", ""), StateFile: ""}, Removed, "conch join"},
		{map[string]string{KeysFile: joined}, Stateless, "conch join"},
		{map[string]string{KeysFile: `{"local":true,` + joined[1:]}, Stateless, "conch init --local --dir"},
		{map[string]string{KeysFile: joined[1:], StateFile: ""}, Damaged, "not valid JSON"},
		{map[string]string{DamagedStateFile: ""}, Joining, "conch join --dir"},
		{map[string]string{StateFile: ""}, ByHand, "its own flags"},
	} {
		dir := t.TempDir()
		write(t, dir, tt.files)
		if d, err := Inspect(dir); err != nil || d.State != tt.want || !strings.Contains(d.Advice(), tt.advice) || strings.Contains(d.Advice(), "--force") {
			t.Errorf("%v: state %d, %v: %s", tt.files, d.State, err, d.Advice())
		}
	}
}

func TestPublishedState(t *testing.T) {
	dir, note := t.TempDir(), filepath.Join(t.TempDir(), "note")
	for _, state := range []string{"joined", "removed"} {
		write(t, dir, map[string]string{KeysFile: keys(state, "", ""), StateFile: ""})
		publish(dir, note)
		want, err := Inspect(dir)
		if got, ok := published(note); !ok || err != nil || got != want {
			t.Errorf("got %+v, want %+v, %v", got, want, err)
		}
	}
}

func TestPublishingFollowsNoLink(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, map[string]string{"private": "kept"})
	link := filepath.Join(dir, "note")
	system.Symlink(t, "private", link)
	err := createPublic(link, []byte("{}"))
	if text, _ := os.ReadFile(link); err == nil || string(text) != "kept" {
		t.Errorf("the target of the link has %q, and the error is %v", text, err)
	}
}

// Only the name of the checksum is not covered: without it, the file is one of an earlier release.
func TestEveryDamagedCharacterIsFound(t *testing.T) {
	text := keys("joined", "id", "10.0.0.1:7400")
	covered := len(text) - 1
	text = fmt.Sprintf(`%s,"checksum":%q}`, text[:covered], Checksum([]byte(text)))
	var spaced map[string]any
	if err := json.Unmarshal([]byte(text), &spaced); err != nil {
		t.Fatal(err)
	}
	sorted, err := json.MarshalIndent(spaced, "", " ")
	if d, _ := Parse(sorted); err != nil || d.State != Member {
		t.Fatalf("another layout gives %+v, %v", d, err)
	}
	for i := range covered {
		damaged := []byte(text)
		damaged[i] ^= 2
		if d, err := Parse(damaged); d.State != Damaged {
			t.Errorf("%s gives %+v, %v", damaged, d, err)
		}
	}
}

func TestOwnDirectory(t *testing.T) {
	const here, elsewhere = "127.0.0.1:7400", "192.0.2.1:7400"
	local := func(state, machine string) string { return `{"local":true,` + keys(state, machine, here)[1:] }
	for what, tt := range map[string]struct {
		dirs     map[string]string
		id, want string
	}{
		"a new host name":                   {map[string]string{"old": keys("joined", "id", here)}, "id", "old"},
		"a removed machine":                 {map[string]string{"old": keys("removed", "id", here)}, "id", "old"},
		"state under the new name":          {map[string]string{"old": keys("joined", "id", here), "new": keys("joined", "", here)}, "id", "new"},
		"another machine":                   {map[string]string{"old": keys("joined", "other", here)}, "id", "new"},
		"a copy of the machine":             {map[string]string{"old": keys("joined", "id", elsewhere)}, "id", "new"},
		"a name in the DNS":                 {map[string]string{"old": keys("joined", "id", "localhost:7400")}, "id", "new"},
		"no ID":                             {map[string]string{"old": keys("joined", "", here)}, "", "new"},
		"no ID, a local cluster":            {map[string]string{"old": local("joined", ""), "older": local("removed", "")}, "", "old"},
		"no ID, perhaps a member":           {map[string]string{"old": local("joined", ""), "older": keys("joined", "", here)}, "", "new"},
		"no ID, a local one that has ended": {map[string]string{"old": local("removed", "")}, "", "new"},
		"no ID, another's local one":        {map[string]string{"old": local("joined", "other")}, "", "new"},
		"a local one beside a moved member": {map[string]string{"dev": local("joined", "id"), "old": keys("joined", "id", elsewhere)}, "id", "new"},
		"an ended one beside a member":      {map[string]string{"older": keys("removed", "id", here), "old": keys("joined", "", here)}, "id", "new"},
		"a local one beside another's":      {map[string]string{"old": local("joined", "id"), "far": keys("joined", "other", elsewhere)}, "id", "old"},
		"two earlier names":                 {map[string]string{"old": keys("joined", "id", here), "older": keys("joined", "id", here)}, "id", "new"},
	} {
		if system.Wine() && what == "a copy of the machine" { // Wine lets a socket bind to a foreign address.
			continue
		}
		home := t.TempDir()
		for name, text := range tt.dirs {
			write(t, filepath.Join(home, name), map[string]string{KeysFile: text, StateFile: ""})
		}
		if got := own(filepath.Join(home, "new"), tt.id); got != filepath.Join(home, tt.want) {
			t.Errorf("%s: got %s, want %s", what, got, tt.want)
		}
	}
}

// A member that cannot start still has a cluster, so conch init must not overlook it.
func TestStraysThatCannotStart(t *testing.T) {
	for want, files := range map[State]map[string]string{
		Damaged:   {KeysFile: "{", StateFile: ""},
		Stateless: {KeysFile: keys("joined", "", "192.0.2.1:7400")},
	} {
		home := t.TempDir()
		system.SetHome(t, home)
		old := filepath.Join(home, ".conch", "earlier-name")
		write(t, old, files)
		path, err := Default()
		d := Dir{Path: path}
		if strays := d.Strays(); err != nil || len(strays) != 1 || strays[0].State != want || !strings.Contains(d.adviseNew(), old) {
			t.Errorf("state %d: the strays are %+v, %v", want, strays, err)
		}
	}
}
