package command

import (
	"cmp"
	"os"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// stopCase is a tree of processes that gets SIGTERM.
//
// In a tree, each word stands in for a process, and is the parent of the next word. A word after "|"
// is an orphan. A suffix such as ".2" tells processes of one name apart. Marks follow: "*" handles
// SIGTERM, "#" blocks it, "^" is in another group, and "?" runs an unknown file.
type stopCase struct {
	name   string
	tree   string
	direct string // the processes that get the signal at once
	later  string // the tree after KillAfter; "=" if it is unchanged
	late   string // the processes that get the signal then
}

// realTrees are those that .ci/programs/stops.sh stops with the real programs.
var realTrees = []stopCase{
	{"timeout > rollback", "timeout* job*", "timeout", "timeout job* sh sleep", ""},
	{"sudo > rollback", "sudo* job*", "sudo", "sudo* job* sh sleep", ""},
	{"tini > rollback", "tini job*", "tini", "tini job* sh sleep", ""},
	{"make > drain", "make* job*", "make", "make job", ""},
	{"recursive make > rollback", "make* make.2* job*", "make", "make make.2 job* sh sleep", ""},
	{"make > sudo > rollback", "make* sudo* job*", "make", "make sudo* job* sh sleep", ""},
	{"npm > exec node, long clean-up", "npm* node*", "npm", "npm* node* sh sleep", ""},
	{"npm > sh > node, short clean-up", "npm* sh node*", "npm sh node", "node* sh.2 sleep", ""},
	{"runuser > aborts at second TERM", "runuser* job*", "runuser", "=", ""},
	{"sudo > aborts at second TERM", "sudo* job*", "sudo", "=", ""},
	{"sudo > sigwait > task", "sudo* job# sh", "sudo", "=", "sh"},
	{"trap > make: target", "bash* make* sh sh.2 sleep", "bash make sh sh.2 sleep", "bash* sleep.2", ""},
	{"trap > recursive make: target", "bash* make* make.2* sh sh.2", "bash make sh sh.2 make.2", "bash* sleep", ""},
	{"runuser > make: target", "runuser* make* sh sh.2", "runuser sh sh.2 make", "runuser*", ""},
	{"xargs > steps", "xargs sh sh.2", "xargs sh sh.2", "", ""},
	{"supervisord > rollback", "supervisord* job*^", "supervisord", "supervisord* job*^ sh^ sleep^", ""},
	{"nginx", "nginx* nginx.2*", "nginx", "", ""},
	{"gunicorn > task", "gunicorn* gunicorn.2* sh", "gunicorn", "=", "gunicorn.2 sh"},
	{"sudo gunicorn", "sudo* gunicorn* gunicorn.2* sh", "sudo", "=", "gunicorn.2 sh"},
	{"timeout gunicorn", "timeout* gunicorn* gunicorn.2* sh", "timeout", "", ""},
	{"Celery > task", "celery* celery.2* sh", "celery", "=", "celery.2 sh"},
	{"queue worker > task", "worker* sh", "worker", "worker* sh sleep", "sh sleep"},
	{"queue worker > task with handler", "worker* perl*", "worker", "=", "perl"},
	{"queue worker > Python task", "python3* python3.2", "python3", "=", "python3.2"},
	{"sudo > queue worker > task", "sudo* worker* sh", "sudo", "=", "sh"},
	{"multiprocessing: task", "pool* pool.2* sh", "pool", "=", "pool.2 sh"},
	{"multiprocessing: untold loop", "pool* pool.2*", "pool", "=", "pool.2"},
	{"deploy: long step with handler", "deploy* perl*", "deploy", "=", "perl"},
	{"sudo > deploy: long step", "sudo* deploy* perl*", "sudo", "=", "perl"},
	{"deploy: step, then rollback", "deploy* step", "deploy", "deploy* rollback", ""},
	{"sudo > step, then rollback", "sudo* deploy* step", "sudo", "sudo* deploy* rollback", "rollback"},
	{"Node deploy: short step", "node* sh step", "node", "node* sh.2 step.2", ""},
	{"deploy: short Python step", "deploy* step", "deploy", "deploy* step.2", ""},
	{"sudo > deploy: short step", "sudo* deploy* step", "sudo", "sudo* deploy* step.2", "step.2"},
	{"timeout > deploy: short step", "timeout* deploy* step", "timeout", "", ""},
	{"launcher > rollback", "launcher* job*", "launcher", "launcher* job* sh sleep", "job"},
	{"launcher > drain", "launcher* job*", "launcher", "launcher* job", ""},
	{"launcher > aborts at second TERM", "launcher* job*", "launcher", "=", "job"},
	{"trap > Node dies > orphan steps", "bash* node* sh step", "bash node", "bash* sleep | sh step", "sh step"},
	{"trap > launcher exits > orphan drains", "bash* launcher* job*", "bash launcher", "bash* sleep", ""},
}

var otherTrees = []stopCase{
	{"a wrapper that is a worker", "worker* timeout* task*", "worker", "=", "timeout"},
	{"a plain task behind such a wrapper", "worker* timeout* sh", "worker", "=", "timeout sh"},
	{"a new step with a handler", "sudo* deploy* step", "sudo", "sudo* deploy* step.2* sleep", "step.2 sleep"},
	{"a worker that was still starting", "worker* task", "worker", "worker* task* sleep", "task sleep"},
	{"the clean-up of a trap", "worker* sh bash* sleep", "worker bash sleep", "worker* sh bash* rm", "sh"},
	{"a worker that has left the group", "worker* task", "worker", "worker* task^", ""},
	{"sudo for another user than root", "make* sudo*? job*?", "make job", "=", ""},
	{"sudo with a terminal of its own", "make* sudo* sudo.2*^ job*^", "make", "=", ""},
	{"a hidden task", "worker* sh hidden?", "worker", "=", "sh hidden"},
	{"a hidden task behind a wrapper", "make* worker* hidden?", "make", "=", "hidden"},
	{"only hidden workers", "deploy* hidden? sleep", "deploy hidden sleep", "", ""},
	{"a shell that blocks signals", "make* sh# sleep", "make sh sleep", "", ""},
}

// standIns numbers the words of trees, so that a word is the same process in each tree.
type standIns []string

func (s *standIns) parse(tree string) audience {
	var job []process
	files, parent := make(map[int]string), 0
	for word := range strings.FieldsSeq(tree) {
		if word == "|" {
			parent = 0
			continue
		}
		label := strings.TrimRight(word, "*#^?")
		if !slices.Contains(*s, label) {
			*s = append(*s, label)
		}
		p := process{pid: slices.Index(*s, label) + 1, parent: parent, group: strings.Count(word, "^")}
		p.name, _, _ = strings.Cut(label, ".")
		p.hidden = p.name == "hidden"
		p.handlers = uint64(strings.Count(word, "*")) << (unix.SIGTERM - 1)
		p.blocked = uint64(strings.Count(word, "#")) << (unix.SIGTERM - 1)
		if !strings.Contains(word, "?") {
			files[p.pid] = p.name
		}
		job, parent = append(job, p), p.pid
	}
	return newAudience(job, 0, unix.SIGTERM, func(p process) string { return files[p.pid] })
}

func (s *standIns) words(list []process) string {
	var labels []string
	for _, p := range list {
		labels = append(labels, (*s)[p.pid-1])
	}
	return cmp.Or(strings.Join(labels, " "), "nobody")
}

func (s *standIns) stop(tree string) ([]process, termination) {
	a := s.parse(tree)
	direct, spared := a.recipients()
	return direct, newTermination(a, direct, spared)
}

func TestTrees(t *testing.T) {
	for _, c := range slices.Concat(realTrees, otherTrees) {
		t.Run(c.name, func(t *testing.T) {
			var s standIns
			direct, term := s.stop(c.tree)
			if got := s.words(direct); got != c.direct {
				t.Errorf("SIGTERM goes to %s, want %s", got, c.direct)
			}
			later := s.parse(strings.ReplaceAll(c.later, "=", c.tree))
			if got, want := s.words(term.overdue(later)), cmp.Or(c.late, "nobody"); got != want {
				t.Errorf("the delayed SIGTERM goes to %s, want %s", got, want)
			}
		})
	}
}

func TestTreesHaveRealPrograms(t *testing.T) {
	script, err := os.ReadFile("../../../.ci/programs/stops.sh")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range realTrees {
		if !strings.Contains(string(script), "\ntree '"+c.name+"' ") {
			t.Errorf("stops.sh lacks %q", c.name)
		}
	}
	if n := strings.Count(string(script), "\ntree '"); n != len(realTrees) {
		t.Errorf("stops.sh has %d trees, and %d have stand-ins", n, len(realTrees))
	}
}

// When the command has ended, everything gets SIGTERM that has not had it.
func TestUntold(t *testing.T) {
	for _, c := range []struct{ tree, left, want string }{
		{"sh sudo* job*", "sudo* job*", "nobody"},
		{"sh sudo* job*", "sudo* job* rollback", "rollback"},
		{"npm* node*", "node*", "node"}, // Some versions of npm end without passing the signal on.
		{"sh timeout*^ job*^", "timeout*^ job*^", "timeout job"},
	} {
		var s standIns
		_, term := s.stop(c.tree)
		if got := s.words(term.untold(s.parse(c.left))); got != c.want {
			t.Errorf("%s: of %s, SIGTERM goes to %s, want %s", c.tree, c.left, got, c.want)
		}
	}
}

func TestHasMoved(t *testing.T) {
	for tree, want := range map[string]bool{"job": false, "timeout^ job^": true, "conch^ job": false, "sh job": false} {
		if got := hasMoved(new(standIns).parse(tree).job, 1, 0); got != want {
			t.Errorf("%s: got %t", tree, got)
		}
	}
	// The command has started a helper, and has then become timeout.
	if !hasMoved([]process{{pid: 1, group: 1}, {pid: 2, parent: 1}, {pid: 3, parent: 1, group: 1}}, 1, 0) {
		t.Error("an earlier child hides the move")
	}
}

func TestExecDropsNoHandler(t *testing.T) {
	before := process{name: "python3", forked: true, handlers: 1<<31 - 1}
	for _, now := range []process{{name: "python3"}, {name: "sleep"}} {
		if droppedHandler(before, now) {
			t.Errorf("%+v counts as told", now)
		}
	}
}

func TestReactions(t *testing.T) {
	const all = 1<<31 - 1
	for _, c := range []struct {
		process process
		file    string
		signal  unix.Signal
		want    reaction
	}{
		{process{name: "npm run serve", handlers: all}, "node", unix.SIGTERM, forwards},
		{process{name: "make", handlers: all}, "bash", unix.SIGTERM, traps},
		{process{name: "make", handlers: all}, "make", unix.SIGUSR1, manages},
	} {
		if got := newAudience([]process{c.process}, 0, c.signal, func(process) string { return c.file }).reactions[0]; got != c.want {
			t.Errorf("%+v: the reaction is %d", c, got)
		}
	}
}
