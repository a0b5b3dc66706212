package bind

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// The session's time zone is written into the statement, so that the statement has the same meaning
// on any node.

// zoneOf returns the time zone for converting between two types. It returns nil if none is involved
// or it is UTC, as in stored SQL and for the dates and times of lenient tables.
func (b *binder) zoneOf(from, to types.Type) *time.Location {
	universal := func(t types.Type) bool {
		return t.Is(types.Date, types.Timestamp) && t.Rigor != types.Strict && !b.sessionIsPostgreSQL()
	}

	if b.Zone == nil || b.stored || from.IsZoned() == to.IsZoned() || universal(from) ||
		universal(to) || !from.Known() {
		return nil
	}
	return b.Zone
}

// namesNoLenientTable reports whether the statement has so far named no lenient table.
func (b *binder) namesNoLenientTable() bool {
	return b.sessionIsPostgreSQL() || !slices.ContainsFunc(b.plan.Tables, func(t *schema.Table) bool {
		return !t.Strict && t.Kind != "view"
	})
}

// callIn is like [call], and appends the time zone as an argument unless it is nil.
func callIn(zone *time.Location, name string, args ...string) string {
	if zone != nil {
		args = append(args, literal(zone.String()))
	}
	return call(name, args...)
}

// inZone is like [binder.builtin], and passes the session's time zone if applies is set.
func (b *binder) inZone(c invocation, name string, applies bool) value {
	t := b.apply(c, builtin.All[name].Signature, types.Strict)
	zone := b.zoneOf(timestamptz, timestamp)
	if !applies {
		zone = nil
	}
	return b.replaceTyped(c, callIn(zone, name, b.sqls(c.args)...), t)
}

// toTimestamptz converts a date or timestamp, or an array of them, to timestamptz in the session's time
// zone.
func (b *binder) toTimestamptz(v value) value {
	switch {
	case b.zoneOf(v.Type, timestamptz) == nil, !v.IsMoment() && !v.Element().IsMoment():
		return v
	case v.node == nil:
		pgsql.Abort(pgsql.Unsupported("mixing times with and without a zone in this place",
			"cast the column to timestamptz"))
	case v.IsArray():
		return b.convert(v, timestamptz.Array())
	}
	return b.convert(v, timestamptz)
}

// toLocalTime converts a timestamptz to the local time of the session.
func (b *binder) toLocalTime(v value) value {
	if b.zoneOf(v.Type, timestamp) == nil {
		return v
	}
	return b.convert(v, timestamp)
}

// withLocalClock rewrites CURRENT_TIMESTAMP, CURRENT_DATE and CURRENT_TIME to the session's local time.
func (b *binder) withLocalClock(sql string) string {
	if b.zoneOf(timestamptz, timestamp) == nil {
		return sql
	}
	return withPresent(sql, call("to_zone", literal(b.Zone.String()), Now))
}

// Universal rewrites a default expression so that it does not depend on the session's time zone.
func Universal(sql string) string { return withPresent(sql, "datetime('now')") }

// withPresent replaces CURRENT_TIMESTAMP, CURRENT_DATE and CURRENT_TIME in sql by the expression now, or
// by its date or time.
func withPresent(sql, now string) string {
	words := map[string]string{
		Now: now, "CURRENT_DATE": "date(" + now + ")", "CURRENT_TIME": "time(" + now + ")",
	}

	var out strings.Builder
	done := 0
	for t := range syntax.Scan(sql) {
		if other := words[strings.ToUpper(t.Text)]; other != "" {
			out.WriteString(sql[done:t.Pos] + other)
			done = t.End()
		}
	}
	return out.String() + sql[done:]
}

// calendarWords matches SQL that may extract a local date or time from a timestamptz.
var calendarWords = regexp.MustCompile(
	`(?i)current_(date|time)|pg_(date_|to_char|timestamp_add|age)|\bdate\(|, 1, 10\)|time zone'`)

// warnOfZone warns a session outside UTC that a view on strict tables ignores its time zone.
func (b *binder) warnOfZone(view *schema.Table, tables []*schema.Table) {
	if b.Zone != nil && slices.ContainsFunc(tables, isStrict) &&
		calendarWords.MatchString(view.SQL) {
		b.plan.Warning = "view " + syntax.QuoteName(view.Name) + " computes in UTC, not in the " +
			"session's time zone; use AT TIME ZONE in it"
	}
}

func isStrict(t *schema.Table) bool { return t.Strict }
