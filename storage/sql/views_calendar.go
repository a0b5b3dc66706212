package sql

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/format/contacts"
	"trivet/storage/collection"
	"trivet/storage/engine"
)

// collections returns the readable collections of the given kinds that may match q.
func (v *viewer) collections(
	ctx context.Context, q viewQuery, kinds ...collection.Kind,
) (found []collection.Collection, err error) {
	if v.statement.collections == nil {
		if v.statement.collections, err = v.listCollections(ctx); err != nil {
			return nil, err
		}
	}

	owner, _ := q.text("account")
	for _, c := range v.statement.collections[owner] {
		v.work.overhead++
		if slices.Contains(kinds, c.Kind) {
			found = append(found, c)
		}
	}
	return found, nil
}

// listCollections returns the readable collections by owner address, and all of them under "".
func (v *viewer) listCollections(ctx context.Context) (_ map[string][]collection.Collection, err error) {
	var all []collection.Collection
	if v.seesAll {
		all, err = v.store.groupware.All(ctx)
	} else {
		all, err = v.store.groupware.List(ctx, v.id)
	}

	v.work.read(len(all))
	if err != nil {
		return nil, err
	}

	byOwner := map[string][]collection.Collection{"": all}
	for _, c := range all {
		byOwner[c.OwnerAddress] = append(byOwner[c.OwnerAddress], c)
	}
	return byOwner, nil
}

// objectColumns come first in the views of objects.
func objectColumns(in string, more ...viewColumn) []viewColumn {
	return append([]viewColumn{
		{"account", kindText, 0.1, "address of the owner"},
		{in + "_id", kindInteger, 0, ""},
		{in, kindText, 0, "its name"},
		{"uid", kindText, 0.001, "unique in its " + in},
	}, more...)
}

// objects scans the objects of a kind. rows supplies the columns after objectColumns.
func (v *viewer) objects(
	ctx context.Context, q viewQuery, kind collection.Kind, which collection.Query,
	rows func(collection.Collection, collection.Object) []viewRow,
) (pages, error) {
	rest, err := v.collections(ctx, q, kind)
	which.UID, _ = q.text("uid")
	which.Data = true

	operation := readCalendar
	if kind == collection.Cards {
		operation = readContacts
	}

	return func(ctx context.Context) (page []record, _ error) {
		for ; len(rest) > 0; rest, which.After = rest[1:], "" {
			c := rest[0]
			if c.Objects > 0 {
				v.audit(operation, c.Owner, c.OwnerAddress)
			}

			v.work.overhead += readCost
			for o, err := range v.store.groupware.Objects(ctx, c.ID, which) {
				if err := cmp.Or(err, ctx.Err()); err != nil {
					return nil, err
				}

				v.work.rows++
				made := rows(c, o)
				for i, row := range made {
					made[i] = append(viewRow{c.OwnerAddress, c.ID, c.Name(), o.UID}, row...)
				}

				page = appendRecords(page, made, o.ID, 0)
				which.After = o.Name
				if len(page) >= viewPage {
					return page, nil
				}
			}
		}
		return page, nil
	}, err
}

// visibleObject parses a calendar object and hides what the viewer may not see.
func visibleObject(c collection.Collection, o collection.Object) *calendar.Calendar {
	object, err := calendar.Parse(o.Data)
	switch {
	case err != nil:
		return calendar.New()
	case c.Conceals(o):
		return object.Concealed()
	}
	return object
}

// eachEvent makes a view with rows for each master and each override.
func eachEvent(
	kind collection.Kind, rows func(calendar.Event) []viewRow,
) func(*viewer, context.Context, viewQuery) (pages, error) {
	return func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		return v.objects(ctx, q, kind, collection.Query{},
			func(c collection.Collection, o collection.Object) (all []viewRow) {
				for _, e := range visibleObject(c, o).Events() {
					all = append(all, rows(e)...)
				}
				return all
			})
	}
}

func calendarTimeValue(t calendar.Time) any {
	if t.IsZero() {
		return nil
	}
	return timeValue(t.In(time.UTC))
}

