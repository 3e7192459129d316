package rules

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/internal/text/tomlfile"
)

const (
	// lookTime is how often the file is read. It has to be the same twice in a row, since
	// an editor may be about to write the rest of it.
	lookTime = time.Second
	// namesTime is how often the users and groups that it names are looked up again.
	namesTime = time.Minute
)

// File is a file of rules whose changes come into force while a peer runs. A nil File has
// no rules.
type File struct {
	path    string
	lookup  Lookup
	proofs  Proofs
	inForce atomic.Pointer[Set]
	end     chan struct{}
	work    sync.WaitGroup

	// What follow has seen.
	applied []byte    // the text of the rules in force
	latest  []byte    // as it was read last
	named   time.Time // when names were looked up last
	said    string    // the last problem that people were told of
}

// Open reads the rules of a file. Without a path there are none. Warnings say what is
// suspicious about them, at a peer that takes these proofs.
func Open(path string, lookup Lookup, proofs Proofs) (f *File, warnings []string, err error) {
	if path == "" {
		return nil, nil, nil
	}
	text, err := tomlfile.Read(path)
	if err != nil {
		return nil, nil, err
	}
	set, warnings, err := parseFor(proofs, path, text, lookup)
	if err != nil {
		return nil, nil, err
	}
	f = &File{path: path, lookup: lookup, proofs: proofs, end: make(chan struct{}), applied: text, latest: text, named: time.Now()}
	f.inForce.Store(set)
	return f, warnings, nil
}

// Rules returns the rules in force now.
func (f *File) Rules() *Set {
	if f == nil {
		return nil
	}
	return f.inForce.Load()
}

// Follow has changes come into force until Close. People are told of that, and of what is
// wrong with a changed file: then the old rules stay. Tell must not block.
func (f *File) Follow(tell func(text string)) {
	if f == nil {
		return
	}
	f.work.Go(func() {
		ticker := time.NewTicker(lookTime)
		defer ticker.Stop()
		for {
			select {
			case <-f.end:
				return
			case <-ticker.C:
				f.look(tell)
			}
		}
	})
}

// Close ends Follow.
func (f *File) Close() {
	if f != nil {
		close(f.end)
		f.work.Wait()
	}
}

// look reads the file again.
func (f *File) look(tell func(text string)) {
	text, err := tomlfile.Read(f.path)
	if err != nil {
		f.latest = nil
		f.complain(tell, err)
		return
	}
	settled := bytes.Equal(text, f.latest)
	f.latest = text
	changed := !bytes.Equal(text, f.applied)
	if !settled || !changed && f.said == "" && time.Since(f.named) < namesTime {
		return
	}
	f.named = time.Now()
	set, warnings, err := parseFor(f.proofs, f.path, text, f.lookup)
	if err != nil {
		f.complain(tell, err)
		return
	}
	f.inForce.Store(set)
	f.applied = text
	if changed || f.said != "" {
		tell(fmt.Sprintf("the rules of %s are in force", f.path))
		for _, warning := range warnings {
			tell(warning)
		}
	}
	f.said = ""
}

// complain says once why the old rules stay in force.
func (f *File) complain(tell func(text string), err error) {
	if text := err.Error(); text != f.said {
		f.said = text
		tell(fmt.Sprintf("the rules have not changed, because of an error; the old ones stay in force: %s", text))
	}
}
