package sheet

import "testing"

func TestNotesAboutTimes(t *testing.T) {
	instants := Options{Types: map[string]string{"version": "timestamptz"}}
	for _, c := range []struct {
		Options
		want  string
		cells []string
	}{
		{instants, zoneNote, []string{"2026-07-01", "2026-07-01 09:00", "7/25/2026 9:00 am", "7/25/2026 9:00AM",
			"20260701", "20260701T090000", "Wed Jul 1 09:00:00 2026"}},
		{instants, "", []string{"2026-07-01 09:00Z", "2026-07-01 09:00:00.5+02", "7/25/2026 9:00 am -04:00",
			"20260701T090000Z", "2026-07-01 09:00 Europe/Berlin", "infinity", ""}},
		{Options{Types: map[string]string{"version": "timestamp without time zone"}}, "", []string{"2026-07-01 09:00"}},
		{Options{}, zoneNote, []string{"2026-07-01 09:00\nb,2026-07-01 09:00Z"}},
		{Options{}, "", []string{"1.3.11", "2026-07-01 09:00"}},
		{Options{Columns: map[string]Reading{"version": DayFirst}}, centuryNote, []string{"1.3.11"}},
	} {
		for _, cell := range c.cells {
			l, _, err := read(t, "n,version\na,"+cell+"\n", c.Options)
			if err != nil {
				t.Fatal(err)
			}

			got := ""
			for _, n := range l.Notes {
				got += n.Kind
			}
			if got != c.want {
				t.Errorf("%q with %+v: notes %q, want %q", cell, c.Options, got, c.want)
			}
		}
	}
}
