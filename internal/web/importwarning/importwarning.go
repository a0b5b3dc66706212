// Package importwarning words what an import would do to sums, for both the console and the command line.
package importwarning

import (
	"fmt"
	"slices"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/storage/importtrial"
	"trivet/web"
)

// Columns returns the columns whose sums and sorting would be wrong. It leaves out those with an open question, those
// whose table refuses text, and those with a note that says the same. trial may be nil.
func Columns(l *sheet.Layout, trial *importtrial.Report) []sheet.AsText {
	return slices.DeleteFunc(slices.Clone(l.AsText), func(t sheet.AsText) bool {
		isOpen := slices.ContainsFunc(l.Columns, func(c sheet.Column) bool { return c.Name == t.Column && c.Choices[0] != "" })
		isNoted := slices.ContainsFunc(l.Notes, func(n sheet.Note) bool { return n.Column == t.Column && n.Kind == "text-column" })
		isRefused := trial != nil && slices.ContainsFunc(trial.First, func(row importtrial.Refusal) bool { return strings.EqualFold(row.Column, t.Column) })
		return isOpen || isNoted && t.Odd == 0 || isRefused
	})
}

// Consequence says that sums and sorting will be wrong.
func Consequence(t sheet.AsText) web.Phrase { return web.NewPhrase("sql.as-text", t.Count) }

// Cure names the lines that keep a column from having a type.
func Cure(t sheet.AsText) web.Phrase {
	var cells []string
	for _, c := range t.First {
		cells = append(cells, fmt.Sprintf("%d (%q)", c.Line, c.Text))
	}

	switch lines := strings.Join(cells, ", "); t.Odd {
	case 0:
		return web.NewPhrase("sql.choose-reading")
	case 1:
		return web.NewPhrase("sql.correct-line", lines)
	case len(cells):
		return web.NewPhrase("sql.correct-lines", lines)
	default:
		return web.NewPhrase("sql.correct-more", lines, t.Odd-len(cells))
	}
}
