package exit

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/jobs/period"
	"github.com/conchlock/conch/internal/rpc/local"
)

// value is the value of a flag with a reader in front of it. All commands get the same readers, so
// a value means the same in every flag, environment variable and configuration key.
type value struct {
	pflag.Value
	read    reader
	warning string // about the text that was set last
}

// A reader translates what a user has written into what pflag parses. It returns a warning if the
// user may have meant something else. The warning continues after the name of the flag.
type reader func(text string) (translated, warning string, err error)

func (v *value) Set(text string) (err error) {
	if text, v.warning, err = v.read(text); err != nil {
		return err
	}
	return v.Value.Set(text)
}

// AddReaders gives their readers to flags that [Run] has not seen, because no command had them.
func AddReaders(flags *pflag.FlagSet) { flags.VisitAll(addReader) }

// addReader gives a flag the reader for its type.
func addReader(f *pflag.Flag) {
	switch v := f.Value.(type) {
	case *value, *listValue:
		return
	case pflag.SliceValue:
		addListReader(f, v)
		return
	}
	var read reader
	switch f.Value.Type() {
	case "duration":
		read = readDuration
		if f.DefValue == "0s" {
			f.DefValue = "0" // The help omits this default.
		}
	case "int", "int64", "uint", "uint64":
		read = readNumber
	case "string":
		read = textReader(f)
	default:
		return
	}
	f.Value = &value{Value: f.Value, read: read}
}

// textReader returns the reader for a flag that takes a string.
func textReader(f *pflag.Flag) reader {
	switch {
	case IsPath(f):
		return readPath
	case takesWords(f):
		return func(text string) (string, string, error) { return readText(lowerWords(text)) }
	}
	return readText
}

// takesWords reports whether a flag chooses among fixed words. Some of these flags also take a duration.
func takesWords(f *pflag.Flag) bool {
	const names = "algorithm algorithms discovery every faults load log-format log-level network replace-after rights"
	return slices.Contains(strings.Fields(names), f.Name)
}

// lowerWords puts fixed words into lower case. It leaves a duration alone, because 1M may be meant as
// a month, and must not become a minute.
func lowerWords(text string) string {
	if strings.ContainsAny(text, "0123456789") {
		return text
	}
	return strings.ToLower(text)
}

const pathAnnotation = "path"

// MarkPath notes that a flag takes a file or a directory.
func MarkPath(flags *pflag.FlagSet, name string) {
	_ = flags.SetAnnotation(name, pathAnnotation, nil) // A command need not have the flag.
}

// IsPath reports whether a flag takes a file or a directory.
func IsPath(f *pflag.Flag) bool {
	_, marked := f.Annotations[pathAnnotation]
	return marked || strings.HasSuffix(f.Name, "dir") || strings.HasSuffix(f.Name, "file") ||
		slices.Contains([]string{"ca", "chart", "html", "key", "output", "site"}, f.Name)
}

func readDuration(text string) (string, string, error) {
	d, err := period.ParseDuration(text)
	return d.String(), "", err
}

// readNumber warns about a leading zero. The number stays octal, because machines that share a lock
// must agree on numbers such as --slots, whichever release they run.
func readNumber(text string) (string, string, error) {
	octal, err := strconv.ParseInt(text, 0, 64)
	if decimal, notDecimal := strconv.ParseInt(text, 10, 64); err == nil && notDecimal == nil && octal != decimal {
		return text, fmt.Sprintf("%s means %d, because a leading zero makes a number octal; write %d or %d", text, octal, decimal, octal), nil
	}
	return text, "", nil
}

const emptyWarning = "is empty, so the setting is off or has its default; give a value, or leave it out"

func readText(text string) (string, string, error) {
	if text == "" {
		return text, emptyWarning, nil
	}
	return text, "", nil
}

// unexpanded matches a path with something that only a shell would replace.
var unexpanded = regexp.MustCompile(`^~|(^|/)\$[{A-Za-z_]`)

// readPath replaces a leading ~ by the home directory. It keeps the path if it exists as written,
// because a peer must not lose the state that it has stored there.
func readPath(text string) (string, string, error) {
	if rest, ok := strings.CutPrefix(text, "~"); ok && (rest == "" || os.IsPathSeparator(rest[0])) {
		if _, err := os.Lstat(text); err == nil {
			return text, fmt.Sprintf("%s is taken literally, because the working directory has a folder named ~ that contains it; write the full path", text), nil
		}
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, rest), "", nil
		}
	}
	if unexpanded.MatchString(text) {
		return text, fmt.Sprintf("%s is taken literally, because no shell has expanded it; write the full path", text), nil
	}
	return readText(text)
}

// Doubt returns a warning if the value that a flag was given may not be what the user meant, and
// otherwise "". The warning continues after the name of the flag.
func Doubt(f *pflag.Flag) string {
	switch v := f.Value.(type) {
	case *value:
		return v.warning
	case *listValue:
		return v.warning
	}
	return ""
}

// Variable returns the environment variable that stands in for a flag, or "" if there is none. It is
// named after the flag, and the flag's help mentions it.
func Variable(f *pflag.Flag) string {
	name := "CONCH_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
	if !strings.Contains(f.Usage, "$"+name) {
		return ""
	}
	return name
}

// peerFlags lists the flags that say which peer a client uses.
func peerFlags() []string { return []string{"addr", "credential-file"} }

// namesPeer reports whether a flag or a variable says which peer to use.
func namesPeer(flags *pflag.FlagSet) bool {
	return local.NamedInEnvironment() || slices.ContainsFunc(peerFlags(), func(name string) bool {
		f := flags.Lookup(name)
		return f != nil && f.Value.String() != ""
	})
}

// warnValues warns about doubtful values on the command line and in the environment. Most come from
// a shell variable that is not set.
func warnValues(cmd *cobra.Command) {
	flags := cmd.Flags()
	usesDefaultPeer := flags.Lookup("addr") != nil && !namesPeer(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		text, inEnv := os.LookupEnv(Variable(f))
		list, isList := f.Value.(pflag.SliceValue)
		switch {
		case usesDefaultPeer && slices.Contains(peerFlags(), f.Name): // An empty value is an error here, or has no effect.
		case !f.Changed:
			if inEnv && text == "" {
				Warn(cmd, "$%s %s", Variable(f), emptyWarning)
			}
			// This flag has a second variable. A job that is given the file gets that one empty.
			if value, set := os.LookupEnv(credential.Env); Variable(f) == credential.FileEnv && text == "" && set && value == "" {
				Warn(cmd, "$%s %s", credential.Env, emptyWarning)
			}
		case Doubt(f) != "":
			Warn(cmd, "--%s %s", f.Name, Doubt(f))
		case isList && (len(list.GetSlice()) == 0 || slices.Contains(list.GetSlice(), "")):
			Warn(cmd, "--%s has an empty value; give a value, or leave it out", f.Name)
		}
	})
}
