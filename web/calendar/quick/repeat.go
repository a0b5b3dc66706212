package quick

import (
	"slices"
	"time"
)

// The units of a period, in the order of [Words.Periods].
const (
	days = iota
	weeks
	months
	years
)

var frequencies = []string{days: "daily", weeks: "weekly", months: "monthly", years: "yearly"}

// period is a number of days, weeks, months or years.
type period struct{ n, unit int }

// after returns the day that is the period after date, or the end of a month that lacks that day.
func (d period) after(date time.Time) time.Time {
	if d.unit <= weeks {
		return date.AddDate(0, 0, d.n*[]int{days: 1, weeks: 7}[d.unit])
	}
	later := date.AddDate(0, d.n*[]int{months: 1, years: 12}[d.unit], 0)
	if later.Day() != date.Day() {
		return later.AddDate(0, 0, -later.Day())
	}
	return later
}

// period reads "week", "3 weeks" or "fortnight" at a word. It returns the position after that, or 0.
func (p *parser) period(at int) (period, int) {
	n, list := p.count(at), p.Periods
	if n > 0 {
		at++
	} else if has(p.Pairs, p.word(at)) {
		n, list = 2, p.Pairs
	}
	if unit := index(list, p.word(at)); unit >= 0 && unit <= years {
		return period{max(n, 1), unit}, at + 1
	}
	return period{}, 0
}

// repeatEvery sets the recurrence and returns words, or returns 0 if there is a different one.
func (p *parser) repeatEvery(d period, words int) int {
	if p.Repeat != "" && p.Repeat != frequencies[d.unit] {
		return 0
	}
	p.Repeat = frequencies[d.unit]
	if d.n > 1 {
		p.Interval = d.n
	}
	return words
}

// every reads "every 2 weeks" and "every weekday". Of "every other Monday", "every morning" and
// "every 5 May" it leaves the last part to the next reader.
func (p *parser) every() int {
	at, n := p.skip(p.Every, 0), 1
	if at == 0 {
		return 0
	}
	if _, end := p.calendarDate(at); end > 0 {
		return p.repeatEvery(period{1, years}, at)
	}
	if nth := index(p.Ordinals, p.word(at)); nth > 1 {
		at, n = at+1, nth
	}
	if set, words := p.phrase(p.DaySets, at); set >= 0 && set < len(daySets) && p.Repeat == "" {
		p.weekdays = daySets[set]
		return p.repeatEvery(period{n, weeks}, at+words)
	}
	if first := p.skip(p.Fillers, at); p.weekdayList(first).end > first {
		return p.repeatEvery(period{n, weeks}, first)
	}
	if d, end := p.period(at); end > 0 {
		return p.repeatEvery(period{n * d.n, d.unit}, end)
	}
	if index(p.Relative, p.word(at)) == 1 { // "tomorrow" is also "morning" in German and Spanish
		p.hint = "am"
		return p.repeatEvery(period{n, days}, at+1)
	}
	if has(p.Halves, p.word(at)) {
		return p.repeatEvery(period{n, days}, at)
	}
	return 0
}

// adverb reads "weekly", unless it describes the next word, as in "weekly report".
func (p *parser) adverb() int {
	if words := p.skip(p.Biweekly, 0); words > 0 {
		return p.repeatEvery(period{2, weeks}, words)
	}
	unit, at := index(p.Repeats, p.word(0)), 1
	if unit < 0 || unit > years {
		return 0
	}
	for has(p.Fillers, p.word(at)) {
		at++
	}
	ahead := *p
	ahead.rest, ahead.Repeat = p.rest[at:], frequencies[unit]
	if !p.follows && len(ahead.rest) > 0 && ahead.rest[0][0] != '@' && ahead.understand() == 0 {
		return 0
	}
	return p.repeatEvery(period{1, unit}, 1)
}

