package report

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/lab/report/document"
	"github.com/conchlock/conch/internal/trace"
)

// say puts texts together: strings, spans and texts.
func say(parts ...any) document.Text {
	var t document.Text
	for _, p := range parts {
		switch p := p.(type) {
		case document.Span:
			t = append(t, p)
		case document.Text:
			t = append(t, p...)
		default:
			t = append(t, document.Span{Text: fmt.Sprint(p)})
		}
	}
	return t
}

func bold(text string) document.Span { return document.Span{Text: text, Bold: true} }
func mono(text string) document.Span { return document.Span{Text: text, Mono: true} }

// to is a reference to a part of the report, with its page.
func to(id, text string) document.Span {
	return document.Span{Text: text, Link: "#" + id, Page: true}
}

// quote makes the name of a lock safe to read in running text.
func quote(name string) document.Span { return mono(strconv.Quote(name)) }

// id is how a part of this run is called in references.
func (r *run) id(part string) string { return fmt.Sprintf("%s_%d", part, r.number) }

// logID is how the log of a trace file is called in references. No peer's name
// has an underscore, so these of different files and their lines are different.
func (r *run) logID(file string) string { return r.id("log") + "_" + file }

// file is the name of a trace file without what all of them end in: a, or for
// what was put aside of it a/1.
func file(path string) string {
	name := filepath.Base(path)
	if at := strings.LastIndex(name, trace.Suffix); at >= 0 {
		return name[:at] + strings.Replace(name[at+len(trace.Suffix):], ".", "/", 1)
	}
	return name
}

// line is a reference to a line of a log, which is therefore in the appendix. A
// line that holds no event is only named.
func (r *run) line(pos history.Pos, page bool) document.Span {
	name := file(pos.File)
	switch {
	case pos.Line == 0:
		return mono(name)
	case !r.files[name].has(pos.Line):
		return mono(name + ":" + strconv.Itoa(pos.Line))
	}
	r.cited[history.Pos{File: name, Line: pos.Line}] = true
	return document.Span{
		Text: name + ":" + strconv.Itoa(pos.Line), Mono: true, Link: "#" + document.LineID(r.logID(name), pos.Line), Page: page,
	}
}

// at is the same for a place that is written FILE:LINE. What is no place of a
// trace is left as it is.
func (r *run) at(place string, page bool) document.Span {
	colon := strings.LastIndexByte(place, ':')
	line, err := strconv.Atoi(place[colon+1:])
	if colon < 0 || err != nil || line < 1 || !strings.Contains(filepath.Base(place[:colon]), trace.Suffix) {
		return mono(filepath.Base(place))
	}
	return r.line(history.Pos{File: place[:colon], Line: line}, page)
}

// places is a list of references.
func (r *run) places(list []string, page bool) document.Text {
	var t document.Text
	for i, place := range list {
		if i > 0 {
			t = append(t, document.Span{Text: ", "})
		}
		t = append(t, r.at(place, page))
	}
	return t
}
