package bind

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// SQLite measures a RANGE frame only in its own numbers. So the key and the offsets of such a frame become
// whole numbers of a small unit, unless the key is a float.

func isFrameEdge(t syntax.Token) bool { return t.Is("PRECEDING") || t.Is("FOLLOWING") }

func (b *binder) tokenAfter(n syntax.Node) syntax.Token {
	return (&syntax.Cursor{Tokens: b.tree.Tokens, At: n.Extent().To}).Peek(0)
}

// windows binds the expressions of FILTER, OVER or WINDOW.
func (b *binder) windows(parts []syntax.Node) {
	for len(parts) > 0 {
		end := 1
		for end < len(parts) && b.isOffsetAfter(parts[end-1], parts[end]) {
			end++
		}

		key, isKey := parts[0].(*syntax.Ordering)
		if isKey && end > 1 && b.hasExactTypes() && b.tokenAfter(key).Is("RANGE") {
			b.ordering(key, b.rangeFrame(b.expr(key.X), b.exprs(parts[1:end])))
			parts = parts[end:]
			continue
		}

		if v := b.expr(parts[0]); b.hasExactTypes() && isFrameEdge(b.tokenAfter(v.node)) {
			b.offsetWithoutKey(v)
		}
		parts = parts[1:]
	}
}

// isOffsetAfter reports whether n is an offset in the same window as the expression before it.
func (b *binder) isOffsetAfter(before, n syntax.Node) bool {
	closes := func(t syntax.Token) bool { return t.Is(")") }
	return isFrameEdge(b.tokenAfter(n)) && !slices.ContainsFunc(b.tree.Tokens[before.Extent().To:n.Extent().From], closes)
}

// rangeFrame converts the bound key and offsets of a RANGE frame, and returns the key.
func (b *binder) rangeFrame(key value, offsets []value) value {
	switch {
	case key.IsMoment():
		return b.rangeOfTimes(key, offsets)
	case key.Is(types.Numeric):
		return b.rangeOfNumerics(key, offsets)
	case !key.IsNumber():
		b.check(key.node, pgsql.Unsupported("RANGE with an offset for this key", "order by a timestamp"))
	}

	for _, offset := range offsets {
		b.numberOffset(offset)
	}
	if key.IsInteger() {
		return key
	}
	return b.converted(key, float, pgfunc.Explicit)
}

// numberOffset converts an offset to an integer or a float.
func (b *binder) numberOffset(offset value) {
	if offset = b.coerce(offset, bigint); !offset.IsInteger() {
		b.converted(offset, float, pgfunc.Explicit)
	}
}

// rangeOfTimes is rangeFrame for a date or a time. Days of a timestamptz are measured on the session's clock.
// That is exact unless a row or its bound meets a change of the clock, and then the statement fails.
func (b *binder) rangeOfTimes(key value, offsets []value) value {
	at := operand{b.sql(key), key.Type}
	local := func(sql string) string {
		return pgfunc.CastSQL(sql, timestamptz.Exact(), timestamp.Exact(), pgfunc.Explicit, b.zoneSQL())
	}
	zoned := func(sql string) string {
		return pgfunc.CastSQL(sql, timestamp.Exact(), timestamptz.Exact(), pgfunc.Explicit, b.zoneSQL())
	}

	hasDays := false
	tests := []string{zoned(local(at.sql)) + " IS " + at.sql}
	for _, offset := range offsets {
		span := b.frameSpan(offset)
		hasDays = hasDays || span.Days != 0

		sign := "+"
		if b.tokenAfter(offset.node).Is("PRECEDING") != b.tokenAfter(key.node).Is("DESC") {
			sign = "-"
		}
		bound, _ := b.operation(sign, at, operand{literal(span.String()), interval.Exact()})
		tests = append(tests, fmt.Sprint(microseconds(local(bound)), " IS ", microseconds(local(at.sql)), sign, " ", span.Length()))
	}

	b.Replace(key.node, microseconds(at.sql))
	if hasDays && key.IsZoned() && b.zoneSQL() != pgfunc.UTC {
		b.Replace(key.node, "iif("+strings.Join(tests, " AND ")+", "+microseconds(local(at.sql))+", "+schema.Failure("0A000",
			"a RANGE frame of days begins or ends in an hour that the clock skips or repeats: give the offset in hours, "+
				"or cast the key to timestamp")+")")
		b.warnOfChangingClock()
	}
	return value{Type: bigint, node: key.node}
}

// warnOfChangingClock warns of a frame of days in a zone with summer time, before a row makes it fail.
func (b *binder) warnOfChangingClock() {
	if b.Zone == nil {
		return
	}

	if _, next := time.Date(2040, 1, 1, 0, 0, 0, 0, b.Zone).ZoneBounds(); !next.IsZero() {
		b.plan.Warning = "this RANGE frame of days will fail once a row's frame begins or ends in an hour that the clock " +
			"skips or repeats; give the offset in hours, or cast the key to timestamp"
	}
}

// frameSpan replaces an offset by its microseconds, and returns it.
func (b *binder) frameSpan(offset value) types.Span {
	offset = b.coerce(offset, interval)
	span, err := types.ParseSpan(types.String(offset.constant))
	if err != nil || span.Months != 0 || !offset.Is(types.Interval) {
		b.check(offset.node, pgsql.Unsupported("this offset of a frame", "give a constant number of days"))
	}

	b.Replace(offset.node, literal(span.Length()))
	return span
}

func microseconds(sql string) string {
	return call("interval_length", call("timestamp_diff", sql, "'1970-01-01'"))
}
