package pgddl

import (
	"trivet/internal/pgsql/correction"
	"trivet/pgsql/types"
)

// A statement marks each check, generated column and index that it defines; see package correction.

func (x *index) markSources() {
	for _, source := range x.sources() {
		if *source != "" {
			*source = correction.Mark(*source)
		}
	}
}

// settleMarks removes the marks that are not to be stored.
func (t *table) settleMarks() {
	for _, source := range t.sources() {
		t.settleMark(source)
	}
}

// settleMark removes a mark that makes no difference.
func (t *table) settleMark(source *string) {
	if correction.IsMarked(*source) && !t.isCorrected(*source) {
		*source = correction.Unmark(*source)
	}
}

// isCorrected reports whether the mark changes the translation of an expression.
func (t *table) isCorrected(source string) bool {
	marked := t.m.bindStored(correction.Mark(source), t.Table, types.Type{})
	return marked.sql != t.m.bindStored(correction.Unmark(source), t.Table, types.Type{}).sql
}
