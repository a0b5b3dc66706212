package calendar

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/format/contentline"
	"trivet/format/recur"
	"trivet/internal/base/lazyregexp"
)

// The kinds of component that have a UID and times.
const (
	KindEvent   = "VEVENT"
	KindTask    = "VTODO"
	KindJournal = "VJOURNAL"
)

var eventKinds = []string{KindEvent, KindTask, KindJournal}

// maxDepth limits the nesting of components.
const maxDepth = 8

// ErrFormat is returned for input that contains no calendar.
var ErrFormat = errors.New("this is not iCalendar: BEGIN:VCALENDAR is missing")

// Calendar is a VCALENDAR.
type Calendar struct {
	*contentline.Component
	// Damaged holds the components that have no END line. They are not in Children.
	Damaged []*contentline.Component
	// Unread holds the skipped lines by enclosing component. Under the nil key, for lines outside a
	// calendar, only an event's BEGIN is recorded.
	Unread map[*contentline.Component][]string

	sections   []section       // one for each VCALENDAR in the file
	pinned     map[string]bool // zones assigned by [Calendar.PinZones]
	zones      map[string]zone
	zoneBudget recur.Budget
}

func wrap(c *contentline.Component) *Calendar {
	return &Calendar{Component: c, zoneBudget: MaxSteps}
}

// New returns an empty calendar.
func New() *Calendar {
	c := wrap(&contentline.Component{Kind: "VCALENDAR"})
	c.Add("VERSION", "2.0")
	c.Add("PRODID", "-//Trivet//Calendar//EN")
	return c
}

// Clone returns a deep copy.
func (c *Calendar) Clone() *Calendar { return wrap(c.Component.Clone()) }

var unfold = strings.NewReplacer("\r\n ", "", "\r\n\t", "", "\n ", "", "\n\t", "")

// Parse parses an iCalendar file, merging multiple calendars into one. It skips lines that are not
// properties, and a truncated component does not affect the others.
func Parse(data []byte) (*Calendar, error) {
	if tooDense(data) {
		return nil, errDense
	}
	var r reader
	for line := range strings.Lines(unfold.Replace(string(data))) {
		line = strings.Trim(line, "\ufeff\r\n") // joined files, and stored objects, have byte order marks
		switch p := parseLine(line); {
		case p == nil:
			if len(r.open) > 0 && strings.TrimSpace(line) != "" {
				r.leaveOut(r.open[len(r.open)-1], line)
			}
		case p.Name == "BEGIN":
			r.begin(strings.ToUpper(p.Text()))
		case p.Name == "END":
			r.end(strings.ToUpper(p.Text()))
		case len(r.open) > 0:
			inner := r.open[len(r.open)-1]
			inner.Properties = append(inner.Properties, p)
		}
	}
	r.abandon(0)
	if r.calendar == nil {
		return nil, ErrFormat
	}
	r.calendar.Unread = r.unread
	return r.calendar, nil
}

var errDense = errors.New("the calendar has too many lines and parameters for its size")

// tooDense reports whether parsing would use far more memory than the file's size: a line of three
// bytes takes about a hundred once parsed.
func tooDense(data []byte) bool {
	const free, bytesPerPiece = 100_000, 8
	pieces := 0
	for _, separator := range []byte("\n;,") {
		pieces += bytes.Count(data, []byte{separator})
	}
	return pieces > free+len(data)/bytesPerPiece
}

var unquotedZone = lazyregexp.New(`;TZID=([^";]*):(\d{8}T\d{6}[\dT,]*) *$`)

// parseLine parses a content line, accepting unquoted zone names like "(UTC+01:00) Bern, Rome".
func parseLine(line string) *contentline.Property {
	p := contentline.Parse(line)
	if p.Param("TZID") != "" && strings.Contains(p.Value, ":") {
		return contentline.Parse(unquotedZone.ReplaceAllString(line, `;TZID="$1":$2`))
	}
	return p
}

type reader struct {
	calendar *Calendar
	open     []*contentline.Component // the calendar first
	unread   map[*contentline.Component][]string
}

