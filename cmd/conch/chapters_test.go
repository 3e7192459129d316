package main

import (
	"errors"
	"flag"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

var rewrite = flag.Bool("rewrite", false, "write the figures of the chapters anew")

const chapters = "../../docs/algorithms"

// figures is a table in a chapter, and the command that prints it.
var figures = regexp.MustCompile(`(?s)<!-- figures: conch ([^\n]*?) -->\n(.*?)<!-- end of figures -->\n`)

// firstChapter is the one that leads through all algorithms.
const firstChapter = "README"

// Simulated figures in chapters are what their commands print. Every algorithm
// has a chapter, with figures of its own messages. The first chapter has those of
// all, and it alone has the figures for the death of a peer.
func TestChapters(t *testing.T) {
	if !*rewrite {
		longtest.Skip(t)
	}
	longtest.SkipUnderRace(t)
	t.Parallel()
	for _, name := range append(roster.Names(), firstChapter) {
		path, text := readChapter(t, name)
		blocks := figures.FindAllStringSubmatch(text, -1)
		if n := strings.Count(text, "<!-- figures:"); n != len(blocks) {
			t.Errorf("%s: of %d tables, %d have a command and an end", path, n, len(blocks))
		}
		loads, deaths := 0, 0
		got := figures.ReplaceAllStringFunc(text, func(block string) string {
			command := figures.FindStringSubmatch(block)[1]
			args := strings.Fields(command)
			if err := aboutChapter(name, args); err != nil {
				t.Errorf("%s: the command of a table is %q: %v", path, command, err)
				return block
			}
			if slices.Contains(args, "--deaths") {
				deaths++
			} else {
				loads++
			}
			code, out, stderr := runConch(t, args...)
			if code != exit.OK {
				t.Fatalf("%s: %s: exit %d, %s", path, command, code, stderr)
			}
			return "<!-- figures: conch " + command + " -->\n" + out + "<!-- end of figures -->\n"
		})
		wantDeaths := 0
		if name == firstChapter {
			wantDeaths = 1
		}
		if loads == 0 || deaths != wantDeaths {
			t.Errorf("%s: %d tables of messages and %d of deaths, want at least 1 and exactly %d", path, loads, deaths, wantDeaths)
		}
		keep(t, path, got)
	}
}

// aboutChapter says what is wrong with the command of a table: a chapter is about
// the algorithm that comes first, the first chapter about all of them.
func aboutChapter(chapter string, args []string) error {
	i := slices.Index(args, "--algorithms")
	if args[0] != "compare" || args[len(args)-1] != "--markdown" || i < 0 {
		return errors.New("it is no compare --algorithms ... --markdown")
	}
	names := strings.Split(args[i+1], ",")
	if chapter != firstChapter && names[0] != chapter {
		return errors.New("its first algorithm is another one")
	}
	if chapter == firstChapter {
		all := roster.Names()
		slices.Sort(all)
		if slices.Sort(names); !slices.Equal(names, all) {
			return errors.New("it has not all algorithms")
		}
	}
	return nil
}
