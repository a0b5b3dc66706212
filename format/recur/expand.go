package recur

import (
	"iter"
	"slices"
	"time"
)

// Budget is the number of steps that expansion may still take. A step examines one day or instance.
type Budget int

// Spend deducts steps and reports whether the budget covered them.
func (b *Budget) Spend(steps int) bool {
	*b -= Budget(steps)
	return !b.Exhausted()
}

// Exhausted reports whether an expansion was cut short.
func (b *Budget) Exhausted() bool { return *b < 0 }

// Lengths in seconds.
const (
	minute = 60
	hour   = 60 * minute
	day    = 24 * hour
	week   = 7 * day
)

var lengths = [...]int64{Secondly: 1, Minutely: minute, Hourly: hour, Daily: day, Weekly: week}

func at(seconds int64) time.Time { return time.Unix(seconds, 0).UTC() }

// floor rounds down to a multiple, also before 1970.
func floor(n, unit int64) int64 { return n - (n%unit+unit)%unit }

// After yields, in order, the instances that follow start and lie between from and to, both
// included. start itself is the first instance of every series, and counts for COUNT.
func (r Rule) After(start, from, to time.Time, budget *Budget) iter.Seq[time.Time] {
	return r.instances(start, true, from, to, budget)
}

func (r Rule) instances(
	start time.Time, startIsFirst bool, from, to time.Time, budget *Budget,
) iter.Seq[time.Time] {
	if end, ok := r.End(); ok && end.Before(to) {
		to = end
	}
	return func(yield func(time.Time) bool) {
		period, count, earliest := int64(0), 0, start.Unix()
		if startIsFirst {
			count, earliest = 1, earliest+1
		}
		if budget.Exhausted() || startIsFirst && r.Count == 1 {
			return
		}
		x := expansion{Rule: r.filled(start), start: start, budget: budget}
		if x.offsets = x.times(); !budget.Spend(len(x.offsets)) {
			return
		}
		if r.Count == 0 { // no COUNT, so periods before from can be skipped
			period = max(0, x.periodOf(from))
		}
		for t := range x.candidates(period, to.Unix()) {
			if t < earliest {
				continue
			}
			count++
			if t > to.Unix() || t >= from.Unix() && !yield(at(t)) || count == r.Count {
				return
			}
		}
	}
}

// Includes reports whether the rule generates t. Here start is an instance only if it matches the
// rule, as for an EXRULE (RFC 2445, 4.8.5.2).
func (r Rule) Includes(start, t time.Time, budget *Budget) bool {
	for range r.instances(start, false, t, t, budget) {
		return true
	}
	return false
}

// filled returns the rule with its unspecified parts taken from start.
func (r Rule) filled(start time.Time) Rule {
	r.Interval = max(r.Interval, 1)
	switch {
	case len(r.Days)+len(r.MonthDays)+len(r.YearDays) > 0 || r.Frequency < Weekly:
	case r.Frequency == Weekly || len(r.Weeks) > 0:
		r.Days = []Day{{Weekday: start.Weekday()}}
	default:
		r.MonthDays = []int{start.Day()}
	}
	// Windows and Google write birthdays as FREQ=YEARLY;BYMONTHDAY=16, and mean one day a year.
	numbered := slices.ContainsFunc(r.Days, func(d Day) bool { return d.Nth != 0 })
	if r.Frequency == Yearly && len(r.MonthDays) > 0 && !numbered &&
		len(r.Months)+len(r.Weeks)+len(r.YearDays) == 0 {
		r.Months = []int{int(start.Month())}
	}
	return r
}

// expansion iterates over a rule's periods. Period 0 contains the start.
type expansion struct {
	Rule
	start   time.Time
	offsets []int64 // of the instances within a day, or within a shorter period
	budget  *Budget
}

func (x *expansion) times() (offsets []int64) {
	within := func(unit Frequency, listed []int, ofStart int) []int {
		switch {
		case x.Frequency <= unit:
			return []int{0}
		case len(listed) == 0:
			return []int{ofStart}
		}
		return listed
	}
	for _, h := range within(Hourly, x.Hours, x.start.Hour()) {
		for _, m := range within(Minutely, x.Minutes, x.start.Minute()) {
			for _, s := range within(Secondly, x.Seconds, x.start.Second()) {
				offsets = append(offsets, int64(h*hour+m*minute+s))
			}
		}
	}
	return offsets
}

func (x *expansion) bounds(period int64) (begin, end int64) {
	n := period * int64(x.Interval)
	switch x.Frequency {
	case Yearly:
		year := x.firstYear() + int(n)
		return x.newYear(year), x.newYear(year + 1)
	case Monthly:
		first := time.Date(x.start.Year(), x.start.Month()+time.Month(n), 1, 0, 0, 0, 0, time.UTC)
		return first.Unix(), first.AddDate(0, 1, 0).Unix()
	case Weekly:
		begin = x.weekOf(x.start)
	default:
		begin = floor(x.start.Unix(), lengths[x.Frequency])
	}
	return begin + n*lengths[x.Frequency], begin + (n+1)*lengths[x.Frequency]
}

// periodOf returns the last period that begins no later than t.
func (x *expansion) periodOf(t time.Time) int64 {
	years := t.Year() - x.start.Year()
	switch x.Frequency {
	case Yearly:
		return int64((x.yearOf(t) - x.firstYear()) / x.Interval)
	case Monthly:
		return int64((12*years + int(t.Month()-x.start.Month())) / x.Interval)
	}
	begin, end := x.bounds(0)
	return (t.Unix() - begin) / (end - begin) / int64(x.Interval)
}

