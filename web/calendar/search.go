package calendar

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/groupware"
	"trivet/internal/base/match"
	"trivet/storage/collection"
	"trivet/web"
	"trivet/web/collections"
)

// mentions reports whether an event's texts and people contain all words.
func mentions(e calendar.Event, words match.Words) bool {
	var texts []string
	for _, p := range e.All("SUMMARY", "LOCATION", "DESCRIPTION", "ATTENDEE", "ORGANIZER") {
		texts = append(texts, p.Param("CN"), strings.TrimPrefix(p.Text(), "mailto:"))
	}
	return words.In(strings.Join(texts, " "))
}

// searchSource returns the calendar's part of the command palette.
func (m *handlers) searchSource() web.SearchSource {
	return web.SearchSource{Label: "calendar.title", Icon: "clock", Order: 3, Find: m.find,
		Action: web.NavItem{Path: "/calendar/edit?text=", Label: "search.new-event"},
		Commands: []web.NavItem{{Path: "/calendar/edit", Label: "calendar.new", First: true},
			{Path: "/calendar?view=day", Label: "calendar.today"},
			{Path: "/calendar?view=tasks", Label: "calendar.view-tasks"}}}
}

// find searches events and tasks of all years. Coming ones are first, and then the latest.
func (m *handlers) find(
	ctx context.Context, v *web.Visit, text string, limit int,
) (hits []web.SearchHit, _ error) {
	now := m.Now().In(v.Zone)
	found, err := matchingEntries(ctx, m.Service.For(v.Account), match.New(text), now)
	now = wall(now)
	slices.SortStableFunc(found, func(a, b *entry) int {
		if a.End.Before(now) || b.End.Before(now) {
			return b.End.Compare(a.End)
		}
		return a.Start.Compare(b.Start)
	})
	for _, e := range found[:min(len(found), limit)] {
		hit := web.SearchHit{Title: cmp.Or(e.Title, v.T("calendar.untitled")),
			Detail: dates{v}.period(e.span), Path: "/calendar/event?" + e.Reference()}
		if e.IsTask() {
			hit.Detail, hit.Path = v.T("calendar.view-tasks"), "/calendar/task?view=tasks&"+e.Reference()
		} else if e.Cancelled {
			hit.Detail = v.T("mail.event-cancelled")
		}
		hits = append(hits, hit)
	}
	return hits, err
}

// matchingEntries returns one entry for each matching event, series or open task.
func matchingEntries(
	ctx context.Context, u *groupware.User, words match.Words, now time.Time,
) (found []*entry, _ error) {
	all, err := u.Collections(ctx)
	for _, c := range slices.DeleteFunc(all, func(c groupware.Collection) bool { return c.Kind == collection.Cards }) {
		for o, err := range u.Objects(ctx, c.ID, groupware.Query{Data: true}) {
			if err != nil {
				return found, err
			}
			if e := matchingInstance(groupware.Parsed(o), words, now); e.Exists() && !c.Conceals(o) &&
				e.Kind == groupware.Component(c.Kind) {
				found = append(found, &entry{In: collections.Shown{Collection: c}, Name: o.Name, Instance: e.ID,
					span:  spanOf(e.Start().In(now.Location()), e.End().In(now.Location()), e.Start().Date),
					Title: excerpt(e.Text("SUMMARY")), Cancelled: e.Cancelled()})
			}
		}
	}
	return found, err
}

// matchingInstance returns a coming instance if a whole series matches, or else a matching event.
func matchingInstance(object *calendar.Calendar, words match.Words, now time.Time) (found calendar.Event) {
	for _, e := range object.Events() {
		if isDone(e) || !mentions(e, words) {
			continue
		}
		found = e
		if e.Repeats() {
			return cmp.Or(object.Detach(upcoming(object, now)), e)
		}
	}
	return found
}
