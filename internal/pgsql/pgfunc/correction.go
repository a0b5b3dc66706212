package pgfunc

import (
	"strings"

	"trivet/pgsql/types"
)

// Indexes store the results of functions, so even a wrong result must stay. A call asks for the right one
// by a mark before one of its arguments. Earlier releases ignore the marks, and so can still run the call.
const (
	// ExactWords gives a pattern PostgreSQL's word boundaries in place of those of package regexp. It is
	// an empty group.
	ExactWords = "(?:(?:))"
	// scalarAsArray makes a scalar of jsonb its own only element. It is white space.
	scalarAsArray = " \t \t"
)

// CorrectionLevel is the feature level from which all nodes know the marks.
const CorrectionLevel = 15

// Correction returns the mark for a call of the named function, or "", and the argument that it precedes.
func (m Match) Correction(name string) (argument int, mark string) {
	takesPattern := name == "~" || name == "~*" || name == "substring" || strings.HasPrefix(name, "regexp_")

	switch {
	case len(m.Params) < 2:
	case takesPattern && m.Params[1].Type.IsText():
		return 1, ExactWords
	case (name == "->" || name == "->>") && m.Params[0].Type.Is(types.JSONB) && m.Params[1].Type.IsInteger():
		return 0, scalarAsArray
	}
	return 0, ""
}

// jsonbElement returns the element of the first argument that the second one numbers.
func (a Args) jsonbElement() document {
	d := a.document(0)
	if strings.HasPrefix(a.text(0), scalarAsArray) && !d.is('[') && !d.is('{') {
		d = "[" + d + "]"
	}
	return d.element(a.int(1))
}
