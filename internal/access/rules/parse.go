package rules

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/pelletier/go-toml/v2/unstable"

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
// warnings say what is suspicious, each as NAME:LINE: reason.
func Parse(name string, file []byte, lookup Lookup) (s *Set, warnings []string, err error) {
	return parseFor(Proofs{Socket: true, Certificates: true}, name, file, lookup)
}

// parseFor is Parse for a peer that takes only some proofs.
func parseFor(proofs Proofs, name string, file []byte, lookup Lookup) (s *Set, warnings []string, err error) {
	text, _, err := tomlfile.Parse(name, file)
	if err != nil {
		return nil, nil, err
	}
	p := parser{name: name, text: text, lookup: lookup, proofs: proofs}
	p.tree.Reset(text)
	for p.tree.NextExpression() {
		p.expression(p.tree.Expression())
	}
	p.finish()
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

// parser reads a text that is known to be TOML. The library's decoder does not tell in
// which line a value is.
type parser struct {
	name     string
	text     []byte
	lookup   Lookup
	proofs   Proofs
	tree     unstable.Parser
	rules    []rule
	open     *rule // whose keys come now
	seen     []string
	wrong    []error
	warnings []string
}

func (p *parser) report(line int, format string, args ...any) {
	p.wrong = append(p.wrong, fmt.Errorf("%s:%d: %w", p.name, line, fmt.Errorf(format, args...)))
}

func (p *parser) warn(line int, format string, args ...any) {
	p.warnings = append(p.warnings, fmt.Sprintf("%s:%d: %s", p.name, line, fmt.Sprintf(format, args...)))
}

// line returns the line of a part of the text.
func (p *parser) line(at unstable.Range) int {
	return 1 + bytes.Count(p.text[:at.Offset], []byte("\n"))
}

// expression reads the head of a rule, or one of its keys.
func (p *parser) expression(e *unstable.Node) {
	key := e.Key()
	key.Next()
	name, line := string(key.Node().Data), p.line(key.Node().Raw)
	plain := key.IsLast()
	switch {
	case e.Kind == unstable.ArrayTable && name == table && plain:
		p.finish()
		p.open = &rule{line: line}
	case e.Kind != unstable.KeyValue || name == table:
		p.finish()
		p.report(line, "%s: write [[%s]], with two brackets, before each rule", name, table)
	case p.open == nil && len(p.rules) == 0 && len(p.wrong) == 0:
		p.report(line, "%s: write [[%s]] before each rule", name, table)
	case p.open == nil: // that has been said
	case !plain || !slices.Contains(keys, name):
		if near := words.Nearest(name, keys); near != "" {
			p.report(line, "%s: there is no such key; did you mean %s?", name, near)
			p.seen = append(p.seen, near)
			return
		}
		p.report(line, "%s: there is no such key; a rule has who, locks and may", name)
	default:
		p.seen = append(p.seen, name)
		p.values(name, line, e.Value())
	}
}

// values reads what a key has: a text, or a list of them.
func (p *parser) values(key string, line int, value *unstable.Node) {
	if value.Kind != unstable.Array {
		p.value(key, line, value)
		return
	}
	if value.Child() == nil {
		p.report(line, "%s: the list is empty, so the rule would allow nothing", key)
	}
	for list := value.Children(); list.Next(); {
		p.value(key, max(line, p.line(list.Node().Raw)), list.Node())
	}
}

// value reads one text.
func (p *parser) value(key string, line int, value *unstable.Node) {
	if value.Kind != unstable.String {
		p.report(line, `%s: write a string in quotes, or a list of them, as in ["a", "b"]`, key)
		return
	}
	var err error
	switch text := string(value.Data); key {
	case keyWho:
		err = p.who(line, text)
	case keyLocks:
		var lock rights.Pattern
		lock, err = rights.ParsePattern(text)
		p.open.locks = append(p.open.locks, lock)
	case keyMay:
		var do Action
		do, err = rights.ParseAction(text)
		p.open.may |= do
	}
	if err != nil {
		p.report(line, "%s: %w", key, err)
	}
}

// who reads one name. A name that matches nobody allows nothing, so it is only worth a warning.
func (p *parser) who(line int, typed string) error {
	p.open.typed = append(p.open.typed, typed)
	who, err := principal(typed, p.lookup)
	switch {
	case errors.Is(err, errUnknown):
		p.warn(line, "%s: this machine has no such user or group, so the rule does not apply to %s", keyWho, typed)
	case errors.Is(err, errNobody):
		p.warn(line, "%s: %v", keyWho, err)
	case err != nil:
		return err
	default:
		if why := p.proofs.unprovable(who); why != "" {
			p.warn(line, "%s: %q %v: %s", keyWho, typed, errNobody, why)
		}
		p.open.who = append(p.open.who, who)
	}
	return nil
}

// finish ends a rule.
func (p *parser) finish() {
	if p.open == nil {
		return
	}
	for _, key := range keys {
		if !slices.Contains(p.seen, key) {
			p.report(p.open.line, "the rule has no key %s; each needs who, locks and may", key)
		}
	}
	if r := p.open; r.may&Voters != 0 && len(r.locks) > 0 && !rights.All().Within(r.locks) {
		p.report(r.line, `the voters belong to all locks, so a rule with "voters" needs locks = "*"`)
	}
	p.rules = append(p.rules, *p.open)
	p.open, p.seen = nil, nil
}
