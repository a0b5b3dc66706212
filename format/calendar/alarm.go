package calendar

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/format/contentline"
)

// maxAlarms is the number of alarms read per event.
const maxAlarms = 10

// Alarm is a VALARM.
type Alarm struct {
	Mail    bool          // send mail; otherwise display
	Before  time.Duration // time before the start; negative means after
	FromEnd bool          // Before counts from the end
	At      time.Time     // absolute trigger; overrides Before unless zero
}

// Alarms returns the event's alarms that have an action and a valid trigger.
func (e Event) Alarms() (all []Alarm) {
	for _, c := range e.Components("VALARM") {
		trigger, action := c.Get("TRIGGER"), strings.ToUpper(c.Text("ACTION"))
		d, relative := parseDuration(trigger.Text())
		a := Alarm{action == "EMAIL", time.Duration(-d.roughly()) * time.Second,
			strings.EqualFold(trigger.Param("RELATED"), "END"), parseTime(trigger.Text()).Wall}
		if action != "NONE" && (relative || !a.At.IsZero()) && len(all) < maxAlarms {
			all = append(all, a)
		}
	}
	return all
}

// SetAlarms replaces the event's alarms if they differ. Mail alarms are addressed to address.
func (e Event) SetAlarms(alarms []Alarm, address string) {
	if slices.Equal(alarms, e.Alarms()) {
		return
	}
	e.Remove("VALARM")
	for _, a := range alarms {
		c, text := &contentline.Component{Kind: "VALARM"}, cmp.Or(e.Text("SUMMARY"), "Reminder")
		c.SetText("DESCRIPTION", text)
		c.Add("ACTION", "DISPLAY")
		if a.Mail {
			c.Set("ACTION", "EMAIL")
			c.SetText("SUMMARY", text)
			c.Add("ATTENDEE", "mailto:"+address)
		}
		a.write(c.Add("TRIGGER", ""))
		e.Children = append(e.Children, c)
	}
}

func (a Alarm) write(trigger *contentline.Property) {
	if !a.At.IsZero() {
		trigger.SetParam("VALUE", "DATE-TIME").Value = At(a.At).Key()
		return
	}
	trigger.Value = fmt.Sprintf("PT%dM", a.Before.Abs()/time.Minute)
	if a.Before > 0 {
		trigger.Value = "-" + trigger.Value
	}
	if a.FromEnd {
		trigger.SetParam("RELATED", "END")
	}
}

func (a Alarm) timeFor(i Instance) time.Time {
	if a.FromEnd {
		return i.End.Add(-a.Before)
	}
	return i.Start.Add(-a.Before)
}

// Reminder is an alarm of one instance.
type Reminder struct {
	Instance
	Mail bool
	At   time.Time
}

// Reminders returns the reminders due in [from, to), in time order. Cancelled and completed events
// have none.
func (c *Calendar) Reminders(from, to time.Time) (due []Reminder) {
	alarms := map[string][]Alarm{}
	var lead, lag time.Duration
	for _, e := range c.Events() {
		if e.Cancelled() || e.Status() == "COMPLETED" {
			continue
		}
		own := Instance{e, e.ID, e.Start().In(from.Location()), e.End().In(from.Location()),
			e.Start().Date}
		for _, a := range e.Alarms() {
			if a.At.IsZero() {
				alarms[e.ID] = append(alarms[e.ID], a)
				lead, lag = max(lead, a.Before), min(lag, a.Before)
			} else if !a.At.Before(from) && a.At.Before(to) {
				due = append(due, Reminder{own, a.Mail, a.At})
			}
		}
	}
	if len(alarms) > 0 {
		const most = 10_000
		// If expansion fails, the instances found so far still get their reminders.
		_ = c.Each(from.Add(lag-time.Second), to.Add(lead), func(i Instance) bool {
			for _, a := range alarms[i.Event.ID] {
				if at := a.timeFor(i); !at.Before(from) && at.Before(to) {
					due = append(due, Reminder{i, a.Mail, at})
				}
			}
			return len(due) < most
		})
	}
	slices.SortStableFunc(due, func(a, b Reminder) int { return a.At.Compare(b.At) })
	return due
}
