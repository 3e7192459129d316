package report

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/text/words"
)

// setup is what a run's folder says about how its peers were started.
type setup struct {
	commands   []string // the lines that start the peers that have recorded their flags
	peersFiles []string // the different texts of the peers' files
	hasList    bool     // a peer was given the others with --peer
}

// readSetup reads the setups of the last starts of a run's peers. If they have recorded none, it looks
// for the peers file that conch demo writes.
func (r *run) readSetup() error {
	for who, peer := range r.peers {
		s, err := history.ReadSetup(r.dir, peer)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return errors.Join(err, errors.New("remove that file to get a report without the peer's flags"))
		}
		if life := r.lives[who]; life == nil || life.incarnation != s.Incarnation {
			continue
		}

		r.setup.commands = append(r.setup.commands, command(s.Flags)...)
		r.setup.addPeersFile(s.PeersFile)
		if slices.ContainsFunc(s.Flags, func(flag string) bool { return strings.HasPrefix(flag, "--peer ") }) {
			r.setup.hasList = true
		}
	}
	if len(r.setup.commands) > 0 {
		return nil
	}

	// The name is only a guess, so a file that cannot be read must not prevent the report.
	if text, err := history.ReadText(filepath.Join(r.dir, "peers.txt")); err == nil {
		r.setup.addPeersFile(text)
	}
	return nil
}

// command writes the command that starts a peer, in lines that fit on the page.
func command(flags []string) (lines []string) {
	const columns = 88
	line := "conch peer"
	for _, flag := range flags {
		if len(line)+len(flag) > columns {
			lines, line = append(lines, line+` \`), "   "
		}
		line += " " + flag
	}
	return append(lines, line)
}

func (s *setup) addPeersFile(text string) {
	text = strings.TrimSpace(strings.ReplaceAll(text, "\r\n", "\n"))
	if text != "" && !slices.Contains(s.peersFiles, text) {
		s.peersFiles = append(s.peersFiles, text)
	}
}

// showSetup shows the flags and the peers file of a run.
func (r *run) showSetup(d *draft) {
	const filesMax = 3
	s := &r.setup

	d.heading(2, r.id("setup"), "How the peers were started")
	if len(s.commands) == 0 {
		d.paragraph("The run's folder does not record the peers' flags.")
	} else {
		d.paragraph("These are the flags by which each peer found the others and competed with them, at its last start:")
		d.add(firstLines(s.commands))
	}

	for i, text := range s.peersFiles[:min(len(s.peersFiles), filesMax)] {
		switch {
		case len(s.commands) == 0:
			d.paragraph("It has this ", mono("peers.txt"), ":")
		case i == 0:
			d.paragraph("The peers file:")
		default:
			d.paragraph("Another peer had a different file:")
		}
		d.add(firstLines(strings.Split(text, "\n")))
	}
}

// firstLines sets lines as code, and counts those that are too many.
func firstLines(lines []string) document.Code {
	const most = 60
	if more := len(lines) - most; more > 0 {
		lines = append(lines[:most:most], "("+words.Count(more, "more line")+")")
	}
	return document.Code{Lines: lines}
}

// discovery says how the peers of a run found each other. It is nil if the folder does not show that.
func (r *run) discovery() document.Text {
	setup := func(text string) document.Text { return say(to(r.id("setup"), text)) }
	switch {
	case len(r.joins) > 0:
		return r.someLines("Serf finds peers at ", r.joins)
	case len(r.contacts) == 0:
		return nil
	case r.setup.hasList:
		return setup("flags")
	case len(r.setup.peersFiles) > 0 && len(r.setup.commands) > 0:
		return setup("a file")
	case len(r.setup.peersFiles) > 0:
		return setup("a list of peers") // conch demo also writes the file if it uses flags.
	}
	return nil
}
