//go:build unix

package main

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/view"
)

// hasPath reports whether a JSON value has a path such as jobs[].name.
func hasPath(value any, path string) bool {
	if path == "" {
		return true
	}
	if rest, isList := strings.CutPrefix(path, "[]"); isList {
		entries, _ := value.([]any)
		return slices.ContainsFunc(entries, func(entry any) bool { return hasPath(entry, rest) })
	}

	path = strings.TrimPrefix(path, ".")
	key := path[:strings.IndexAny(path+".", ".[")]
	object, _ := value.(map[string]any)
	field, found := object[key]
	return found && hasPath(field, path[len(key):])
}

func decodeJSON(t *testing.T, text string) (value any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return value
}

// jsonAnswers returns answers of the commands whose paths the manual names, by the name of the command.
func jsonAnswers(t *testing.T) map[string][]any {
	t.Helper()
	dir := system.ShortDir(t)
	addr, crontab := local.UnixPrefix+filepath.Join(dir, "peer", local.SocketName), filepath.Join(dir, "crontab")
	if err := os.WriteFile(crontab, []byte("CRON_TZ=UTC\n# conch: report\n@yearly true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	conchtest.Start(t, addr, "init", "--local", "--dir", filepath.Join(dir, "peer"))
	conchtest.Start(t, addr, "lock", "ready", "--wait", "5m", "--", "true").Exits(0)
	conchtest.Start(t, addr, "cron", "shop", crontab)
	conchtest.Wait(t, "the job and its runner", func() bool {
		_, stdout, _ := runConch(t, "jobs", "shop/report", "--json", "--addr", addr)
		return strings.Contains(stdout, `"active"`)
	})

	answers := make(map[string][]any)
	for _, args := range [][]string{
		{"status", "--addr", conchtest.TwoOfThree(t)},
		{"cron", "shop", crontab, "--check"},
		{"jobs", "--addr", addr},
		{"locks", "--addr", addr},
	} {
		_, stdout, _ := runConch(t, append(args, "--json")...)
		answers[args[0]] = []any{decodeJSON(t, stdout)}
	}

	// These fields appear only with certain faults. A common path shows that the command prints that type.
	for _, c := range []struct {
		command, common string
		rare            any
	}{
		{"locks", "locks[].waiters", view.View{Incomplete: "a reason", Locks: []view.Lock{{Lent: new(view.Lent), Lapsing: new(view.Lapsing)}}}},
		{"jobs", "jobs[].failing", view.Jobs{Jobs: []view.Job{{Unknown: new(view.Run)}}}},
		{"status", "peers.health.ready", map[string]show.Roll{"peers": {Health: &view.Health{Problems: []view.Problem{{}}}}}},
	} {
		if !hasPath(answers[c.command][0], c.common) {
			t.Fatalf("conch %s --json has no %s: %v", c.command, c.common, answers[c.command][0])
		}
		text, err := json.Marshal(c.rare)
		if err != nil {
			t.Fatal(err)
		}
		answers[c.command] = append(answers[c.command], decodeJSON(t, string(text)))
	}
	return answers
}

// jsonLines returns the lines of the manual that name a command with --json.
func jsonLines(t *testing.T) (lines []string) {
	t.Helper()
	root := os.DirFS("../..")
	for _, pattern := range []string{"README.md", "docs/*.md", "docs/repair/*.md", "docs/reference/*.md"} {
		pages, err := fs.Glob(root, pattern)
		if err != nil {
			t.Fatal(err)
		}
		for _, page := range pages {
			text, err := fs.ReadFile(root, page)
			if err != nil {
				t.Fatal(err)
			}
			lines = append(lines, regexp.MustCompile("(?m)^.*`conch [^`]*--json`.*$").FindAllString(string(text), -1)...)
		}
	}
	return lines
}

// A script that follows the manual must find each path. For jq, a missing one is null, and no error.
func TestManualNamesOnlyJSONPathsThatExist(t *testing.T) {
	t.Parallel()
	answers := jsonAnswers(t)
	command := regexp.MustCompile("`conch ([a-z]+)[^`]*--json`")
	word := regexp.MustCompile("`(\\.?[a-z_]+(?:\\[\\]|\\.[a-z_]+)*)`")

	checked := 0
	for _, line := range jsonLines(t) {
		var named []any
		for _, m := range command.FindAllStringSubmatch(line, -1) {
			named = append(named, answers[m[1]]...)
		}

		for _, m := range word.FindAllStringSubmatch(line, -1) {
			// In prose, a single word may be a value or a command.
			isPath := strings.ContainsAny(m[1], ".[") || strings.HasPrefix(line, "| `conch ")
			if !isPath {
				continue
			}
			checked++
			if !slices.ContainsFunc(named, func(answer any) bool { return hasPath(answer, m[1]) }) {
				t.Errorf("no answer has the path %s: %s", m[1], line)
			}
		}
	}
	if checked < 15 {
		t.Errorf("only %d paths are found", checked)
	}
}

func TestManualNamesOnlyFieldsThatEventsHave(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../docs/reference.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "Every event has the fields")
	section, _, _ = strings.Cut(section, "\n## ")
	section = regexp.MustCompile(`It answers typed commands with.*`).ReplaceAllString(section, "") // Those are events.

	var fields []string
	for field := range reflect.TypeFor[show.Event]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		fields = append(fields, name)
	}

	lists := regexp.MustCompile("(?:^|has|have a|with|this|command,) ((?:`[a-z_]+`(?:, and |, | and )?)+)").FindAllStringSubmatch(section, -1)
	for _, list := range lists {
		for _, name := range regexp.MustCompile("[a-z_]+`").FindAllString(list[1], -1) {
			if !slices.Contains(fields, strings.TrimSuffix(name, "`")) {
				t.Errorf("no event has the field `%s", name)
			}
		}
	}
	if len(lists) < 10 {
		t.Errorf("only %d lists of fields are found", len(lists))
	}
}

// A monitor that reads the JSON must learn all that the text would tell it.
func TestStatusJSONHasEveryWarning(t *testing.T) {
	t.Parallel()
	_, stdout, _ := runConch(t, "status", "--json", "--addr", conchtest.TwoOfThree(t))
	var status struct {
		Health struct{ Problems []view.Problem }
	}
	if err := json.Unmarshal([]byte(stdout), &status); err != nil {
		t.Fatal(err)
	}

	// One of three voters is down. Until the peer itself can vote, it reports that it is not ready.
	isAboutVotes := func(p view.Problem) bool { return p.Kind == view.ProblemVoterAbsent || p.Kind == view.ProblemNotReady }
	if !slices.ContainsFunc(status.Health.Problems, isAboutVotes) {
		t.Errorf("a voter is down, but the problems are %+v", status.Health.Problems)
	}
}
