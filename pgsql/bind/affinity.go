package bind

import (
	"errors"
	"strconv"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Columns of some types have SQLite's NUMERIC affinity although they hold text. Their cast to text needs
// no SQL, so it keeps the affinity, and SQLite would compare day::text with '2025' as with a number.
// No such value looks like a number itself, so equality is right and may use the column's index.

// keepsNumericAffinity reports whether the cast of v to a type may be text with NUMERIC affinity.
func (v value) keepsNumericAffinity(to types.Type) bool {
	isText := to.IsText() || to.Is(types.CIText)
	hasAffinity := v.numericAffinity || v.Is(types.UUID, types.Date, types.Time, types.Timestamp)
	return isText && hasAffinity && v.constant == nil
}

// mayLookLikeNumber reports whether the affinity of another operand may turn v into a number.
func (v value) mayLookLikeNumber() bool {
	written, isText := v.constant.(string)
	if !isText {
		return !v.numericAffinity
	}

	_, err := strconv.ParseFloat(strings.TrimSpace(written), 64)
	return !errors.Is(err, strconv.ErrSyntax)
}

// dropNumericAffinity makes SQLite compare an operand as text, without an index.
func (b *binder) dropNumericAffinity(v value) {
	if v.numericAffinity && !b.keepsEarlierResults() {
		b.rewrite(v, func(sql string) string { return "+(" + sql + ")" })
	}
}

// isCompound reports whether n is a subquery of several terms. SQLite gives all of its values the
// affinity of the last term, so even equality may be wrong.
func isCompound(n syntax.Node) bool {
	sub, ok := n.(*syntax.Subquery)
	return ok && len(sub.Query.Terms) > 1
}
