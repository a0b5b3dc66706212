package calendar

import (
	"slices"
	"strings"
	"time"

	"trivet/format/contentline"
	"trivet/internal/base/lazyregexp"
)

// section holds the indexes of the first property and child of one VCALENDAR in a file.
type section struct{ property, child int }

// PinZones assigns the floating times of a newly parsed file to the zone named by their calendar's
// X-WR-TIMEZONE. It returns the zone names that it does not recognise.
func (c *Calendar) PinZones() (unknown []string) {
	c.pinned = map[string]bool{}
	end := section{len(c.Properties), len(c.Children)}
	for _, s := range slices.Backward(c.sections) {
		part := contentline.Component{Properties: c.Properties[s.property:end.property],
			Children: c.Children[s.child:end.child]}
		end = s
		name := part.Text("X-WR-TIMEZONE")
		l := Location(name)
		if l == nil {
			if name != "" {
				unknown = append(unknown, name)
			}
			continue
		}
		c.pinned[l.String()] = true
		for _, e := range part.Components(eventKinds...) {
			pin(e, l)
		}
	}
	return unknown
}

var floatingUntil = lazyregexp.New(`UNTIL=\d{8}T\d{6}\b`)

func pin(e *contentline.Component, l *time.Location) {
	if start := e.Get("DTSTART"); start != nil && isFloatingTime(start) {
		for _, rule := range e.All("RRULE", "EXRULE") { // with a zoned start, UNTIL must be in UTC
			rule.Value = floatingUntil.ReplaceAllStringFunc(rule.Value, func(until string) string {
				t := parseTime(strings.TrimPrefix(until, "UNTIL="))
				t.zone = place{l}
				return "UNTIL=" + t.Key()
			})
		}
	} else if start != nil && e.Get("RECURRENCE-ID") == nil {
		return // its other floating times are in the zone of its start
	}
	for _, p := range e.All("DTSTART", "DTEND", "DUE", "RECURRENCE-ID", "EXDATE", "RDATE") {
		if isFloatingTime(p) {
			p.SetParam("TZID", l.String())
		}
	}
}

func isFloatingTime(p *contentline.Property) bool {
	first, _, _ := strings.Cut(p.Split(',')[0], "/")
	t := parseTime(first)
	return p.Param("TZID") == "" && !t.IsZero() && !t.Date && t.Floating()
}

type zoneYear struct {
	name string
	year int
}

// describePinned adds the VTIMEZONEs that an object lacks for pinned times; made is their cache.
func (c *Calendar) describePinned(pinned map[string]bool, made map[zoneYear]*contentline.Component) {
	if len(pinned) == 0 {
		return
	}
	e := c.Main()
	for _, p := range e.All("DTSTART", "DUE", "RECURRENCE-ID") {
		key := zoneYear{p.Param("TZID"), parseTime(p.Text()).Wall.Year()}
		if !pinned[key.name] {
			continue
		}
		if made[key] == nil {
			made[key] = Describe(Location(key.name), key.year)
		}
		c.addZones(map[string]*contentline.Component{strings.ToLower(key.name): made[key]})
	}
}