func (r *reader) leaveOut(within *contentline.Component, line string) {
	if r.unread == nil {
		r.unread = map[*contentline.Component][]string{}
	}
	r.unread[within] = append(r.unread[within], line)
}

func (r *reader) begin(kind string) {
	c := &contentline.Component{Kind: kind}
	switch {
	case kind == "VCALENDAR":
		r.abandon(0)
		if r.calendar == nil {
			r.calendar = wrap(c)
		}
		c = r.calendar.Component
		r.calendar.sections = append(r.calendar.sections,
			section{len(c.Properties), len(c.Children)})
	case len(r.open) == 0:
		if slices.Contains(eventKinds, kind) {
			r.leaveOut(nil, "BEGIN:"+kind)
		}
		return
	case kind == KindEvent, kind == KindTask, kind == "VTIMEZONE", len(r.open) == maxDepth:
		r.abandon(1)
	}
	r.open = append(r.open, c)
}

func (r *reader) end(kind string) {
	for depth := len(r.open) - 1; depth >= 0; depth-- {
		if c := r.open[depth]; c.Kind == kind {
			r.abandon(depth + 1)
			r.open = r.open[:depth]
			if depth > 0 {
				r.open[depth-1].Children = append(r.open[depth-1].Children, c)
			}
			return
		}
	}
}

// abandon marks the open components at or below depth as damaged.
func (r *reader) abandon(depth int) {
	if len(r.open) > depth {
		r.calendar.Damaged = append(r.calendar.Damaged, r.open[depth:]...)
		r.open = r.open[:depth]
	}
}

// Method returns the iTIP method (RFC 5546) in upper case, or "" if c is not a scheduling message.
func (c *Calendar) Method() string { return strings.ToUpper(c.Text("METHOD")) }

// AssignUIDs derives a UID from the content of each event that lacks one, so that the same event
// gets the same UID in a later import.
func (c *Calendar) AssignUIDs() {
	for _, e := range c.Components(eventKinds...) {
		if e.Text("UID") == "" {
			content := contentline.Component{
				Properties: e.All("DTSTART", "DUE", "SUMMARY", "LOCATION", "DESCRIPTION"),
			}
			e.Set("UID", fmt.Sprintf("%.16x", sha256.Sum256(content.Bytes())))
		}
	}
}

// Split returns an object for each UID, with the zones that it uses; they share components with c.
// It calls AssignUIDs first.
func (c *Calendar) Split() (objects []*Calendar) {
	c.AssignUIDs()
	byUID := map[string]*Calendar{}
	for _, e := range c.Components(eventKinds...) {
		uid := e.Text("UID")
		if byUID[uid] == nil {
			byUID[uid] = New()
			objects = append(objects, byUID[uid])
		}
		byUID[uid].Children = append(byUID[uid].Children, e)
	}
	described, made := c.descriptions(), map[zoneYear]*contentline.Component{}
	for _, o := range objects {
		o.dropSuperseded() // first, so that a large zone is not read for each
		o.addZones(described)
		o.describePinned(c.pinned, made)
	}
	return objects
}

// dropSuperseded removes all but the latest revision of each instance.
func (c *Calendar) dropSuperseded() {
	latest := c.Index()
	c.Drop(func(e Event) bool { return latest[e.ID].Component != e.Component })
}

// Private reports whether other users may see only the object's times.
func (c *Calendar) Private() bool { return slices.ContainsFunc(c.Events(), Event.Private) }

// Concealed returns a copy of the object that reveals only its times.
func (c *Calendar) Concealed() *Calendar {
	out := New()
	for _, e := range c.Events() {
		bare := out.AddEvent(e.Kind, e.Text("UID"))
		bare.CopyFrom(e.Component, "DTSTAMP", "DTSTART", "DTEND", "DUE", "DURATION", "RRULE",
			"RDATE", "EXDATE", "EXRULE", "RECURRENCE-ID", "STATUS", "TRANSP", "CLASS")
		bare.SetText("SUMMARY", "Busy")
	}
	out.AddZonesOf(c)
	return out
}
