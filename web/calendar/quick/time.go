package quick

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
)

var (
	amount    = lazyregexp.New(`^(\d{1,3}(?:[.,]\d\d?)?)(\pL*)$`)
	clockTime = lazyregexp.New(`^([01]?\d|2[0-4])(?:([:h.])([0-5]\d))?(am|pm|h)?$`)
	undotted  = strings.NewReplacer("a.m.", "am", "p.m.", "pm", "a.m", "am", "p.m", "pm")

	units  = []time.Duration{time.Minute, time.Hour, day}
	halves = []string{"am", "pm"}
)

// duration reads "90 min", "2h" and "3 weeks".
func (p *parser) duration() int {
	if d, end := p.period(0); end > 0 && (d.n > 1 || number(p.word(0)) == 1) && p.lasts.n == 0 {
		if d.unit > days && end < len(p.rest) && !p.Dated && p.Repeat == "" { // 2 year review
			return 0
		}
		p.lasts = d
		return end
	}
	m := amount.FindStringSubmatch(p.word(0))
	if m == nil || p.length != 0 || p.ranged {
		return 0
	}
	unit, words := index(p.Units, m[2]), 1
	if m[2] == "" {
		unit, words = index(p.Units, p.word(1)), 2
	}
	if m[2] == "h" && p.Timed { // in French, the first "2h" is a time
		unit = slices.Index(units, time.Hour)
	}
	if unit < 0 || unit >= len(units) || !p.Timed && p.follows && has(p.OClock, p.word(1)) {
		return 0
	}
	n, _ := strconv.ParseFloat(strings.Replace(m[1], ",", ".", 1), 64) // a valid number
	p.length, p.lengthWords = time.Duration(n*float64(units[unit])), p.quote(words)
	return words
}

// clock is a time of day as it was written.
type clock struct {
	time    time.Duration
	half    string // am, pm or empty
	certain bool   // clearly a time, not just a number
	open    bool   // it could be before or after noon
}

// in returns the time of day, assuming the given am or pm unless c has its own.
func (c clock) in(half string) time.Duration {
	if c.half != "" {
		half = c.half
	}
	switch {
	case half == "" || c.time >= 13*time.Hour:
		return c.time
	case half == "am":
		return c.time % (day / 2)
	}
	return c.time%(day/2) + day/2
}

// clock parses a time. taken is 1 if the following word is part of it.
func (p *parser) clock(text, behind string) (c clock, taken int, ok bool) {
	if i := index(p.Noon, text); i >= 0 {
		return clock{time: time.Duration(i+1) * day / 2, certain: true}, 0, true
	}
	if n := index(p.Numbers, text) + 1; n > 1 { // "one" is often an article
		text = strconv.Itoa(n)
	}
	m := clockTime.FindStringSubmatch(undotted.Replace(text))
	if m == nil {
		return c, 0, false
	}
	c.time = time.Duration(number(m[1])*60+number(m[3])) * time.Minute
	c.half, behind = strings.TrimSuffix(m[4], "h"), undotted.Replace(behind)
	if behind == "pm" || behind == "am" && !has(p.Fillers, behind) { // "am" is a German word
		c.half, taken = behind, 1
	} else if has(p.OClock, behind) {
		taken = 1
	}
	c.certain = m[2] != "" && m[2] != "." || m[4] != "" || taken > 0
	c.open = c.half == "" && text[0] != '0' && c.time < day/2
	return c, taken, true
}

// times reads "12:30", "at 9", "1-2pm" and "14 to 15:30".
func (p *parser) times() int {
	at := p.skip(p.At, 0)
	if p.word(0) == "@" && len(p.rest) == 2 { // too short for a street address
		at = 1
	}
	if _, end := p.calendarDate(at); end > 0 { // from 5 May
		return 0
	}
	first, second, joined := strings.Cut(strings.Replace(p.word(at), "–", "-", 1), "-")
	from, taken, ok := p.clock(first, p.word(at+1))
	words := at + 1 + taken
	behind := words
	if joined {
		from, _, _ = p.clock(first, "")
		behind = at + 1
	} else if next := p.skip(p.To+" - –", words); next > words {
		if _, end := p.calendarDate(next); end == 0 {
			next = p.skip(p.At, next)
			second, behind = p.word(next), next+1
		}
	}
	to, taken, ranged := p.clock(second, p.word(behind))
	certain := at > 0 || from.certain || to.certain || p.skip(p.Halves, words) > words ||
		(p.Dated || p.Repeat != "") && (ranged || p.follows && len(p.rest) == 1)
	if !ok || p.Timed || joined && !ranged || !certain {
		return 0
	}
	p.from, p.to, p.ranged, p.Timed = from, to, ranged, true
	if !ranged {
		return words
	}
	return behind + taken
}

// halfOfDay reads "in the evening", and "evening" after a day or a time.
func (p *parser) halfOfDay() int {
	i, words := p.phrase(p.Halves, 0)
	if i < 0 || words == 1 && !p.follows {
		return 0
	}
	p.half, p.halfWords = halves[i%2], p.quote(words)
	return words
}

// noteHint remembers a word such as "dinner".
func (p *parser) noteHint() {
	i, _ := p.phrase(p.Hints, 0)
	if i = max(i, index(p.Halves, p.word(0))); i >= 0 && p.hint == "" {
		p.hint = halves[i%2]
	}
}

// startTime returns the time of day at which the event begins.
func (p *parser) startTime() time.Duration {
	from := p.from
	switch {
	case !from.open:
		return from.in("")
	case p.to.half != "" && from.in(p.to.half) > p.to.in(""): // 11-1pm
		return (from.in(p.to.half) + day/2) % day
	case p.to.half != "" || p.half != "" || p.to.time > day/2 && p.to.time < day:
		p.Guessed = p.half == "pm" && from.time < 3*time.Hour // at 1 at night
		return from.in(cmp.Or(p.to.half, p.half))
	}
	early := from.time < 6*time.Hour || from.time < 7*time.Hour && !from.certain
	if p.hint == "pm" || p.hint == "" && early {
		p.Guessed = true
		return from.in("pm")
	}
	p.Guessed = p.hint == "" && !p.ranged && (from.time < 9*time.Hour || !from.certain)
	return from.time
}

// settleTimes sets the start and the end on the date.
func (p *parser) settleTimes() {
	if !p.Timed {
		p.Start, p.End = p.date, p.date.Add(max(day, p.length.Truncate(day)))
		if p.half != "" {
			p.Unclear = append(p.Unclear, p.halfWords)
		}
		if p.length%day != 0 {
			p.Unclear = append(p.Unclear, p.lengthWords)
		}
		return
	}
	from := p.startTime()
	if p.ranged {
		p.length = (p.to.in("") - from + 2*day) % day
		if p.to.half == "" && p.to.time <= day/2 && p.length > day/2 { // 9-5
			p.length -= day / 2
		}
	}
	p.Start = p.date.Add(from)
	p.End = p.Start.Add(cmp.Or(p.length, time.Hour))
}
