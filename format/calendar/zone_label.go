package calendar

import (
	"maps"
	"path"
	"strings"
	"sync"
	"time"

	"trivet/internal/base/lazyregexp"
)

// This file reads the labels that Windows shows for zones, and that Outlook writes as a TZID:
// "(UTC+01:00) Amsterdam, Berlin". Their wording depends on the version and the language.

var (
	zoneLabel      = lazyregexp.New(`^\((?:UTC|GMT) ?(?:([+-]\d\d)[:.]?(\d\d))?\) ?(.{1,100})$`)
	labelSeparator = lazyregexp.New(`\s*\\?[,:;/]\s*`)
	labelRegion    = lazyregexp.New(` Time \((US|[CK]anada).*`)
)

// labelPlaces has the places in labels that windows_zones.txt does not mention.
var labelPlaces = map[string]string{
	"Abu Dhabi":                    "Asia/Dubai",
	"Alaska":                       "America/Anchorage",
	"Amsterdam":                    "Europe/Berlin",
	"Arizona":                      "America/Phoenix",
	"Athen":                        "Europe/Athens",
	"Athens":                       "Europe/Athens",
	"Baja California":              "America/Tijuana",
	"Brasilia":                     "America/Sao_Paulo",
	"Cabo Verde Is.":               "Atlantic/Cape_Verde",
	"Chongqing":                    "Asia/Shanghai",
	"City of Buenos Aires":         "America/Buenos_Aires",
	"Coordinated Universal Time":   "UTC",
	"Dublin":                       "Europe/London",
	"Hawaii":                       "Pacific/Honolulu",
	"Helsinki":                     "Europe/Helsinki",
	"Indiana (East)":               "America/Indianapolis",
	"International Date Line West": "Etc/GMT+12",
	"Kathmandu":                    "Asia/Kathmandu",
	"Kiritimati Island":            "Pacific/Kiritimati",
	"Madrid":                       "Europe/Paris",
	"Mazatlan":                     "America/Mazatlan",
	"Monterrey":                    "America/Mexico_City",
	"Moskau":                       "Europe/Moscow",
	"Mumbai":                       "Asia/Kolkata",
	"New Caledonia":                "Pacific/Noumea",
	"Nuku'alofa":                   "Pacific/Tongatapu",
	"Port Louis":                   "Indian/Mauritius",
	"Pretoria":                     "Africa/Johannesburg",
	"Salvador":                     "America/Bahia",
	"Saskatchewan":                 "America/Regina",
	"Skopje":                       "Europe/Warsaw",
	"Sri Jayawardenepura":          "Asia/Colombo",
	"West Central Africa":          "Africa/Lagos",
	"Yangon (Rangoon)":             "Asia/Yangon",
}

// labelledZone returns the zone of the first place in a label that has the label's offset, or nil.
// The offset alone does not tell the rules for daylight saving time.
func labelledZone(label string) *time.Location {
	m := zoneLabel.FindStringSubmatch(label)
	if m == nil {
		return nil
	}
	offset, _ := parseOffset(m[1] + m[2]) // 0 if the label has none
	for _, name := range labelSeparator.Split(m[3], -1) {
		iana := zonesByPlace()[labelRegion.ReplaceAllString(name, "")]
		if p, found := findPlace(iana).(place); found && p.standardOffset() == offset {
			return p.Location
		}
	}
	return nil
}

// zonesByPlace returns IANA names by a zone's city, its Windows name or another of its places.
var zonesByPlace = sync.OnceValue(func() map[string]string {
	all := map[string]string{}
	for line := range strings.SplitSeq(windowsZones, "\n") {
		windows, iana, _ := strings.Cut(line, "=")
		all[strings.TrimSuffix(windows, " Standard Time")] = iana
		all[strings.ReplaceAll(path.Base(iana), "_", " ")] = iana
	}
	maps.Copy(all, labelPlaces)
	return all
})

// standardOffset returns the offset without daylight saving time. The year is fixed, so that the
// meaning of a stored label does not depend on the clock.
func (p place) standardOffset() int64 {
	january := time.Date(2026, time.January, 1, 0, 0, 0, 0, time.UTC)
	return min(p.offset(january), p.offset(january.AddDate(0, 6, 0)))
}
