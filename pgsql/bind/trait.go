package bind

import (
	"regexp"

	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// traits record facts that a loose type cannot, because clients depend on that type. A result has the
// traits of any of its operands, whereas one lenient operand makes its type lenient.
type traits struct {
	// fractional marks a number that syntax which SQLite lacks has made a numeric or a float.
	// SQLite may still store it as an integer.
	fractional bool
	// wholeField marks a field of a lenient time. It divides as an integer, which is its released meaning.
	wholeField bool
	// mailTime marks a time of the mail views, which is in UTC although its type has no zone.
	mailTime bool
	// address marks an address of the mail views, which compares without case.
	address bool
	// envelope marks such an address that may have capitals.
	envelope bool
}

// traitsOf returns the traits that any of the values has.
func traitsOf(values ...value) (t traits) {
	for _, v := range values {
		t.fractional = t.fractional || v.fractional
		t.wholeField = t.wholeField || v.wholeField
		t.mailTime = t.mailTime || v.mailTime
		t.address = t.address || v.address
		t.envelope = t.envelope || v.envelope
	}
	return t
}

var (
	// choosers return one of their arguments.
	choosers = syntax.NewKeywords("coalesce ifnull nullif min max greatest least")
	// calculators return a number of the same kind as their arguments.
	calculators = syntax.NewKeywords("sum avg abs ceil ceiling floor trunc round sign mod pow power sqrt")
	// fractionMakers exist only in PostgreSQL, where they return a numeric or a float.
	fractionMakers = syntax.NewKeywords("to_number div cbrt percentile_cont")
)

// callTraits returns the traits of a call's result.
func callTraits(c invocation) traits {
	switch {
	case choosers.Has(c.name):
		return traitsOf(c.args...)
	case selectors.Has(c.name):
		return traitsOf(c.arg(0), c.arg(2))
	case c.name == "iif", c.name == "date_trunc":
		return traitsOf(c.arg(1), c.arg(2))
	case calculators.Has(c.name):
		t := traitsOf(c.args...)
		t.mailTime = false
		return t
	}
	return traits{fractional: fractionMakers.Has(c.name) || statistics.Has(c.name)}
}

// inMail reports whether the database is that of the mail views, where they need no schema.
func (env Env) inMail() bool { return env.Constants["current_database"] == mailview.Schema }

// markMailColumns marks the times and addresses among the columns of t, if t is a mail view. The declaration decides,
// because the computed columns of the view thread have no such type in SQLite.
func (b *binder) markMailColumns(t *schema.Table, columns []column) {
	if t.Kind != mailview.Schema && b.inMail() && b.Mail != nil {
		t = b.Mail(t.Name)
	}
	if t == nil || t.Kind != mailview.Schema {
		return
	}

	for _, declared := range t.Columns {
		if c := b.find(columns, declared.Name); c != nil {
			c.mailTime = declared.Type.Is(types.Timestamp)
			c.address = mailview.IsAddress(declared.Name)
			c.envelope = mailview.IsEnvelope(t.Name, declared.Name)
		}
	}
}

// asTime gives a time of the mail views its declared type, if it has lost that.
func (v value) asTime() value {
	if v.mailTime && !v.IsMoment() {
		v.Type = types.Type{OID: types.Timestamp, Rigor: types.Lenient}
	}
	return v
}

var namesOfUTC = regexp.MustCompile(`(?i)^(etc/)?(utc?|uct|gmt|z|zulu|universal|greenwich)?[+-]?[0:]*$`)

// leavesUTC reports whether x AT TIME ZONE zone converts a time of the mail views to another zone.
// UTC itself only labels the time, so that a second AT TIME ZONE converts it. A computed zone could
// mean either, and is refused.
func (b *binder) leavesUTC(x, zone value) bool {
	name, isConstant := zone.constant.(string)
	if x.mailTime && !isConstant {
		b.check(zone.node, pgsql.Unsupported("a computed zone for a time of the mail views in the dialect auto",
			"write AT TIME ZONE 'UTC' AT TIME ZONE …"))
	}
	return x.mailTime && !namesOfUTC.MatchString(name)
}