// nthWeekday reads "first Monday of every month", "every last Friday", and "second Tuesday" in a
// monthly series.
func (p *parser) nthWeekday() int {
	at := p.skip(p.Every, 0)
	nth, weekday := index(p.Ordinals, p.word(at)), index(p.Weekdays, p.word(at+1))
	if nth < 0 { // Arabic may put the ordinal last
		nth, weekday = index(p.Ordinals, p.word(at+1)), index(p.Weekdays, p.word(at))
	}
	end := p.skip(p.OfMonth, at+2)
	monthly := end > at+2 || p.Repeat == frequencies[months] || at > 0 && nth <= 1
	if nth < 0 || nth > 4 || weekday < 0 || !monthly || p.weekdays != nil || p.monthDay != 0 ||
		p.repeatEvery(period{1, months}, end) == 0 {
		return 0
	}
	p.Nth, p.weekdays = nth, []time.Weekday{time.Weekday(weekday % 7)}
	if nth == 0 {
		p.Nth = -1
	}
	return end
}

// dayOfMonth reads "15th of every month", and "15th" in a monthly series.
func (p *parser) dayOfMonth() int {
	m, end := ordinal.FindStringSubmatch(p.word(0)), p.skip(p.OfMonth, 1)
	if m == nil || number(m[1]) < 1 || number(m[1]) > 31 || p.monthDay != 0 || p.weekdays != nil {
		return 0
	}
	_, suffix, _ := p.clock(p.word(0), p.word(1))
	if end == 1 && (p.Repeat != frequencies[months] || suffix > 0 || has(p.Units+" "+p.Periods, p.word(1))) ||
		p.repeatEvery(period{1, months}, end) == 0 {
		return 0
	}
	p.monthDay = number(m[1])
	return end
}

// instances reads "10 times".
func (p *parser) instances() int {
	if p.Repeat == "" || p.count(0) == 0 || !has(p.Times, p.word(1)) {
		return 0
	}
	p.Count = p.count(0)
	return 2
}

// until reads the last day of a series or of a long event: "until 5 May".
func (p *parser) until() int {
	at := p.skip(p.To+" - –", 0)
	if at == 0 || !p.Dated && p.Repeat == "" {
		return 0
	}
	last := parser{Words: p.Words, today: p.date, date: p.date, rest: p.rest[p.skip(p.Fillers, at):]}
	words := last.day()
	if words == 0 {
		return 0
	}
	last.settleDate()
	p.Until = last.date
	return len(p.rest) - len(last.rest) + words
}

// fallsOn reports whether a date has the weekday or the day of the month that the line names.
func (p *parser) fallsOn(date time.Time) bool {
	switch {
	case p.monthDay != 0:
		return date.Day() == p.monthDay
	case p.weekdays == nil:
		return true
	case p.Repeat == "":
		return date.Weekday() == p.weekdays[0]
	case p.Nth > 0 && (date.Day()+6)/7 != p.Nth, p.Nth < 0 && date.AddDate(0, 0, 7).Day() > 7:
		return false
	}
	return slices.Contains(p.weekdays, date.Weekday())
}

// settleDate moves the date to the first day that fits the line.
func (p *parser) settleDate() {
	several := len(p.weekdays) > 1
	if several && p.Repeat == frequencies[days] && p.Interval == 0 { // daily, Monday to Friday
		p.Repeat = frequencies[weeks]
	}
	if p.Repeat == "" && p.exact && !p.fallsOn(p.date) {
		p.Unclear = append(p.Unclear, p.dayWords)
		return
	}
	for !p.fallsOn(p.date) {
		p.date = p.date.Add(day)
	}
	switch {
	case !several:
	case p.Repeat == "" && p.dayRange && !p.Timed:
		p.lasts = period{len(p.weekdays), days}
	case p.Repeat == "":
		p.Repeat = frequencies[weeks]
		if p.Until.IsZero() && p.lasts.n == 0 {
			p.Count = len(p.weekdays)
		}
	case p.Repeat != frequencies[weeks]:
		p.Unclear = append(p.Unclear, p.dayWords)
	}
	for _, weekday := range p.weekdays {
		p.Days[weekday] = p.Repeat == frequencies[weeks]
	}
}

// settleEnd applies "for 3 weeks" and "until 5 May" to the series, or else to the event.
func (p *parser) settleEnd() {
	switch {
	case p.lasts.n > 0 && p.Repeat != "" && p.lasts.unit >= slices.Index(frequencies, p.Repeat):
		p.Until = p.lasts.after(p.date).Add(-day)
	case p.lasts.n > 0:
		p.End = p.lasts.after(p.Start)
	case p.Repeat == "" && p.Until.After(p.date):
		p.End = p.End.Add(p.Until.Sub(p.date))
	}
	if p.Repeat == "" {
		p.Until = time.Time{}
	}
}
