package quick

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

var (
	isoDate    = regexp.MustCompile(`^(\d{4})-(\d\d)-(\d\d)$`)
	dottedDate = regexp.MustCompile(`^(\d\d?)\.(\d\d?)\.(\d{4})?$`)
	ordinal    = regexp.MustCompile(`^(\d\d?)(?:\.|st|nd|rd|th|er)?$`)
	amount     = regexp.MustCompile(`^(\d{1,3}(?:[.,]\d\d?)?)(\pL*)$`)
	clockTime  = regexp.MustCompile(`^([01]?\d|2[0-4])(?:[:h]([0-5]\d))?(am|pm|h)?$`)

	units = []time.Duration{time.Minute, time.Hour, day}
)

func (p *parser) day() int {
	if m := isoDate.FindStringSubmatch(p.word(0)); m != nil {
		return p.on(number(m[1]), number(m[2]), number(m[3]), 1)
	}
	if m := dottedDate.FindStringSubmatch(p.word(0)); m != nil {
		return p.on(number(m[3]), number(m[2]), number(m[1]), 1)
	}
	second := p.behindFiller(1)
	for _, at := range [][2]int{{0, second}, {1, 0}} { // 5 May, 5 de mayo; May 5
		m, month := ordinal.FindStringSubmatch(p.word(at[0])), index(p.Months, p.word(at[1]))+1
		if m == nil || month == 0 {
			continue
		}
		third := p.behindFiller(second + 1)
		if year := number(p.word(third)); year >= 1900 && year < 2200 {
			return p.on(year, month, number(m[1]), third+1)
		}
		return p.on(0, month, number(m[1]), second+1)
	}
	return p.namedDay()
}

// behindFiller returns i, or i+1 if word i joins the parts of a date. In "at 5 on May 7", "on" does
// not.
func (p *parser) behindFiller(i int) int {
	if has(p.Fillers, p.word(i)) && !ordinal.MatchString(p.word(i+2)) {
		return i + 1
	}
	return i
}

// on sets the date and returns words, or returns 0 if the date is invalid. Year 0 means the next
// such day.
func (p *parser) on(year, month, dayOfMonth, words int) int {
	in := func(year int) time.Time {
		return time.Date(year, time.Month(month), dayOfMonth, 0, 0, 0, 0, time.UTC)
	}
	if year == 0 {
		if year = p.today.Year(); in(year).Before(p.today) {
			year++
		}
	}
	if int(in(year).Month()) != month {
		return 0
	}
	p.date, p.Dated = in(year), true
	return words
}

func (p *parser) namedDay() int {
	ahead, words := index(p.Relative, p.word(0)+"_"+p.word(1)), 2
	if ahead < 0 {
		ahead, words = index(p.Relative, p.word(0)), 1
	}
	name, next := p.word(0), 0
	if has(p.Next, name) {
		name, next = p.word(1), 1
	}
	if weekday := index(p.Weekdays, name); weekday >= 0 {
		ahead, words = (weekday-int(p.today.Weekday())+7-next)%7+next, next+1
	}
	if ahead < 0 || p.Dated {
		return 0
	}
	p.date, p.Dated = p.today.AddDate(0, 0, ahead), true
	return words
}

func (p *parser) duration() int {
	m := amount.FindStringSubmatch(p.word(0))
	if m == nil || p.length != 0 {
		return 0
	}
	unit, words := index(p.Units, m[2]), 1
	if m[2] == "" {
		unit, words = index(p.Units, p.word(1)), 2
	}
	if unit < 0 || unit >= len(units) {
		return 0
	}
	n, _ := strconv.ParseFloat(strings.Replace(m[1], ",", ".", 1), 64) // a valid number
	p.length = time.Duration(n * float64(units[unit]))
	return words
}

// clock is a time of day as it was written.
type clock struct {
	time    time.Duration
	half    string // am, pm or empty
	certain bool   // clearly a time, not just a number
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
	m := clockTime.FindStringSubmatch(text)
	if m == nil {
		return c, 0, false
	}
	c.time = time.Duration(number(m[1])*60+number(m[2])) * time.Minute
	if c.half = strings.TrimSuffix(m[3], "h"); behind == "am" || behind == "pm" {
		if !has(p.Fillers, behind) { // "am" is a German word
			c.half, taken = behind, 1
		}
	} else if has(p.OClock, behind) {
		taken = 1
	}
	c.certain = m[2] != "" || m[3] != "" || taken > 0
	return c, taken, true
}

// times reads "12:30", "at 9", "1-2pm" and "14 to 15:30".
func (p *parser) times() int {
	at := 0
	if has(p.At, p.word(0)) {
		at = 1
	}
	first, second, joined := strings.Cut(strings.Replace(p.word(at), "–", "-", 1), "-")
	from, taken, ok := p.clock(first, p.word(at+1))
	words := at + 1 + taken
	behind := words
	if joined {
		from, _, _ = p.clock(first, "")
		behind = at + 1
	} else if has(p.To+" - –", p.word(words)) {
		second, behind = p.word(words+1), words+2
	}
	to, taken, ranged := p.clock(second, p.word(behind))
	certain := at > 0 || from.certain || to.certain || ranged && p.Dated
	if !ok || p.Timed || joined && !ranged || !certain {
		return 0
	}
	if p.from, p.Timed = from.in(to.half), true; !ranged {
		return words
	}
	if p.from > to.in("") && from.half == "" && to.half != "" { // 11-1pm
		p.from = (p.from + day/2) % day
	}
	p.length = (to.in("") - p.from + 2*day) % day
	if to.half == "" && to.time < day/2 && p.length > day/2 { // 9-5
		p.length -= day / 2
	}
	return behind + taken
}
