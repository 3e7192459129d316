package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/pflag"

	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/text/tomlfile"
	"github.com/conchlock/conch/internal/text/words"
)

// peersTable is the one key that is no flag's name: a table of the peers, for which
// the command line has --peer, again and again.
const peersTable = "peers"

// parse reads the text of a file, as read does.
func (c *File) parse(text []byte, flags *pflag.FlagSet) []error {
	c.given, c.wrong = make(map[string]bool), make(map[string]bool)
	_, values, err := tomlfile.Parse(c.Path, text)
	if err != nil {
		return []error{err}
	}

	var wrong []error
	for _, key := range slices.Sorted(maps.Keys(values)) {
		for _, err := range single(c.readKey(key, values, flags)) {
			wrong = append(wrong, &keyError{c.Path, key, fmt.Errorf(": %w", err)})
		}
	}
	return wrong
}

// readKey gives a flag the value of a key, unless the command line has set that flag.
func (c *File) readKey(key string, values map[string]any, flags *pflag.FlagSet) (err error) {
	name := key
	if key == peersTable {
		name = "peer"
		if _, both := values[name]; both {
			return errors.New("the key peer also lists the peers: remove one of the two")
		}
	}
	flag := flags.Lookup(name)
	if flag == nil || notInFile(name) {
		return unknownKey(key, flags)
	}

	if flag.Changed {
		if text, ok := values[key].(string); ok && flag.Value.Type() == "string" && text != flag.Value.String() {
			c.Overridden = append(c.Overridden, fmt.Sprintf("%s: %s has no effect: the command line has --%s %s", c.Path, key, name, flag.Value))
		}
		return nil
	}

	if key == peersTable {
		err = readPeers(values, flags)
	} else {
		err = setFlag(flag, values[key])
	}
	flag.Changed = true // A wrong value must not be reported as missing, too.
	c.given[name], c.wrong[name] = true, err != nil
	return err
}

// readPeers reads the table of peers. The error joins those of all peers.
func readPeers(values map[string]any, flags *pflag.FlagSet) error {
	table, ok := values[peersTable].(map[string]any)
	if !ok {
		return errors.New(`write a table, as in [peers] and then a = "10.0.0.1:7400"`)
	}
	if len(table) == 0 {
		return errors.New(`no peers; write one per line, as in a = "10.0.0.1:7400"`)
	}

	// A key that was written below [peers] would be one peer more. A peer may be called like a
	// key: then it is this one, or named among the voters.
	names := slices.Sorted(maps.Keys(table))
	voters, _ := values["voters"].([]any)
	for _, name := range names {
		if flags.Lookup(name) != nil && !notInFile(name) && values["name"] != name && !slices.Contains(voters, any(name)) {
			return fmt.Errorf("%s is a setting, not a peer: write it above [peers]", name)
		}
	}

	var list []string
	var wrong []error
	for _, peer := range names {
		addr, ok := table[peer].(string)
		if !ok {
			wrong = append(wrong, fmt.Errorf(`%s: write the address in quotes, as in "10.0.0.1:7400"; a name with dots needs quotes, too`, peer))
			continue
		}
		if _, err := discovery.Static(discovery.Peers{peer: addr}).Peers(); err != nil {
			wrong = append(wrong, err)
			continue
		}
		list = append(list, peer+"="+addr)
	}
	wrong = append(wrong, flags.Lookup("peer").Value.(pflag.SliceValue).Replace(list))
	return errors.Join(wrong...)
}

// setFlag gives a flag a value of the file.
func setFlag(flag *pflag.Flag, value any) error {
	if list, ok := flag.Value.(pflag.SliceValue); ok {
		var texts []string
		elements, ok := value.([]any)
		for _, element := range elements {
			text, isText := element.(string)
			texts, ok = append(texts, text), ok && isText
		}
		if !ok || list.Replace(texts) != nil {
			return fmt.Errorf("write %s", wanted(flag))
		}
		return nil
	}
	var right bool
	switch value := value.(type) {
	case string:
		if strings.ContainsFunc(value, unicode.IsControl) { // "C:\temp" has a tab
			return fmt.Errorf(`%q contains a control character; write a path with \ in single quotes, as in 'C:\conch'`, value)
		}
		right = flag.Value.Type() == "string" || flag.Value.Type() == "duration"
	case bool:
		right = flag.Value.Type() == "bool"
	case int64:
		right = strings.Contains(flag.Value.Type(), "int") || flag.Value.Type() == "duration"
	case float64:
		right = flag.Value.Type() == "duration"
	}
	if !right {
		return fmt.Errorf("write %s", wanted(flag))
	}
	if text := fmt.Sprint(value); flag.Value.Set(text) != nil {
		return fmt.Errorf("%q: write %s", text, wanted(flag))
	}
	return nil
}

// wanted says how the values of a flag are written in a file.
func wanted(flag *pflag.Flag) string {
	if _, ok := flag.Value.(pflag.SliceValue); ok {
		return `a list of strings, as in ["a", "b"]`
	}
	switch kind := flag.Value.Type(); kind {
	case "bool":
		return "true or false, without quotes"
	case "duration":
		return `a duration in quotes, such as "5s", or a number of seconds`
	case "string":
		return "a string in quotes"
	case "uint64":
		return "a whole number that is not negative, without quotes"
	default:
		return "a whole number, without quotes"
	}
}

// unknownKey says what may have been meant.
func unknownKey(key string, flags *pflag.FlagSet) error {
	if notInFile(key) && flags.Lookup(key) != nil {
		return errors.New("it can only be given on the command line")
	}
	names := []string{peersTable}
	flags.VisitAll(func(flag *pflag.Flag) {
		if !notInFile(flag.Name) && !flag.Hidden {
			names = append(names, flag.Name)
		}
	})
	nearest := words.Nearest(key, names)
	if nearest == "" {
		return errors.New("there is no such key; conch config print shows all")
	}
	return fmt.Errorf("there is no such key; did you mean %s?", nearest)
}