func lowerOrNull(s string) any { return orNull(strings.ToLower(s)) }

var (
	columnOverride = viewColumn{"override", kindText, 0,
		"the changed instance of a recurring event; empty for the event itself"}
	eventColumns = []viewColumn{
		columnOverride,
		{"summary", kindText, 0, "its title"},
		{"starts", kindTime, 0, "start time; dates and floating times appear as written"},
		{"ends", kindTime, 0, "end time, exclusive"},
		{"all_day", kindBoolean, 0, ""},
		{"location", kindText, 0, ""},
		{"description", kindText, 0, ""},
		{"status", kindText, 0, "confirmed, tentative or cancelled"},
		{"organizer", kindText, 0, "address"},
	}
)

// eventRow returns the values of eventColumns.
func eventRow(e calendar.Event) viewRow {
	return viewRow{e.ID, orNull(e.Text("SUMMARY")), calendarTimeValue(e.Start()), calendarTimeValue(e.End()),
		e.Start().Date, orNull(e.Text("LOCATION")), orNull(e.Text("DESCRIPTION")),
		lowerOrNull(e.Status()), orNull(e.Organizer().Address())}
}

var viewCalendar = viewTable{name: "calendar",
	text: "Calendars and task lists, including those shared with you.",
	columns: []viewColumn{
		{"id", kindInteger, 0, "stable identifier, unchanged by a rename"},
		{"account", kindText, 0.1, "address of its owner"},
		{"name", kindText, 0, ""},
		{"kind", kindText, 0, "events or tasks"},
		{"color", kindText, 0, ""},
		{"objects", kindInteger, 0, "number of events or tasks; a recurring one counts once"},
		{"bytes", kindInteger, 0, ""},
		{"subscribed", kindBoolean, 0, "mirrors a calendar elsewhere"},
		{"shared", kindBoolean, 0, "shared with you by another account"},
		{"granted", kindBoolean, 0, "like shared, but also for an administrator"},
	},
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		all, err := v.collections(ctx, q, collection.Events, collection.Tasks)
		asUser := all
		if err == nil && v.seesAll && v.id != 0 && q.needs("granted") {
			asUser, err = v.store.groupware.List(ctx, v.id)
		}
		granted := map[int64]bool{}
		for _, c := range asUser {
			granted[c.ID] = c.Access != collection.Own
		}

		var rows []record
		for _, c := range all {
			rows = append(rows, record{c.ID, viewRow{c.ID, c.OwnerAddress, c.Name(),
				c.Kind.String(), orNull(c.Properties[collection.PropertyColor]), c.Objects, c.Size,
				c.Subscribed, c.Access != collection.Own, granted[c.ID]}})
		}
		return singlePage(rows), err
	}}

var viewCalendarEvent = viewTable{name: "calendar_event",
	text: "Events of calendars: a row for a series, and one for each instance that was changed.",
	columns: append(objectColumns("calendar", eventColumns...),
		viewColumn{"zone", kindText, 0, "time zone of the start"},
		viewColumn{"rule", kindText, 0, "recurrence rule (RFC 5545)"}),
	rows: eachEvent(collection.Events, func(e calendar.Event) []viewRow {
		return []viewRow{append(eventRow(e), orNull(e.Start().TZID), orNull(e.Text("RRULE")))}
	})}

var viewAttendee = viewTable{name: "attendee",
	text: "Attendees of events; join to event on calendar_id, uid and override.",
	columns: objectColumns("calendar", []viewColumn{
		columnOverride,
		{"address", kindText, 0, "email address, in lower case"},
		{"name", kindText, 0, ""},
		{"answer", kindText, 0, "needs-action, accepted, tentative or declined"},
		{"role", kindText, 0, "as req-participant"},
	}...),
	rows: eachEvent(collection.Events, func(e calendar.Event) (rows []viewRow) {
		for _, p := range e.Attendees() {
			rows = append(rows, viewRow{e.ID, orNull(p.Address()), orNull(p.Mailbox().Name),
				lowerOrNull(p.Status()), lowerOrNull(cmp.Or(p.Param("ROLE"), "REQ-PARTICIPANT"))})
		}
		return rows
	})}

