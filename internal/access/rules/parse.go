package rules

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/text/tomlfile"
	"github.com/conchlock/conch/internal/text/words"
)

// The keys of a rule, and the table that has them.
const (
	table    = "rule"
	keyWho   = "who"
	keyLocks = "locks"
	keyMay   = "may"
)

var keys = []string{keyWho, keyLocks, keyMay}

// Parse reads the rules of a file. The error joins all that is wrong with them, and
// warnings say what is suspicious, each as NAME:LINE: reason. The line is the rule's first.
func Parse(name string, file []byte, lookup Lookup) (s *Set, warnings []string, err error) {
	return parseFor(Proofs{Socket: true, Certificates: true}, name, file, lookup)
}

// parseFor is Parse for a peer that takes only some proofs.
func parseFor(proofs Proofs, name string, file []byte, lookup Lookup) (s *Set, warnings []string, err error) {
	text, values, err := tomlfile.Parse(name, file)
	if err != nil {
		return nil, nil, err
	}

	for _, key := range slices.Sorted(maps.Keys(values)) {
		if key != table {
			return nil, nil, fmt.Errorf("%s: %s: write [[%s]] before each rule, and nothing outside the rules", name, key, table)
		}
	}
	tables, isList := values[table].([]any)
	lines := ruleLines(text)
	if len(values) > 0 && (!isList || len(tables) != len(lines)) {
		return nil, nil, fmt.Errorf("%s: %s: write [[%[2]s]], with two brackets, before each rule", name, table)
	}

	p := parser{name: name, lookup: lookup, proofs: proofs}
	for i, line := range lines {
		fields, _ := tables[i].(map[string]any)
		p.rules = append(p.rules, p.rule(line, fields))
	}
	if len(p.rules) == 0 && len(p.wrong) == 0 {
		p.warn(1, "there are no rules, so nobody may do anything; to allow something, write [[rule]] and then who, locks and may")
	}
	if len(p.wrong) > 0 {
		return nil, nil, errors.Join(p.wrong...)
	}
	s = &Set{p.rules}
	for _, line := range s.idle() {
		p.warn(line, "this rule changes nothing: the others already allow all of it")
	}
	return s, p.warnings, nil
}

// ruleLines returns the lines that begin with two brackets. The decoder does not tell where a table is.
func ruleLines(text []byte) (lines []int) {
	for i, line := range bytes.Split(text, []byte("\n")) {
		if bytes.HasPrefix(bytes.TrimSpace(line), []byte("[[")) {
			lines = append(lines, i+1)
		}
	}
	return lines
}

// parser collects the rules of a file, and what is wrong with them.
type parser struct {
	name     string
	lookup   Lookup
	proofs   Proofs
	rules    []rule
	wrong    []error
	warnings []string
}

func (p *parser) report(line int, format string, args ...any) {
	p.wrong = append(p.wrong, fmt.Errorf("%s:%d: %w", p.name, line, fmt.Errorf(format, args...)))
}

func (p *parser) warn(line int, format string, args ...any) {
	p.warnings = append(p.warnings, fmt.Sprintf("%s:%d: %s", p.name, line, fmt.Sprintf(format, args...)))
}

// rule reads the rule that begins in a line.
func (p *parser) rule(line int, fields map[string]any) rule {
	r := rule{line: line}
	var misspelled []string
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if slices.Contains(keys, key) {
			continue
		}
		if near := words.Nearest(key, keys); near != "" {
			p.report(line, "%s: there is no such key; did you mean %s?", key, near)
			misspelled = append(misspelled, near)
		} else {
			p.report(line, "%s: there is no such key; a rule has who, locks and may", key)
		}
	}

	for _, key := range keys {
		if value, ok := fields[key]; ok {
			p.values(&r, key, value)
		} else if !slices.Contains(misspelled, key) {
			p.report(line, "the rule has no key %s; each needs who, locks and may", key)
		}
	}

	if r.may&Voters != 0 && len(r.locks) > 0 && !rights.All().Within(r.locks) {
		p.report(line, `the voters belong to all locks, so a rule with "voters" needs locks = "*"`)
	}
	return r
}

// values reads what a key has: a text, or a list of them.
func (p *parser) values(r *rule, key string, value any) {
	list, isList := value.([]any)
	if !isList {
		list = []any{value}
	}
	if len(list) == 0 {
		p.report(r.line, "%s: the list is empty, so the rule would allow nothing", key)
	}

	for _, element := range list {
		if err := p.value(r, key, element); err != nil {
			p.report(r.line, "%s: %w", key, err)
		}
	}
}

// value reads one text.
func (p *parser) value(r *rule, key string, value any) error {
	text, ok := value.(string)
	if !ok {
		return errors.New(`write a string in quotes, or a list of them, as in ["a", "b"]`)
	}

	switch key {
	case keyLocks:
		lock, err := rights.ParsePattern(text)
		r.locks = append(r.locks, lock)
		return err
	case keyMay:
		do, err := rights.ParseAction(text)
		r.may |= do
		return err
	}
	return p.who(r, text)
}

// who reads one name. A name that matches nobody allows nothing, so it is only worth a warning.
func (p *parser) who(r *rule, typed string) error {
	r.typed = append(r.typed, typed)
	who, err := principal(typed, p.lookup)
	switch {
	case errors.Is(err, errUnknown):
		p.warn(r.line, "%s: this machine has no such user or group, so the rule does not apply to %s", keyWho, typed)
	case errors.Is(err, errNobody):
		p.warn(r.line, "%s: %v", keyWho, err)
	case err != nil:
		return err
	default:
		if why := p.proofs.unprovable(who); why != "" {
			p.warn(r.line, "%s: %q %v: %s", keyWho, typed, errNobody, why)
		}
		r.who = append(r.who, who)
	}
	return nil
}
