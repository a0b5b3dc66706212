package quick

import (
	"slices"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
)

var (
	isoDate    = lazyregexp.New(`^(\d{4})-(\d\d)-(\d\d)$`)
	dottedDate = lazyregexp.New(`^(\d\d?)\.(\d\d?)\.(\d{4})?$`)
	ordinal    = lazyregexp.New(`^(\d\d?)(?:\.|st|nd|rd|th|er)?$`)

	// daySets has the days of [Words.DaySets].
	daySets = [][]time.Weekday{
		{time.Monday, time.Tuesday, time.Wednesday, time.Thursday, time.Friday},
		{time.Saturday, time.Sunday},
	}
)

// day reads a date, "tomorrow", "in 3 days", "next week" or weekdays.
func (p *parser) day() int {
	date, words := p.calendarDate(0)
	exact := true
	if ahead, n := p.phrase(p.Relative, 0); n > 0 {
		date, words = p.today.AddDate(0, 0, ahead), n
	} else if d, end := p.period(1); end > 0 && has(p.In, p.word(0)) {
		date, words, exact = d.after(p.today), end, d.unit == days
	} else if p.isNextWeek(0, 1) || p.isNextWeek(1, 0) {
		date, words, exact = p.today.AddDate(0, 0, 7-int(p.today.Weekday()+6)%7), 2, false
	}
	if words == 0 || p.exact {
		return p.namedDays()
	}
	p.date, p.Dated, p.exact = date, true, exact
	return words
}

func (p *parser) isNextWeek(next, week int) bool {
	return has(p.Next, p.word(next)) && index(p.Periods, p.word(week)) == weeks
}

// calendarDate reads a day with its month at a word. It returns the position after that, or 0.
func (p *parser) calendarDate(at int) (time.Time, int) {
	if m := isoDate.FindStringSubmatch(p.word(at)); m != nil {
		return p.on(number(m[1]), number(m[2]), number(m[3]), at+1)
	}
	if m := dottedDate.FindStringSubmatch(p.word(at)); m != nil {
		return p.on(number(m[3]), number(m[2]), number(m[1]), at+1)
	}
	for _, i := range [][2]int{{at, p.behindFiller(at + 1)}, {at + 1, at}} { // 5 May, 5 de mayo; May 5
		m, month := ordinal.FindStringSubmatch(p.word(i[0])), index(p.Months, p.word(i[1]))+1
		if m == nil || month == 0 {
			continue
		}
		end := max(i[0], i[1]) + 1
		third := p.behindFiller(end)
		if year := number(p.word(third)); year >= 1900 && year < 2200 {
			return p.on(year, month, number(m[1]), third+1)
		}
		return p.on(0, month, number(m[1]), end)
	}
	return time.Time{}, 0
}

// behindFiller returns i, or i+1 if word i joins the parts of a date. In "at 5 on May 7", "on" does
// not.
func (p *parser) behindFiller(i int) int {
	if has(p.Fillers, p.word(i)) && !ordinal.MatchString(p.word(i+2)) {
		return i + 1
	}
	return i
}

// on returns a date and end, or 0 if the date is invalid. Year 0 means the next
// such day.
func (p *parser) on(year, month, dayOfMonth, end int) (time.Time, int) {
	in := func(year int) time.Time {
		return time.Date(year, time.Month(month), dayOfMonth, 0, 0, 0, 0, time.UTC)
	}
	if year == 0 {
		if year = p.today.Year(); in(year).Before(p.today) {
			year++
		}
	}
	if int(in(year).Month()) != month {
		return time.Time{}, 0
	}
	return in(year), end
}

// namedDays reads "Friday", "next Friday", "Mondays and Fridays" and "Mon-Fri".
func (p *parser) namedDays() int {
	at := p.skip(p.Next, 0)
	list := p.weekdayList(at)
	if list.end == at || p.weekdays != nil || p.monthDay != 0 {
		return 0
	}
	end := list.end
	if !has(p.Periods, p.word(end+1)) {
		end = p.skip(p.Next, end) // vendredi prochain
	}
	if (at > 0 || end > list.end) && !p.Dated {
		p.date = p.today.Add(day)
	}
	if list.habit && p.Repeat == "" {
		p.Repeat = frequencies[weeks]
	}
	p.weekdays, p.dayRange, p.dayWords, p.Dated = list.days, list.ranged, p.quote(end), true
	return end
}

// weekdayList is a sequence of weekdays in a line.
type weekdayList struct {
	days          []time.Weekday
	end           int // the position after it
	habit, ranged bool
}

// add appends a weekday and, if through is set, the days between the last one and it.
func (l *weekdayList) add(weekday time.Weekday, through bool) {
	next := weekday
	if through {
		next, l.ranged = (l.days[len(l.days)-1]+1)%7, true
	}
	for done := false; !done; next = (next + 1) % 7 {
		done = next == weekday
		if !slices.Contains(l.days, next) {
			l.days = append(l.days, next)
		}
	}
}

func (p *parser) weekdayList(at int) weekdayList {
	l := weekdayList{end: at}
	for through := false; p.addWeekdays(&l, at, through); {
		at = p.skip(p.To+" - –", l.end)
		if through = at > l.end; !through {
			at = p.skip(p.Every, p.skip(p.And+" &", l.end))
		}
	}
	return l
}

// addWeekdays adds "Mondays", "weekends", "Monday", "Mon-Fri" or "Mon/Wed" at a word to a list, and
// reports whether there was one.
func (p *parser) addWeekdays(l *weekdayList, at int, through bool) bool {
	if i, words := p.phrase(p.Habits, at); i >= 0 && i < 7+len(daySets) {
		named := []time.Weekday{time.Weekday(i)}
		if i >= 7 {
			named = daySets[i-7]
		}
		for _, weekday := range named {
			l.add(weekday, through)
		}
		l.habit, l.end = true, at+words
		return true
	}
	word := strings.TrimPrefix(p.word(at), "و") // Arabic joins "and" to the next word
	names := strings.FieldsFunc(word, func(r rune) bool { return strings.ContainsRune("-–/,", r) })
	if len(names) == 0 || slices.ContainsFunc(names, func(name string) bool { return !has(p.Weekdays, name) }) {
		return false
	}
	for _, name := range names {
		l.add(time.Weekday(index(p.Weekdays, name)%7), through)
		through = len(names) == 2 && strings.ContainsAny(word, "-–")
	}
	l.end = at + 1
	return true
}
