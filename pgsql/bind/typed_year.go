package bind

import (
	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/syntax"
)

// Without a year in their format, to_date and to_timestamp return a day of 1 BC, which has no stored form.
// Where nobody sees the year, the year 400 takes its place, which has the same calendar.

// ignoreYear records that nobody sees the year of the expression that is bound next.
func (b *binder) ignoreYear(n syntax.Node) { b.yearless = unparenthesized(n) }

// supplyYear adds that year to the arguments of such a call.
func (b *binder) supplyYear(c invocation) {
	if !c.ignoresYear || c.name != "to_date" && c.name != "to_timestamp" || !b.hasExactTypes() {
		return
	}

	format, isConstant := c.arg(1).constant.(string)
	if !isConstant || pgfunc.ReadsYear(format) {
		return
	}

	b.overload(c, c.name, c.args)
	b.Wrap("('0400 ' || (", c.args[0].node, "))")
	c.args[0].constant = nil
	c.args[1] = b.replaceByConstant(c.args[1].node, "YYYY "+format, text)
}
