package groupware

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"trivet/format/calendar"
	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/storage"
	"trivet/storage/collection"
)

// Limits of one object, besides [collection.MaxObjectSize].
const (
	MaxAttendees = 500  // most attendees of one event instance
	MaxOverrides = 2000 // instances that differ from their series
	MaxLines     = 5000 // per instance; the master's are scanned for each override

	maxCardAddresses = 50 // offered as suggestions when composing mail
)

// Component returns the iCalendar component type that a calendar or task list holds.
func Component(kind collection.Kind) string {
	if kind == collection.Tasks {
		return calendar.KindTask
	}
	return calendar.KindEvent
}

// Components returns the component types that a collection offers to clients.
func Components(c Collection) []string {
	if list := c.Properties[collection.PropertyComponents]; list != "" && c.Kind == collection.Tasks {
		return strings.Fields(list)
	}
	return []string{Component(c.Kind)}
}

// summarize validates data for a collection and computes the columns stored with it.
func (s *Service) summarize(c Collection, data []byte) (collection.Summary, error) {
	if len(data) > collection.MaxObjectSize {
		return collection.Summary{}, refuse(storage.KindTooLarge, nil,
			fmt.Sprintf("an event or card may have at most %d bytes", collection.MaxObjectSize))
	}
	if c.Kind == collection.Cards {
		return summarizeCard(data)
	}
	object, err := calendar.Parse(data)
	if err != nil {
		return collection.Summary{}, refuse(storage.KindInvalid, ErrSyntax, err.Error())
	}
	component := Component(c.Kind)
	if c.Kind == collection.Tasks && len(object.Components(calendar.KindJournal)) > 0 {
		component = calendar.KindJournal
	}
	if err := checkObject(object, component); err != nil {
		return collection.Summary{}, err
	}
	main := object.Main()
	first, last := object.Span()
	sum := collection.Summary{UID: main.Text("UID"), First: first.Unix(), Last: last.Unix(),
		Private: object.Private(), Title: title(main.Text("SUMMARY"))}
	if !c.Subscribed {
		sum.Addresses = summarizeGroups(object)
		sum.Alarm = nextAlarm(object, s.cfg.Now().In(Zone(c)), sum.Last)
	}
	return sum, nil
}

// checkObject validates an object against RFC 4791, 4.1. It accepts a rule that is invalid or has
// no instances; such an event is stored and shown once.
func checkObject(object *calendar.Calendar, component string) error {
	wrong := func(cause error, hint string) error {
		return refuse(storage.KindInvalid, cause, hint)
	}
	events, seen := object.Events(), map[string]bool{}
	switch {
	case len(object.Damaged) > 0:
		return wrong(ErrSyntax, "an END is missing")
	case len(events) == 0:
		return wrong(ErrObject, "no event or task was found")
	case len(events) > MaxOverrides+1:
		return wrong(ErrInstances, fmt.Sprintf("a series may have at most %d", MaxOverrides))
	}
	uid := events[0].Text("UID")
	for _, e := range events {
		switch {
		case e.Kind != component:
			return wrong(ErrComponent, "")
		case uid == "" || len(uid) > MaxName || e.Text("UID") != uid:
			return wrong(ErrObject, "all its components need the same UID")
		case seen[e.ID] || e.ID == "" && e.Get("RECURRENCE-ID") != nil:
			return wrong(ErrObject, "a RECURRENCE-ID is invalid, or duplicated")
		case e.Kind == calendar.KindEvent && e.Start().IsZero():
			return wrong(ErrSyntax, "DTSTART is missing or invalid")
		case len(e.Properties)+len(e.Children) > MaxLines:
			return refuse(storage.KindTooLarge, nil,
				fmt.Sprintf("an event may have at most %d properties", MaxLines))
		case slices.ContainsFunc(e.Properties, overlong):
			return wrong(ErrSyntax, fmt.Sprintf(
				"a time, zone name, class or status may have at most %d bytes", MaxName))
		case len(e.All("ATTENDEE")) > MaxAttendees:
			return wrong(ErrAttendees, fmt.Sprintf("invite at most %d, or a group", MaxAttendees))
		}
		seen[e.ID] = true
	}
	return nil
}

// overlong reports whether a property that is read or copied for every instance is too long.
func overlong(p *contentline.Property) bool {
	switch p.Name {
	case "DTSTART", "DTEND", "DUE", "DURATION", "RECURRENCE-ID", "SEQUENCE", "STATUS", "CLASS":
		return len(p.String()) > MaxName
	}
	return len(p.Param("TZID")) > MaxName
}

func summarizeCard(data []byte) (collection.Summary, error) {
	card, err := contacts.Parse(data)
	if err != nil || len(card.UID()) > MaxName {
		return collection.Summary{}, refuse(storage.KindInvalid, ErrSyntax,
			contacts.ErrNotOneCard.Error())
	}
	var addresses []string
	for _, a := range card.Addresses {
		const longest = 254 // RFC 5321, 4.5.3.1.3
		if len(a) <= longest && len(addresses) < maxCardAddresses && !card.IsGroup() &&
			!strings.ContainsFunc(a, unicode.IsSpace) {
			addresses = append(addresses, strings.ToLower(a))
		}
	}
	sum := collection.Summary{UID: cmp.Or(card.UID(), collection.ETag(data)),
		Addresses: strings.Join(addresses, " ")}
	if !strings.EqualFold(card.Name, sum.Addresses) { // a card without a name shows its address
		sum.Title = title(card.Name)
	}
	return sum, nil
}

// title returns text as one line of limited length.
func title(text string) string {
	line := strings.Join(strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r)
	}), " ")
	return strings.ToValidUTF8(line[:min(len(line), storage.MaxContactName)], "")
}