var viewTask = viewTable{name: "task", text: "Tasks.",
	columns: objectColumns("calendar", []viewColumn{
		{"summary", kindText, 0, "its title"},
		{"description", kindText, 0, ""},
		{"starts", kindTime, 0, ""},
		{"due", kindTime, 0, ""},
		{"completed", kindTime, 0, ""},
		{"status", kindText, 0, "needs-action, in-process, completed or cancelled"},
	}...),
	rows: eachEvent(collection.Tasks, func(e calendar.Event) []viewRow {
		if e.Kind == calendar.KindJournal {
			return nil
		}
		return []viewRow{{orNull(e.Text("SUMMARY")), orNull(e.Text("DESCRIPTION")),
			calendarTimeValue(e.Time("DTSTART")), calendarTimeValue(e.Time("DUE")), calendarTimeValue(e.Time("COMPLETED")),
			lowerOrNull(cmp.Or(e.Status(), calendar.NeedsAction))}}
	})}

// maxViewedInstances limits the instances of one recurring event in a query.
const maxViewedInstances = 20_000

var viewOccurrence = viewTable{name: "occurrence",
	text: "occurrence('2026-12-24', '2027-01-01') lists each instance of an event from the first " +
		"time until before the second.",
	columns: append(objectColumns("calendar", eventColumns...),
		viewColumn{"complete", kindBoolean, 0,
			"false if the recurrence could not be expanded completely"},
		viewColumn{"since", kindText, argument, ""}, viewColumn{"until", kindText, argument, ""}),
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		since, _ := q.text("since")
		until, _ := q.text("until")

		from, hasFrom := readViewTime(since)
		to, hasTo := readViewTime(until)
		if !hasFrom || !hasTo {
			return nil, engine.Fail("occurrence", engine.KindInvalid,
				"give two times, as in occurrence('2026-12-24', '2026-12-31 18:00')")
		}

		return v.objects(ctx, q, collection.Events, collection.Query{From: from, To: to},
			func(c collection.Collection, o collection.Object) (rows []viewRow) {
				instances, err := visibleObject(c, o).Instances(from, to, maxViewedInstances)
				ofEvent := map[string]viewRow{}
				for _, i := range instances {
					if ofEvent[i.Event.ID] == nil {
						ofEvent[i.Event.ID] = append(eventRow(i.Event), err == nil, since, until)
					}
					row := slices.Clone(ofEvent[i.Event.ID])
					row[2], row[3] = timeValue(i.Start), timeValue(i.End)
					rows = append(rows, row)
				}
				return rows
			})
	}}

var viewContact = viewTable{name: "contact",
	text: "People in address books: a row for each address of a card, or one if it has none.",
	columns: objectColumns("book", []viewColumn{
		{"address", kindText, 0, "email address, in lower case"},
		{"name", kindText, 0, ""},
		{"organization", kindText, 0, ""},
		{"title", kindText, 0, ""},
		{"phone", kindText, 0, "the first"},
		{"birthday", kindText, 0, "birthday as written in the contact"},
		{"note", kindText, 0, ""},
	}...),
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		return v.objects(ctx, q, collection.Cards, collection.Query{}, contactRows)
	}}

func contactRows(_ collection.Collection, o collection.Object) (rows []viewRow) {
	card, err := contacts.Parse(o.Data)
	if err != nil || card.IsGroup() {
		return nil
	}

	rest := viewRow{orNull(card.Name), orNull(strings.Trim(card.Text("ORG"), ";")),
		orNull(card.Text("TITLE")), orNull(strings.TrimPrefix(card.Text("TEL"), "tel:")),
		orNull(card.Text("BDAY")), orNull(card.Text("NOTE"))}
	for address := range strings.SplitSeq(o.Addresses, " ") {
		rows = append(rows, append(viewRow{orNull(address)}, rest...))
	}
	return rows
}
