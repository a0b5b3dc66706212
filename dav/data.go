package dav

import (
	"cmp"
	"slices"
	"strings"

	"trivet/dav/wire"
	"trivet/format/calendar"
	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/groupware"
	"trivet/internal/base/memory"
)

// maxExpanded is the size limit in bytes of one expanded series.
const maxExpanded = 8 << 20

// checkData rejects a request for data in an unsupported format or with an invalid time range.
func checkData(e *wire.Element) error {
	mediaType, version := e.Attr("content-type"), cmp.Or(e.Attr("version"), contacts.Version3)
	_, _, valid := timeRange(e.Find("C:expand"))
	switch {
	case e.Name == "C:calendar-data" && mediaType != "" && mediaType != "text/calendar":
		return violates("C:supported-calendar-data", "only text/calendar is supported")
	case e.Name == "CR:address-data" && (!isVersion(version) || strings.Contains(mediaType, "+")):
		return violates("CR:supported-address-data", "only text/vcard 3.0 and 4.0 are supported")
	case e.Find("C:expand") != nil && !valid:
		return badRequest("expand needs a start and an end in UTC")
	}
	return nil
}

func isVersion(v string) bool { return v == contacts.Version3 || v == contacts.Version4 }

// calendarData returns the stored bytes, unless the client asks for expansion or selected parts.
func (r *request) calendarData(res *resource, asked *wire.Element) []byte {
	if len(asked.Children) == 0 {
		return res.object.Data
	}
	object := groupware.Parsed(res.object)
	if e := asked.Find("C:expand"); e != nil {
		r.expand(object, res, e)
	}
	if e := asked.Find("C:comp"); e != nil {
		prune(object.Component, e, "C:")
	}
	return object.Bytes()
}

// expand replaces a series with its instances. A series that is too large or cannot be expanded is
// left unchanged, which keeps the data correct and lets the report continue.
func (r *request) expand(object *calendar.Calendar, res *resource, within *wire.Element) {
	from, to, _ := timeRange(within)
	most := min(groupware.MaxSeriesOccurrences, maxExpanded/len(object.Main().Bytes()))
	instances, err := object.Instances(from.In(groupware.Zone(res.in)), to, most)
	if err != nil || object.Main().Start().IsZero() {
		return
	}
	var events []*contentline.Component
	size := 0
	for _, i := range instances {
		e := i.Expanded()
		text := e.Bytes()
		size += len(text)
		r.err = cmp.Or(r.err, memory.Reserve(r.ctx, memory.OfLines(text)))
		if size > maxExpanded || r.err != nil {
			return
		}
		events = append(events, e.Component)
	}
	object.Children = events
}

// prune keeps only the requested properties and components. If none is named, it keeps all.
func prune(c *contentline.Component, asked *wire.Element, prefix string) {
	if len(asked.All("*")) == 0 {
		return
	}
	find := func(kind, name string) *wire.Element {
		for _, e := range asked.Children {
			if e.Name == prefix+"all"+kind ||
				e.Name == prefix+kind && strings.EqualFold(e.Attr("name"), name) {
				return e
			}
		}
		return nil
	}
	c.Properties = slices.DeleteFunc(c.Properties, func(p *contentline.Property) bool {
		e := find("prop", p.Name)
		if e.Attr("novalue") == "yes" {
			p.Value = ""
		}
		return e == nil && p.Name != "VERSION"
	})
	c.Children = slices.DeleteFunc(c.Children, func(child *contentline.Component) bool {
		e := find("comp", child.Kind)
		prune(child, e, prefix)
		return e == nil
	})
}

// addressData returns the stored bytes, unless the client asks for another version or selected
// parts.
func addressData(data []byte, version string, asked *wire.Element) []byte {
	whole := asked.Find("CR:prop") == nil
	if whole && !isVersion(version) {
		return data
	}
	card, err := contacts.Parse(data)
	if err != nil || whole && card.Text("VERSION") == version {
		return data
	}
	card.Complete()
	if isVersion(version) {
		card.Convert(version)
	}
	prune(&card.Component, asked, "CR:")
	return card.Bytes()
}
