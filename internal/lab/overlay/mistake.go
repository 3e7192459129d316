package overlay

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
)

// Mistake checks that the edit still applies. If run is true, it also demands in a subtest named
// what that the mistake is caught. The remaining arguments are the fields of [Tests].
//
// Call it from a test named TestMistakes, which .ci/deep finds, with run set to longtest.Deep().
func Mistake(t *testing.T, run bool, what string, e Edit, tests, within string, packages ...string) {
	t.Helper()
	if err := Check([]Edit{e}); err != nil {
		t.Errorf("%s: %v", what, err)
		return
	}
	if run {
		t.Run(what, func(t *testing.T) {
			Tests{Run: tests, Within: within, Packages: packages}.MustCatch(t, e)
		})
	}
}

// Tests selects the tests that are to catch a mistake.
type Tests struct {
	Run      string   // the value of -run
	Within   string   // the value of -timeout; it only ends tests that hang, so be generous
	Packages []string // the current package if empty
	Short    bool     // the value of -short
}

// MustCatch fails t unless the tests pass on the unedited code and an assertion fails on the
// edited code. It skips t if all of the tests skip themselves.
func (s Tests) MustCatch(t *testing.T, edits ...Edit) {
	t.Helper()
	finding, err := s.catch(edits)
	if errors.Is(err, errSkipped) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatalf("-run %s: %v", s.Run, err)
	}
	t.Log("caught by", finding)
}

var (
	errControl     = errors.New("the tests fail without the mistake")
	errNoTests     = errors.New("no test has that name")
	errSkipped     = errors.New("the tests cannot run here")
	errNotCaught   = errors.New("not caught")
	errNoAssertion = errors.New("no assertion failed; a time limit, a crash or a build failure does not count")
)

// controls remembers the control of each selection of tests, because many mistakes share one.
// Its values have the type func() error.
var controls sync.Map

// catch returns the name of a test that catches the edits.
func (s Tests) catch(edits []Edit) (string, error) {
	control, _ := controls.LoadOrStore(fmt.Sprintf("%q", s.args()), sync.OnceValue(s.control))
	if err := control.(func() error)(); err != nil {
		return "", err
	}
	out, err := Test(edits, s.args()...)
	if err == nil {
		return "", errNotCaught
	}
	if name := failedAssertion(out); name != "" {
		return name, nil
	}
	return "", fmt.Errorf("%w: %w\n%s", errNoAssertion, err, out)
}

// control runs the tests on the unedited code.
func (s Tests) control() error {
	out, err := Test(nil, s.args()...)
	switch {
	case err != nil:
		return fmt.Errorf("%w: %w\n%s", errControl, err, out)
	case strings.Contains(out, "--- PASS: "):
		return nil
	case strings.Contains(out, "--- SKIP: "):
		return fmt.Errorf("%w:\n%s", errSkipped, out)
	}
	return errNoTests
}

func (s Tests) args() []string {
	return append([]string{
		"-v", "-failfast", "-run=" + s.Run, "-skip=^TestMistakes$",
		"-timeout=" + s.Within, fmt.Sprintf("-short=%t", s.Short),
	}, s.Packages...)
}

// failedAssertion returns the name of the first test that failed an assertion according to the
// output of go test, or "" if there is none.
//
// A test that reaches the time limit reports no failure. A test that panics does, right before
// the panic. That counts if the panic is a check, such as a broken contract or a deadlock that
// testing/synctest has found, but not if it is a runtime error.
func failedAssertion(output string) string {
	failed := ""
	for line := range strings.Lines(output) {
		switch rest, fails := strings.CutPrefix(line, "--- FAIL: "); {
		case strings.HasPrefix(line, " "): // This line belongs to a subtest or a log.
		case strings.HasPrefix(line, "panic: runtime error"):
			failed = ""
		case failed != "":
			return failed
		case fails:
			failed, _, _ = strings.Cut(rest, " ")
		}
	}
	return failed
}
