package calendar

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func file(zone, event string) string {
	return "BEGIN:VCALENDAR\n" + zone + "BEGIN:VEVENT\n" + event + "\nEND:VEVENT\nEND:VCALENDAR\n"
}

// europe describes Central European Time, with the rules for its winter and its summer.
func europe(name, winter, summer string) string {
	return "BEGIN:VTIMEZONE\nTZID:" + name +
		"\nBEGIN:STANDARD\nDTSTART:16010101T030000\nTZOFFSETTO:+0100\n" + winter +
		"\nEND:STANDARD" +
		"\nBEGIN:DAYLIGHT\nDTSTART:16010101T020000\nTZOFFSETTO:+0200\n" + summer +
		"\nEND:DAYLIGHT" +
		"\nEND:VTIMEZONE\n"
}

func yearly(name, day string) string {
	return europe(name, "RRULE:FREQ=YEARLY;BYMONTH=10;"+day, "RRULE:FREQ=YEARLY;BYMONTH=3;"+day)
}

func TestZoneLabels(t *testing.T) {
	for label, want := range map[string]string{
		"(UTC-05:00) Eastern Time (US & Canada)":          "America/New_York",
		"(GMT-08.00) Pacific Time (US & Canada); Tijuana": "America/Los_Angeles",
		"(UTC-07:00) Arizona":                             "America/Phoenix",
		"(UTC-07:00) Chihuahua, La Paz, Mazatlan":         "America/Mazatlan",
		"(UTC+01:00) Brüssel, Kopenhagen, Madrid, Paris":  "Europe/Paris",
		"(GMT) Greenwich Mean Time : Dublin, Edinburgh":   "Europe/London",
		"(UTC+05:30) Chennai, Kolkata, Mumbai, New Delhi": "Asia/Kolkata",
		"(UTC+10:00) Canberra, Melbourne, Sydney":         "Australia/Sydney",
		"(UTC-03:00) Brasilia":                            "America/Sao_Paulo",
		"(UTC+09:00) Berlin":                              "",
		"(UTC+01:00) Atlantis":                            "",
	} {
		got := ""
		if l := Location(label); l != nil {
			got = l.String()
		}
		if got != want {
			t.Errorf("%s: %q, want %q", label, got, want)
		}
	}
}

func TestZonesOfPrograms(t *testing.T) {
	const long, escaped = "(UTC+01:00) Amsterdam, Berlin", `(UTC+01:00) Amsterdam\, Berlin`
	for program, c := range map[string]struct{ name, zone string }{
		"Google":            {"Europe/Berlin", ""},
		"Evolution":         {"/freeassociation.sourceforge.net/Europe/Berlin", ""},
		"Teams":             {"W. Europe Standard Time", ""},
		"Outlook":           {"Customized Time Zone", yearly("Customized Time Zone", "BYDAY=-1SU")},
		"Exchange":          {`"` + long + `"`, yearly(escaped, "BYDAY=-1SU")},
		"a label alone":     {`"` + long + `"`, ""},
		"Exchange unquoted": {long, yearly(long, "BYDAY=-1SU")},
		"days of the month": {"EU", yearly("EU", "BYDAY=SU;BYMONTHDAY=25,26,27,28,29,30,31")},
		"dates": {"EU", europe("EU", "RDATE:20251026T030000,20261025T030000",
			"RDATE:20260329T020000")},
	} {
		for day, hour := range map[string]int{
			"0110": 13, "0328": 13, "0329": 12, "1024": 12, "1025": 13,
		} {
			text := file(c.zone, "DTSTART;TZID="+c.name+":2026"+day+"T140000\nDURATION:PT1H30M\n"+
				"DESCRIPTION:a line\nthat was not folded")
			for _, variant := range []string{
				text, "\ufeff" + strings.ReplaceAll(text, "\n", " \r\n"),
			} {
				e := Read(strings.NewReader(variant))
				if e == nil || e.Start.UTC().Hour() != hour ||
					e.End.Sub(e.Start) != 90*time.Minute {
					t.Fatalf("%s, %s: %+v", program, day, e)
				}
			}
		}
	}
}

func TestDaysOfRules(t *testing.T) {
	for rule, want := range map[string]string{
		"WEEKLY;BYDAY=TU,TH":                 "0 Tuesday,0 Thursday,",
		"MONTHLY;BYDAY=-1FR":                 "-1 Friday,",
		"MONTHLY;BYDAY=TU;BYSETPOS=2":        "2 Tuesday,",
		"MONTHLY;BYDAY=MO,TU,WE;BYSETPOS=-1": "",
	} {
		got := ""
		for _, d := range Read(strings.NewReader(file("", "RRULE:FREQ="+rule))).Rule.Days {
			got += fmt.Sprintf("%d %s,", d.Nth, d.Weekday)
		}
		if got != want {
			t.Errorf("%s: %s", rule, got)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add(file(yearly("EU", "BYDAY=-1SU"), "DTSTART;TZID=EU:20270114T140000\nDURATION:P1DT2H"))
	f.Add(file("", "DTSTART;TZID=../x/y:20270114T140000\nATTENDEE;CN=\"a:b\":mailto:x@y"))
	f.Add("BEGIN:VCALENDAR\nBEGIN:VEVENT\nBEGIN:VEVENT\nBEGIN:VALARM\n")
	f.Fuzz(func(t *testing.T, text string) {
		if e := Read(strings.NewReader(text)); e != nil && e.End.Before(e.Start) {
			t.Errorf("it ends before it begins: %+v", e)
		}
	})
}
