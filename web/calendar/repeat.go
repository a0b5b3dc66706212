package calendar

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/format/recur"
	"trivet/groupware"
	"trivet/web/collections"
)

// custom is the kind of a recurrence that the form cannot express. Such a rule is left unchanged.
const custom = "custom"

var (
	repeatKinds = []string{"daily", "weekly", "monthly", "nth", "last", "yearly"}
	frequencies = map[string]recur.Frequency{"daily": recur.Daily, "weekly": recur.Weekly,
		"monthly": recur.Monthly, "nth": recur.Monthly, "last": recur.Monthly,
		"yearly": recur.Yearly}
)

// repetition is a recurrence rule as the form represents it. The zero value means no recurrence.
type repetition struct {
	Kind            string
	Interval, Count int
	Until           string
	Days            [7]bool // weekdays of a weekly rule, from Monday, in the visitor's zone
}

// Kinds returns the kinds of recurrence that the form offers.
func (r repetition) Kinds() []string {
	if r.Kind == custom {
		return append([]string{custom}, repeatKinds...)
	}
	return repeatKinds
}

func readRepetition(q *collections.Request) repetition {
	r := repetition{Kind: q.Text("repeat")}
	if frequencies[r.Kind] == 0 {
		return r
	}
	r.Interval, r.Count = max(1, q.Number("interval")), max(0, q.Number("count"))
	r.Until = q.Text("until")
	for i := range r.Days {
		r.Days[i] = r.Kind == "weekly" && slices.Contains(q.Form["weekday"], strconv.Itoa(i))
	}
	return r
}

// mondayOf returns the weekday, in the event's zone, of instances that fall on the visitor's
// Monday.
func mondayOf(start calendar.Time, zone *time.Location) time.Weekday {
	return (time.Monday + start.Wall.Weekday() - start.In(zone).Weekday() + 7) % 7
}

func repetitionOf(master calendar.Event, zone *time.Location) repetition {
	if !master.Repeats() {
		return repetition{}
	}
	rule, _ := master.Rule()
	start := master.Start()
	r := repetition{Interval: max(1, rule.Interval), Count: rule.Count}
	if last, ends := groupware.LastDay(master, zone); ends {
		r.Until = last.Format(time.DateOnly)
	}
	if rule.Frequency == recur.Weekly {
		for _, d := range rule.Days {
			r.Days[(d.Weekday-mondayOf(start, zone)+7)%7] = true
		}
	}
	for _, r.Kind = range repeatKinds {
		if pattern(r.rule(start, zone), start.Wall) == pattern(rule, start.Wall) {
			return r
		}
	}
	return repetition{Kind: custom}
}

// pattern returns a string that is equal for rules that name the same days, ignoring interval and
// end.
func pattern(r recur.Rule, start time.Time) string {
	r = withoutImplied(r, start)
	r.Interval, r.Count, r.Until, r.WeekStart = 0, 0, "", 0
	r.Days = slices.SortedFunc(slices.Values(r.Days),
		func(a, b recur.Day) int { return int(a.Weekday - b.Weekday) })
	return r.String()
}

// withoutImplied removes the day and month from a rule if its start implies them.
func withoutImplied(r recur.Rule, start time.Time) recur.Rule {
	if len(r.Days) > 0 || !slices.Equal(r.MonthDays, []int{start.Day()}) {
		return r
	}
	if r.Frequency == recur.Monthly {
		r.MonthDays = nil
	} else if r.Frequency == recur.Yearly && slices.Equal(r.Months, []int{int(start.Month())}) {
		r.MonthDays, r.Months = nil, nil
	}
	return r
}

// rule converts the repetition to a recurrence rule without UNTIL.
func (r repetition) rule(start calendar.Time, zone *time.Location) recur.Rule {
	rule := recur.Rule{Frequency: frequencies[r.Kind], Count: r.Count}
	if r.Interval > 1 {
		rule.Interval = r.Interval
	}
	switch r.Kind {
	case "nth":
		rule.Days = []recur.Day{{Weekday: start.Wall.Weekday(), Nth: (start.Wall.Day() + 6) / 7}}
	case "last":
		rule.Days = []recur.Day{{Weekday: start.Wall.Weekday(), Nth: -1}}
	}
	for i, chosen := range r.Days {
		weekday := (mondayOf(start, zone) + time.Weekday(i)) % 7
		if chosen {
			rule.Days = append(rule.Days, recur.Day{Weekday: weekday})
		}
	}
	return rule
}

func (r repetition) set(master calendar.Event, zone *time.Location) error {
	start := master.Start()
	rule := r.rule(start, zone)
	if old, has := master.Rule(); has {
		rule.WeekStart = old.WeekStart
	}
	if r.Until != "" {
		last, ok := parseDate(r.Until)
		end := moment(last.Add(day-time.Second), zone)
		if !ok || r.Count > 0 || end.Before(start.In(zone)) {
			return collections.Invalid("calendar.bad-until")
		}
		rule.Until = start.MovedTo(end).Key()
	}
	if _, err := recur.Parse(rule.String()); err != nil && r.Kind != "" {
		return collections.Invalid("calendar.bad-rule")
	}
	master.SetRule(rule)
	return nil
}

// shiftRule adjusts the days named in a rule after its master has moved by some days. It returns an
// error if the result, such as "the day after the second Tuesday", cannot be expressed.
func shiftRule(master calendar.Event, days int) error {
	r, has := master.Rule()
	if !has {
		return nil
	}
	r = withoutImplied(r, master.Start().Wall.AddDate(0, 0, -days))
	if len(slices.Concat(r.MonthDays, r.YearDays, r.Weeks, r.Months, r.Position)) > 0 ||
		len(r.Days) > 0 && r.Frequency > recur.Weekly {
		return collections.Invalid("calendar.bad-rule")
	}
	ahead := days%7 + 7
	for i, d := range r.Days {
		r.Days[i].Weekday = (d.Weekday + time.Weekday(ahead)) % 7
	}
	if r.Interval > 1 && len(r.Days) > 1 {
		r.WeekStart = (r.WeekStart + ahead) % 7
	}
	master.SetRule(r)
	return nil
}

func (r repetition) describe(d dates) string {
	switch r.Kind {
	case "":
		return ""
	case custom:
		return d.visit.T("calendar.repeat-custom")
	}
	every := "mail.every-" + strings.ToLower(frequencies[r.Kind].String())
	parts := []string{d.visit.N(every, r.Interval)}
	for i, chosen := range r.Days {
		if chosen {
			parts = append(parts, d.word("date.weekdays", (i+1)%7))
		}
	}
	if last, ends := parseDate(r.Until); ends {
		parts = append(parts, d.visit.T("mail.until", d.date(last)))
	} else if r.Count > 0 {
		parts = append(parts, d.visit.N("mail.times", r.Count))
	}
	return strings.Join(parts, ", ")
}
