package calendar

import (
	"slices"
	"strconv"
	"time"

	"trivet/format/calendar"
	"trivet/web"
	"trivet/web/collections"
)

const maxReminders = 10

// lead is the number of minutes from a reminder to the event's start. An alarm that cannot be
// expressed that way is stored as the bitwise complement of its index among the event's alarms.
type lead int

var usualLeads = []lead{0, 5, 10, 15, 30, 60, 120, 6 * 60, 24 * 60, 2 * 24 * 60, 7 * 24 * 60}

// In describes the lead in the visitor's language.
func (l lead) In(v *web.Visit) string {
	switch n := int(l); {
	case n < 0:
		return v.T("calendar.remind-custom")
	case n == 0:
		return v.T("calendar.remind-start")
	case n%(24*60) == 0:
		return v.N("calendar.remind-days", n/(24*60))
	case n%60 == 0:
		return v.N("calendar.remind-hours", n/60)
	default:
		return v.N("calendar.remind-minutes", n)
	}
}

// reminder is a row of the form.
type reminder struct {
	Lead      lead
	Set, Mail bool
}

// Leads returns the leads that the form offers.
func (r reminder) Leads() []lead {
	all := append([]lead{r.Lead}, usualLeads...)
	slices.Sort(all)
	return slices.Compact(all)
}

// ReminderRows returns the reminders, followed by empty rows for new ones.
func (f form) ReminderRows() []reminder {
	rows := append(slices.Clone(f.Reminders), make([]reminder, 3)...)
	return rows[:min(len(rows), maxReminders)]
}

func remindersOf(e calendar.Event) (all []reminder) {
	for i, a := range e.Alarms() {
		r := reminder{lead(a.Before / time.Minute), true, a.Mail}
		if a.FromEnd || !a.At.IsZero() || a.Before < 0 {
			r.Lead = lead(^i)
		}
		all = append(all, r)
	}
	return all
}

func readReminders(q *collections.Request) (all []reminder) {
	for i := range maxReminders {
		if field := "remind-" + strconv.Itoa(i); q.Text(field) != "" {
			all = append(all, reminder{lead(q.Number(field)), true, q.Text(field+"-by") == "mail"})
		}
	}
	return all
}

func alarmsOf(reminders []reminder, old []calendar.Alarm) (all []calendar.Alarm) {
	for _, r := range reminders {
		a := calendar.Alarm{Before: time.Duration(r.Lead) * time.Minute}
		if i := int(^r.Lead); i >= 0 && i < len(old) {
			a = old[i]
		}
		a.Mail = r.Mail
		all = append(all, a)
	}
	return all
}
