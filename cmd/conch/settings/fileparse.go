package settings

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"github.com/pelletier/go-toml/v2/unstable"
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
	c.lines, c.wrong = make(map[string]int), make(map[string]bool)
	text, values, err := tomlfile.Parse(c.Path, text)
	if err != nil {
		return []error{err}
	}
	at := placesIn(text)
	keys := slices.SortedFunc(maps.Keys(values), func(a, b string) int { return at.keys[a] - at.keys[b] })
	var wrong []error
	for _, key := range keys {
		report := func(line int, err error) {
			wrong = append(wrong, &lineError{c.Path, line, key, fmt.Errorf(": %w", err)})
		}
		name := key
		if key == peersTable {
			name = "peer"
			if _, both := values[name]; both {
				report(at.keys[key], fmt.Errorf("peer in line %d also lists the peers: remove one of the two", at.keys[name]))
				continue
			}
		}
		flag := flags.Lookup(name)
		if flag == nil || notInFile(name) {
			report(at.keys[key], unknownKey(key, flags))
			continue
		}
		if flag.Changed {
			if text, ok := values[key].(string); ok && flag.Value.Type() == "string" && text != flag.Value.String() {
				c.Overridden = append(c.Overridden, fmt.Sprintf("%s:%d: %s has no effect: the command line has --%s %s", c.Path, at.keys[key], key, name, flag.Value))
			}
			continue // the command line wins
		}
		c.lines[name] = at.keys[key]
		flag.Changed = true // even if it is wrong: then it is not missing, too
		before := len(wrong)
		if key == peersTable {
			c.readPeers(values, flags, at, report)
		} else if err := setFlag(flag, values[key]); err != nil {
			report(at.keys[key], err)
		}
		c.wrong[name] = len(wrong) > before
	}
	return wrong
}

// readPeers reads the table of peers.
func (c *File) readPeers(values map[string]any, flags *pflag.FlagSet, at places, report func(line int, err error)) {
	table, ok := values[peersTable].(map[string]any)
	if !ok {
		report(at.keys[peersTable], errors.New(`write a table, as in [peers] and then a = "10.0.0.1:7400"`))
		return
	}
	if len(table) == 0 {
		report(at.keys[peersTable], errors.New(`no peers; write one per line, as in a = "10.0.0.1:7400"`))
		return
	}
	// A key that was written below [peers] would be one peer more. A peer may be called like a
	// key: then it is this one, or named among the voters.
	names := slices.Sorted(maps.Keys(table))
	voters, _ := values["voters"].([]any)
	for _, name := range names {
		if flags.Lookup(name) != nil && !notInFile(name) && values["name"] != name && !slices.Contains(voters, any(name)) {
			report(at.peers[name], fmt.Errorf("%s is a setting, not a peer: write it above [peers]", name))
			return
		}
	}
	var list []string
	for _, peer := range names {
		line := at.peers[peer]
		addr, ok := table[peer].(string)
		if !ok {
			report(line, fmt.Errorf(`%s: write the address in quotes, as in "10.0.0.1:7400"; a name with dots needs quotes, too`, peer))
			continue
		}
		if _, err := discovery.Static(discovery.Peers{peer: addr}).Peers(); err != nil {
			report(line, err)
			continue
		}
		c.lines[peersTable+"."+peer] = line
		list = append(list, peer+"="+addr)
	}
	if err := flags.Lookup("peer").Value.(pflag.SliceValue).Replace(list); err != nil {
		report(at.keys[peersTable], err)
	}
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

// places are the lines in which a text has its keys, and the names in its table of
// peers.
type places struct{ keys, peers map[string]int }

// placesIn finds them in a text that can be read. The library's decoder does not tell.
func placesIn(text []byte) places {
	at := places{make(map[string]int), make(map[string]int)}
	line, counted := 1, 0
	note := func(lines map[string]int, name string, key *unstable.Node) {
		if lines[name] == 0 {
			offset := int(key.Raw.Offset) // keys come in order: no line is counted twice
			line, counted = line+bytes.Count(text[counted:offset], []byte("\n")), offset
			lines[name] = line
		}
	}
	// walk notes a key below a path, and returns what its path begins with.
	walk := func(path []string, key unstable.Iterator) []string {
		for key.Next() && len(path) < 2 {
			name := string(key.Node().Data)
			switch {
			case len(path) == 0:
				note(at.keys, name, key.Node())
			case path[0] == peersTable:
				note(at.peers, name, key.Node())
			}
			path = append(slices.Clone(path), name)
		}
		return path
	}
	var parser unstable.Parser
	parser.Reset(text)
	var table []string
	for parser.NextExpression() {
		expression := parser.Expression()
		if expression.Kind != unstable.KeyValue {
			table = walk(nil, expression.Key())
			continue
		}
		path := walk(table, expression.Key())
		if value := expression.Value(); value.Kind == unstable.InlineTable {
			for pairs := value.Children(); pairs.Next(); {
				walk(path, pairs.Node().Key())
			}
		}
	}
	return at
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
