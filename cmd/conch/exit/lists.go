package exit

import (
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"github.com/conchlock/conch/internal/text/words"
)

// listValue is the value of a flag that takes several entries in one argument.
type listValue struct {
	value
	pflag.SliceValue
}

// Set gives pflag the entries with commas between them or, if pflag would not split them, one by one.
func (l *listValue) Set(text string) error {
	entries := words.Split(text)
	if l.Type() == "stringSlice" || len(entries) == 0 {
		return l.value.Set(text)
	}
	for _, entry := range entries {
		if err := l.Value.Set(entry); err != nil {
			return err
		}
	}
	return nil
}

// addListReader lets a flag take a list in any form that [words.Split] reads.
func addListReader(f *pflag.Flag, entries pflag.SliceValue) {
	switch {
	case f.Name == "and", f.Name == "also": // Each value is one lock, or the addresses of one client.
		return
	case takesWords(f):
		f.Value = &listValue{value{Value: f.Value, read: readWordList}, entries}
	case f.Name == "locks":
		f.Value = &listValue{value{Value: f.Value, read: readLocks}, entries}
	default:
		f.Value = &listValue{value{Value: f.Value, read: readList}, entries}
	}
	if f.DefValue == "[]" {
		f.DefValue = "0" // The help omits this default.
	}
}

func readList(text string) (string, string, error) {
	return strings.Join(words.Split(text), ","), "", nil
}

func readWordList(text string) (string, string, error) { return readList(lowerWords(text)) }

// readLocks warns about a space, which is part of a lock's name but separates the entries of other lists.
func readLocks(text string) (translated, warning string, err error) {
	names := words.SplitPhrases(text)
	for _, name := range names {
		if len(words.Split(name)) > 1 {
			warning = fmt.Sprintf("takes %q as one name; put commas between several names, or double quotes around one that has a space", name)
		}
	}
	return strings.Join(names, ","), warning, nil
}
