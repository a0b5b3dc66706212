package dav

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/dav/wire"
	"trivet/format/calendar"
	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/format/recur"
	"trivet/groupware"
	"trivet/storage/message"
)

// collations maps each collation to the function that folds text for comparison.
var collations = map[string]func(string) string{
	"i;octet":           func(s string) string { return s },
	"i;ascii-casemap":   strings.ToLower,
	"i;unicode-casemap": message.Fold,
}

var matchTypes = map[string]func(text, wanted string) bool{
	"contains": strings.Contains, "starts-with": strings.HasPrefix, "ends-with": strings.HasSuffix,
	"equals": func(a, b string) bool { return a == b },
}

func collationSet(prefix string) (set wire.XML) {
	for _, name := range slices.Sorted(maps.Keys(collations)) {
		set += wire.Tag(prefix+"supported-collation", wire.Text(name))
	}
	return set
}

// timeRange parses the start and end attributes. A missing attribute leaves that side open.
func timeRange(e *wire.Element) (from, to time.Time, valid bool) {
	bound := func(name string, open time.Time) (time.Time, error) {
		return time.Parse(recur.LayoutUTC, cmp.Or(e.Attr(name), open.Format(recur.LayoutUTC)))
	}
	from, badStart := bound("start", calendar.Earliest)
	to, badEnd := bound("end", calendar.Latest)
	return from, to, e != nil && badStart == nil && badEnd == nil && from.Before(to)
}

// filter is the filter of a query report (RFC 4791, 9.7; RFC 6352, 10.5).
type filter struct {
	root   *wire.Element
	cards  bool
	prefix string
	zone   *time.Location
}

func newFilter(target resource, body *wire.Element) filter {
	zone := calendar.Location(cmp.Or(body.Find("C:timezone-id").Text(),
		placeOf(body.Find("C:timezone"))))
	return filter{body.Find(target.prefix() + "filter"), target.cards, target.prefix(),
		cmp.Or(zone, groupware.Zone(target.in))}
}

func (f filter) check(e *wire.Element) error {
	for _, child := range e.All("*") {
		fold, match := comparison(child)
		switch _, _, valid := timeRange(child); {
		case fold == nil:
			return violates(f.prefix+"supported-collation", "unknown collation")
		case match == nil:
			return violates(f.prefix+"supported-filter", "unknown match-type")
		case !valid:
			return violates("C:valid-filter", "time-range must be in UTC and end after its start")
		}
		if err := f.check(child); err != nil {
			return err
		}
	}
	return nil
}

// candidates returns a query that selects a superset of the objects matching the filter.
func (f filter) candidates() groupware.Query {
	q := groupware.Query{Data: true}
	if e := f.root.Find("C:comp-filter", "C:comp-filter"); e.Attr("name") == calendar.KindEvent {
		if from, to, has := timeRange(e.Find("C:time-range")); has {
			q.From, q.To = from, to
		}
	}
	return q
}

func (f filter) matches(o groupware.Object) bool {
	if f.cards {
		card, err := contacts.Parse(o.Data)
		return err == nil && candidate{filter: f}.component(f.root, nil, &card.Component)
	}
	c := candidate{f, groupware.Parsed(o), map[*wire.Element]components{}}
	file := &contentline.Component{Children: []*contentline.Component{c.object.Component}}
	return c.component(f.root, nil, file)
}

type components map[*contentline.Component]bool

// candidate evaluates a filter against one object.
type candidate struct {
	filter
	object  *calendar.Calendar
	inRange map[*wire.Element]components // by time-range
}

// passes combines the tests in an element. CalDAV requires all to pass, CardDAV by default any.
func (c candidate) passes(e *wire.Element, test func(name string, e *wire.Element) bool) bool {
	tests, needsAll := e.All("*"), !c.cards || e.Attr("test") == "allof"
	for _, t := range tests {
		if test(strings.TrimPrefix(t.Name, c.prefix), t) != needsAll {
			return !needsAll
		}
	}
	return needsAll || len(tests) == 0
}

func (c candidate) wantsNone(e *wire.Element) bool {
	return e.Find(c.prefix+"is-not-defined") != nil
}

func (c candidate) component(e *wire.Element, parent, this *contentline.Component) bool {
	return c.passes(e, func(test string, e *wire.Element) bool {
		name := strings.ToUpper(e.Attr("name"))
		switch test {
		case "comp-filter":
			return c.wantsNone(e) != slices.ContainsFunc(this.Components(name),
				func(child *contentline.Component) bool { return c.component(e, this, child) })
		case "prop-filter":
			return c.wantsNone(e) != slices.ContainsFunc(this.All(name),
				func(p *contentline.Property) bool { return c.property(e, p) })
		case "time-range":
			if this.Kind == "VALARM" {
				return c.within(e, true)[parent]
			}
			return !c.cards && c.within(e, false)[this]
		}
		return true
	})
}

func (c candidate) property(e *wire.Element, p *contentline.Property) bool {
	return c.passes(e, func(test string, e *wire.Element) bool {
		switch test {
		case "text-match":
			return textMatches(e, p.Text())
		case "param-filter":
			value, match := p.Param(strings.ToUpper(e.Attr("name"))), e.Find(c.prefix+"text-match")
			return c.wantsNone(e) != (value != "" && (match == nil || textMatches(match, value)))
		case "time-range":
			from, to, _ := timeRange(e)
			return !c.cards &&
				calendar.Instance{Start: c.object.TimeOf(p).In(c.zone)}.Overlaps(from, to)
		}
		return true
	})
}

func comparison(e *wire.Element) (fold func(string) string, match func(text, wanted string) bool) {
	return collations[cmp.Or(e.Attr("collation"), "i;unicode-casemap")],
		matchTypes[cmp.Or(e.Attr("match-type"), "contains")]
}

func textMatches(e *wire.Element, text string) bool {
	fold, match := comparison(e)
	return match(fold(text), fold(e.Text())) != (e.Attr("negate-condition") == "yes")
}

// within returns the events that have an instance or alarm in a time range. A series that cannot be
// expanded is included: the client may handle it, and it must not fail the whole query.
func (c candidate) within(e *wire.Element, alarms bool) components {
	if found, known := c.inRange[e]; known {
		return found
	}
	found := components{}
	c.inRange[e] = found
	from, to, _ := timeRange(e)
	from = from.In(c.zone)
	if alarms {
		for _, r := range c.object.Reminders(from, to) {
			found[r.Event.Component] = true
		}
		return found
	}
	err := c.object.Each(from, to, func(i calendar.Instance) bool {
		found[i.Event.Component] = true
		return i.Event.ID == i.ID // overrides come first; one instance of the master is enough
	})
	for _, event := range c.object.Events() {
		if err != nil || event.Start().IsZero() && event.Kind != calendar.KindJournal {
			found[event.Component] = true
		}
	}
	return found
}
