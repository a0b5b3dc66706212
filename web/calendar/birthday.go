package calendar

import (
	"fmt"
	"slices"
	"time"

	"trivet/groupware"
	"trivet/internal/base/match"
	"trivet/storage/collection"
	"trivet/web/collections"
)

// birthdaysID stands for the birthdays among the calendars that can be hidden.
const birthdaysID = -2

func (p *page) birthdayCalendar() collections.Shown {
	return collections.Shown{Collection: groupware.Collection{ID: birthdaysID, Kind: collection.Events},
		Title: p.T("calendar.birthdays"), Color: collections.Color{Name: "pink"}}
}

// Hideable returns the calendars of the side bar.
func (p *page) Hideable() []collections.Shown {
	if p.handlers.Contacts == nil {
		return p.Collections
	}
	return append(slices.Clip(p.Collections), p.birthdayCalendar())
}

// birthdays returns an entry for each birthday in a span. It leads to the contact.
func (p *page) birthdays(s span) (all []*entry, _ error) {
	if p.handlers.Contacts == nil || p.Hidden(birthdaysID) {
		return nil, nil
	}
	people, err := p.handlers.Contacts.Birthdays(p.Context(), p.User)
	in, words := p.birthdayCalendar(), match.New(p.Search)
	for _, b := range people {
		for year := max(s.Start.Year(), b.Born.Year()); year <= s.End.Year(); year++ {
			date := anniversary(b.Born, year)
			if !s.touches(date) {
				continue
			}
			e := &entry{span: span{date, date.Add(day), true}, In: in, Path: b.Path, Period: p.LongDate(date),
				Title: p.T("calendar.birthday", excerpt(b.Name)), Key: collection.ETag(fmt.Append(nil, b.Path, year))}
			if age := year - b.Born.Year(); age > 0 && b.Born.Year() > 0 {
				e.Title += fmt.Sprintf(" (%d)", age)
			}
			if words.In(e.Title) {
				all = append(all, e)
			}
		}
	}
	return all, err
}

// anniversary returns the same day in another year. 29 February may become the 28th.
func anniversary(date time.Time, year int) time.Time {
	same := time.Date(year, date.Month(), date.Day(), 0, 0, 0, 0, time.UTC)
	if same.Month() != date.Month() {
		return same.Add(-day)
	}
	return same
}
