package report

import "github.com/conchlock/conch/internal/lab/report/document"

// draft is a report that is being written. Its methods take parts as say does.
type draft struct{ document.Document }

func (d *draft) add(blocks ...document.Block) { d.Blocks = append(d.Blocks, blocks...) }

func (d *draft) heading(level int, id string, parts ...any) {
	d.add(document.Heading{Level: level, ID: id, Text: say(parts...)})
}

func (d *draft) paragraph(parts ...any) { d.add(document.Paragraph{Text: say(parts...)}) }

func (d *draft) key(parts ...any) { d.add(document.Paragraph{Kind: document.Key, Text: say(parts...)}) }

func (d *draft) remark(parts ...any) {
	d.add(document.Paragraph{Kind: document.Remark, Text: say(parts...)})
}

// item is an item of a list.
func item(parts ...any) []document.Block {
	return []document.Block{document.Paragraph{Text: say(parts...)}}
}

// cells is a row of a table, with a cell for each part.
func cells(parts ...any) []document.Text {
	row := make([]document.Text, len(parts))
	for i, p := range parts {
		row[i] = say(p)
	}
	return row
}
