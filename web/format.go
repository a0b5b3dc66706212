package web

import (
	"fmt"
	"strings"
	"time"

	"trivet/internal/base/i18n"
)

// Octets formats a size in bytes in the visitor's language.
func (p pageContext) Octets(n int64) string {
	size := p.Decimal(sizeIn(p.Language, n))
	if p.Dir() == "rtl" {
		return i18n.Isolate(size)
	}
	return size
}

// Decimal formats a decimal number with the separators of the visitor's language.
func (v *Visit) Decimal(number string) string {
	return catalogues().For(v.Language, "number.point").Number(number)
}

// Octets formats a size in bytes in English, such as "1.5 MB".
func Octets(n int64) string { return sizeIn(english, n) }

func sizeIn(language string, n int64) string {
	units := strings.Fields(translate(language, "number.units"))
	value := float64(n)
	unit := 0
	for value >= 999.5 && unit < len(units)-1 {
		value /= 1000
		unit++
	}

	if unit == 0 || value >= 99.5 {
		return fmt.Sprintf("%.0f %s", value, units[unit])
	}
	return fmt.Sprintf("%.1f %s", value, units[unit])
}

// Duration formats d without trailing zero units: 48h, not 48h0m0s.
func Duration(d time.Duration) string {
	text := d.String()
	for _, zero := range [...]string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}

// Day formats a date and time in the visitor's time zone, followed by the zone's abbreviation.
func (p pageContext) Day(t time.Time) string {
	t = t.In(p.Zone)
	month := strings.Fields(p.T("date.months"))[t.Month()-1]
	return p.T("date.date", t.Day(), month, t.Year()) + t.Format(" 15:04 MST")
}

// When formats t briefly for a list, relative to the current time. See [Visit.When].
func (p pageContext) When(t time.Time) string { return p.Visit.When(t, p.shell.now()) }

// When formats t briefly for a list: the time if t is on the same day as now, the day and month if
// it is in the same year, otherwise the full date.
func (v *Visit) When(t, now time.Time) string {
	t, now = t.In(v.Zone), now.In(v.Zone)
	if t.Year() == now.Year() && t.YearDay() == now.YearDay() {
		return t.Format("15:04")
	}

	months := strings.Fields(translate(v.Language, "date.months"))
	key := "date.day"
	args := []any{t.Day(), months[t.Month()-1]}
	if t.Year() != now.Year() {
		key = "date.date"
		args = append(args, t.Year())
	}
	return translate(v.Language, key, args...)
}

// Moment formats t with weekday, date and time.
func (v *Visit) Moment(t time.Time) string {
	t = t.In(v.Zone)
	days := strings.Fields(v.T("date.weekdays"))
	months := strings.Fields(v.T("date.months"))
	return v.T("date.moment", days[t.Weekday()], t.Day(), months[t.Month()-1], t.Year(), t.Format("15:04"))
}

// Browser returns the browser and operating system that a User-Agent field names.
func (p pageContext) Browser(agent string) string { return browser(agent) }

// browserMarks maps User-Agent substrings to browsers. Browsers whose User-Agent also names other
// browsers come first.
var browserMarks = [...]struct{ mark, name string }{
	{"Edg/", "Edge"}, {"OPR/", "Opera"}, {"Firefox/", "Firefox"}, {"FxiOS/", "Firefox"}, {"CriOS/", "Chrome"}, {"Chrome/", "Chrome"}, {"Safari/", "Safari"}, {"curl/", "curl"},
}

var systemMarks = [...]struct{ mark, name string }{
	{"iPhone", "iPhone"}, {"iPad", "iPad"}, {"Android", "Android"}, {"Windows", "Windows"}, {"Mac OS X", "Mac"}, {"Linux", "Linux"},
}

func browser(agent string) string {
	name, system := "", ""
	for _, b := range browserMarks {
		if strings.Contains(agent, b.mark) {
			name = b.name
			break
		}
	}

	for _, m := range systemMarks {
		if strings.Contains(agent, m.mark) {
			system = m.name
			break
		}
	}

	switch {
	case name == "":
		return agent
	case system == "":
		return name
	}
	return name + ", " + system
}
