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

// settleMark lowers a mark as far as that makes no difference.
func (t *table) settleMark(source *string) {
	for r := range correction.RoundOf(*source) {
		if lower := r.Mark(*source); !t.differ(lower, *source) {
			*source = lower
			return
		}
	}
}

// isCorrected reports whether the newest mark would change the translation of an expression.
func (t *table) isCorrected(source string) bool { return t.differ(source, correction.Mark(source)) }

// differ reports whether two expressions have different translations.
func (t *table) differ(a, b string) bool {
	return t.m.bindStored(a, t.Table, types.Type{}).sql != t.m.bindStored(b, t.Table, types.Type{}).sql
}
