package jscontact

import (
	"strings"
	"time"
)

const basicTimestamp = "20060102T150405Z0700"

// dateLayouts lists the forms of a PartialDate. The first for each set of fields is written.
var dateLayouts = []struct{ layout, fields string }{
	{"2006-01-02", "day month year"}, {"20060102", "day month year"},
	{"--0102", "day month"}, {"--01-02", "day month"},
	{"2006-01", "month year"}, {"2006", "year"},
}

var dateCodec = codec{decodeDate, encodeDate}

func decodeDate(l *line, o Object) bool {
	if utc := decodeTimestamp(l.Text()); utc != "" {
		o["date"] = Object{"@type": "Timestamp", "utc": utc}
		return true
	}
	for _, form := range dateLayouts {
		if t, err := time.Parse(form.layout, l.Text()); err == nil {
			values := map[string]int{"year": t.Year(), "month": int(t.Month()), "day": t.Day()}
			for field := range strings.FieldsSeq(form.fields) {
				child(o, "date")[field] = float64(values[field])
			}
			return true
		}
	}
	return false
}

func encodeDate(o Object, l *line) bool {
	date := object(o["date"])
	if l.Value = encodeTimestamp(text(date["utc"])); l.Value != "" {
		return true
	}
	var fields []string
	for _, field := range []string{"day", "month", "year"} {
		if date[field] != nil {
			fields = append(fields, field)
		}
	}
	day := max(1, number(date["day"]))
	t := time.Date(number(date["year"]), time.Month(max(1, number(date["month"]))), day, 0, 0, 0, 0, time.UTC)
	for _, form := range dateLayouts {
		if form.fields == strings.Join(fields, " ") {
			l.Value = t.Format(form.layout)
			return t.Day() == day
		}
	}
	return false
}

func decodeTimestamp(value string) string {
	for _, layout := range []string{basicTimestamp, time.RFC3339} {
		if t, err := time.Parse(layout, value); err == nil {
			return t.UTC().Format(time.RFC3339)
		}
	}
	return ""
}

func encodeTimestamp(utc string) string {
	t, err := time.Parse(time.RFC3339, utc)
	if err != nil {
		return ""
	}
	return t.UTC().Format(basicTimestamp)
}