// yearOf returns the year that t counts for. With BYWEEKNO a year consists of whole weeks, so it
// can begin in December or end in January.
func (x *expansion) yearOf(t time.Time) int {
	if len(x.Weeks) == 0 {
		return t.Year()
	}
	return at(x.weekOf(t) + 3*day).Year()
}

// firstYear returns the year from which INTERVAL counts.
func (x *expansion) firstYear() int {
	if x.hasWeek(x.start) {
		return x.yearOf(x.start)
	}
	return x.start.Year()
}

// newYear returns the start of a year as [expansion.yearOf] counts it, in Unix seconds.
func (x *expansion) newYear(year int) int64 {
	if len(x.Weeks) == 0 {
		return time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC).Unix()
	}
	return x.weekOf(time.Date(year, 1, 4, 0, 0, 0, 0, time.UTC))
}

// weekOf returns the start of t's week, in Unix seconds.
func (x *expansion) weekOf(t time.Time) int64 {
	return floor(t.Unix(), day) - int64((int(t.Weekday())+13-x.WeekStart)%7)*day
}

func (x *expansion) candidates(period, last int64) iter.Seq[int64] {
	return func(yield func(int64) bool) {
		var days []int64
		for ; x.budget.Spend(1 + len(x.Position)); period++ {
			begin, end := x.bounds(period)
			if begin > last {
				return
			}
			if unit := x.excluded(at(begin)); unit > 0 {
				period = x.periodOf(at(floor(begin, unit) + unit - 1))
				continue
			}
			days = x.appendDays(days[:0], begin, end)
			each := len(x.offsets)
			for i := range x.positions(len(days) * each) {
				if !x.budget.Spend(1) || !yield(days[i/each]+x.offsets[i%each]) {
					return
				}
			}
		}
	}
}

// excluded returns, for frequencies below daily, the length in seconds of the largest unit around t
// that has no instance, or 0.
func (x *expansion) excluded(t time.Time) int64 {
	switch {
	case x.Frequency >= Daily:
	case !x.hasDay(t):
		return day
	case !allows(x.Hours, t.Hour(), 24):
		return hour
	case x.Frequency <= Minutely && !allows(x.Minutes, t.Minute(), 60):
		return minute
	case x.Frequency == Secondly && !allows(x.Seconds, t.Second(), 60):
		return 1
	}
	return 0
}

func (x *expansion) appendDays(days []int64, begin, end int64) []int64 {
	for d := begin; d < end && x.budget.Spend(1); d += day {
		if t := at(d); !allows(x.Months, int(t.Month()), 12) {
			d += int64(daysInMonth(t)-t.Day()) * day
		} else if x.hasDay(t) {
			days = append(days, d)
		}
	}
	return days
}

// positions yields the indexes that BYSETPOS selects among a period's n instances.
func (x *expansion) positions(n int) iter.Seq[int] {
	if len(x.Position) == 0 {
		return func(yield func(int) bool) {
			for i := 0; i < n && yield(i); i++ {
			}
		}
	}
	var chosen []int
	for _, p := range x.Position {
		if p < 0 {
			p += n + 1
		}
		if 1 <= p && p <= n {
			chosen = append(chosen, p-1)
		}
	}
	slices.Sort(chosen)
	return slices.Values(slices.Compact(chosen))
}

// allows reports whether list is empty or contains position nth, counted from either end of a range
// of the given length.
func allows(list []int, nth, of int) bool {
	return len(list) == 0 || slices.Contains(list, nth) || slices.Contains(list, nth-of-1)
}

func daysInMonth(t time.Time) int {
	return time.Date(t.Year(), t.Month()+1, 0, 0, 0, 0, 0, time.UTC).Day()
}

func daysInYear(t time.Time) int {
	return time.Date(t.Year(), 12, 31, 0, 0, 0, 0, time.UTC).YearDay()
}

// inWeeks converts "day nth of a period" to that weekday's ordinal and its count in the period.
func inWeeks(nth, of int) (int, int) { return (nth + 6) / 7, (nth+6)/7 + (of-nth)/7 }

func (x *expansion) hasDay(t time.Time) bool {
	return allows(x.Months, int(t.Month()), 12) && x.hasWeekday(t) && x.hasWeek(t) &&
		allows(x.MonthDays, t.Day(), daysInMonth(t)) &&
		allows(x.YearDays, t.YearDay(), daysInYear(t))
}

// hasWeek reports whether t matches BYWEEKNO. A week is numbered by its fourth day, as in ISO 8601.
func (x *expansion) hasWeek(t time.Time) bool {
	if len(x.Weeks) == 0 {
		return true
	}
	fourth := at(x.weekOf(t) + 3*day)
	nth, of := inWeeks(fourth.YearDay(), daysInYear(fourth))
	return allows(x.Weeks, nth, of)
}

func (x *expansion) hasWeekday(t time.Time) bool {
	if len(x.Days) == 0 {
		return true
	}
	nth, of := inWeeks(t.Day(), daysInMonth(t))
	if x.Frequency == Yearly && len(x.Months) == 0 {
		nth, of = inWeeks(t.YearDay(), daysInYear(t))
	}
	weekday := t.Weekday()
	return slices.ContainsFunc(x.Days, func(d Day) bool {
		return d.Weekday == weekday &&
			(d.Nth == 0 || x.Frequency < Monthly || d.Nth == nth || d.Nth == nth-of-1)
	})
}
