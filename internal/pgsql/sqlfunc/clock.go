package sqlfunc

import (
	"cmp"
	"time"

	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/types"
)

var clock = map[string]Function{
	"now": {"-> timestamptz", Stable, func(c Connection, _ builtin.Args) any {
		return storedTime(c.Context().Began)
	}},
	"statement_timestamp": {"-> timestamptz", Stable, func(c Connection, _ builtin.Args) any {
		return storedTime(c.Context().Received)
	}},
	"clock_timestamp": {"-> timestamptz", Volatile, func(c Connection, _ builtin.Args) any {
		// The session's node may have a clock that is ahead of this one.
		return storedTime(max(time.Now().UnixMicro(), c.Context().Received))
	}},
	// SQL that is stored in the schema gets the time zone from the session that runs it.
	"session_zone": {"-> text", Stable, func(c Connection, _ builtin.Args) any {
		zone, _ := Setting(c, "timezone")
		return cmp.Or(zone, "UTC")
	}},
	// styled prints a value of the named type as IntervalStyle and bytea_output say.
	"styled": {"any text -> text", Stable, func(c Connection, a builtin.Args) any {
		v, t := pgsetting.Restyle(a[0], types.NamedExactly(a.Text(1)), currentSettings(c))
		return t.Format(v)
	}},
	// month_first prepares a text to be read as a date, as DateStyle says.
	"month_first": {"text -> text", Stable, func(c Connection, a builtin.Args) any {
		return pgsetting.MonthFirst(a.Text(0), currentSettings(c))
	}},
}

func storedTime(micros int64) any {
	return pgsql.Must(types.Of(types.Timestamptz).Stored(time.UnixMicro(micros).UTC()))
}
