// Package correction marks the sources that get the corrected translation.
//
// Stored rows depend on the results of checks, indexes and generated columns, and each change of a table
// translates their sources again. So a source keeps the translation of release 0.4.0 unless it has a mark, and
// gets only the corrections of its mark's [Round]. A new source is stored with the lowest mark that gives it the
// newest translation.
package correction

import "strings"

// A Round is a set of corrections, and includes the earlier ones. Once released, it gets no more.
type Round int

// The rounds, of which Second is newer than release 0.7.0.
const (
	None Round = iota
	First
	Second
)

// openings has the comment that each round adds to the mark, without its last character. That much is also found
// in stored SQL, where the end of a comment is escaped.
var openings = [...]string{"/*trivet:corrected*", "/*trivet:again*"}

// Mark returns a source with the mark of the round.
func (r Round) Mark(source string) string {
	mark := ""
	for _, opening := range openings[:r] {
		mark += opening + "/"
	}
	return mark + Unmark(source)
}

// Mark returns a source with the newest mark.
func Mark(source string) string { return Round(len(openings)).Mark(source) }

// Unmark returns a source as its user has written it.
func Unmark(source string) string {
	for _, opening := range openings {
		source = strings.TrimPrefix(source, opening+"/")
	}
	return source
}

// RoundOf returns the newest round of the sources that a text contains.
func RoundOf(text string) (r Round) {
	for int(r) < len(openings) && strings.Contains(text, openings[r]) {
		r++
	}
	return r
}

// IsMarked reports whether a text contains a marked source.
func IsMarked(text string) bool { return RoundOf(text) != None }
