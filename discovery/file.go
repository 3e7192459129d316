package discovery

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"

	"github.com/conchlock/conch/internal/text/plain"
)

// maxFile is the size in bytes beyond which a peers file is surely something
// else.
const maxFile = 1 << 20

// File returns a source that reads a peers file. Each line has the form NAME HOST:PORT,
// separated by spaces or tabs, and # starts a comment. The file is read again on every
// call.
func File(path string) Source { return file(path) }

type file string

func (f file) Peers() (Peers, error) {
	info, err := os.Stat(string(f))
	if err != nil {
		return nil, fmt.Errorf("peers file: %w", err)
	}
	if info.IsDir() {
		return nil, fmt.Errorf("peers file %s is a directory", f)
	}
	text, err := plain.ReadFile(string(f), maxFile)
	if err != nil {
		return nil, fmt.Errorf("peers file: %w", err)
	}
	return Parse(string(f), text)
}

// Parse parses the text of a peers file. Errors have the form FILE:LINE: reason.
func Parse(name string, text []byte) (Peers, error) {
	peers := make(Peers)
	used := make(map[string]string)
	lines := make(map[string]int)
	text = plain.Text(text)
	n := 0
	for line := range bytes.Lines(text) {
		n++
		peer, addr, err := parseLine(line)
		if err == nil && peer == "" {
			continue
		}
		if first, twice := lines[peer]; err == nil && twice {
			err = fmt.Errorf("peer %s is named twice, first in line %d", peer, first)
		}
		if err == nil {
			err = check(peer, addr, used)
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %w", name, n, cmp.Or(otherForm(string(line), n), err))
		}
		peers[peer], lines[peer] = addr, n
	}
	if len(peers) == 0 {
		return nil, fmt.Errorf("%s:%d: no peers; write one peer per line, NAME HOST:PORT", name, max(n, 1))
	}
	return peers, nil
}

// parseLine returns the name and address on a line, both empty if it has none.
func parseLine(line []byte) (name, addr string, err error) {
	if _, err := plain.Check(line); err != nil {
		return "", "", err
	}
	if err := plain.CheckLine(string(line)); err != nil {
		return "", "", err
	}

	text, _, _ := strings.Cut(string(line), "#")
	switch fields := strings.Fields(text); len(fields) {
	case 0:
		return "", "", nil
	case 2:
		return fields[0], fields[1], misread(fields[0], fields[1])
	default:
		return "", "", cmp.Or(misread(fields[0], ""), fmt.Errorf("%q: write NAME HOST:PORT", strings.TrimSpace(text)))
	}
}

// otherForm returns an error with the corrected line, if line number n names a peer in another common
// form, such as HOST:PORT, HOST,PORT or NAME HOST PORT. Otherwise it returns nil.
func otherForm(line string, n int) error {
	text, _, _ := strings.Cut(line, "#")
	text = strings.TrimSpace(text)
	words := strings.Fields(strings.NewReplacer(",", " ", "=", " ").Replace(text))

	if len(words) == 2 && !strings.ContainsAny(text, ",=") {
		beginsWithHost := words[0] == "localhost" || strings.ContainsAny(words[0], ".:")
		if !beginsWithHost || strings.Contains(words[1], ":") {
			return nil // It has the right form, and another fault.
		}
	}

	// A host and a port become one word, and a missing name is made up.
	if last := len(words) - 1; last > 0 && !strings.Contains(words[last], ":") {
		words = append(words[:last-1], net.JoinHostPort(strings.Trim(words[last-1], "[]"), words[last]))
	}
	if len(words) == 1 {
		words = []string{fmt.Sprint("peer", n), words[0]}
	}
	if len(words) != 2 {
		return nil
	}

	name, addr := strings.ToLower(words[0]), words[1]
	if check(name, addr, map[string]string{}) != nil {
		return nil
	}
	return fmt.Errorf("%q: write NAME HOST:PORT, as in \"%s %s\"", text, name, addr)
}

// misread says what is wrong with a line that is written as in another kind of file, nil
// if that is not seen.
func misread(name, addr string) error {
	_, notIP := netip.ParseAddr(name)
	_, _, notAddr := net.SplitHostPort(name)
	switch {
	case strings.HasPrefix(name, ";") || strings.HasPrefix(name, "//"):
		return errors.New("a comment begins with #")
	case strings.HasPrefix(name, "```"):
		return errors.New("this line belongs to the page that the file was copied from: remove it")
	case strings.HasPrefix(name, `"`) || strings.HasPrefix(name, "'"):
		return errors.New("write the name and the address without quotes")
	case strings.HasSuffix(name, ":"):
		return fmt.Errorf("there is no colon after the name: write %s HOST:PORT", strings.TrimSuffix(name, ":"))
	case addr != "" && (notIP == nil || notAddr == nil):
		return fmt.Errorf("%s %s: the name comes first, then HOST:PORT", name, addr)
	}
	return nil
}
