package quick

import (
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
)

// Event is the result of parsing a line. Times are wall times represented as UTC.
type Event struct {
	Title, Place string
	Guests       []string
	Start, End   time.Time
	Dated, Timed bool // whether it names a day, and a time

	Repeat   string    // daily, weekly, monthly, yearly or empty
	Interval int       // 0 means 1
	Days     [7]bool   // of a weekly series, by time.Weekday; none: the day of Start
	Nth      int       // of a monthly series on the weekday of Start; -1: the last
	Count    int       // of instances; 0: no limit
	Until    time.Time // the last day of a series, or zero

	Guessed bool     // the line leaves open whether Start is before or after noon
	Unclear []string // words that seem to be about the time, but had no effect on it
}

const day = 24 * time.Hour

type parser struct {
	Words
	Event
	rest    []string // the current word and those after it
	follows bool     // the previous word was understood

	today, date time.Time
	exact       bool           // date was named, and is not only the earliest day
	weekdays    []time.Weekday // as they were named
	dayRange    bool           // they were named as in "Monday to Friday"
	dayWords    string         // the words that named them
	monthDay    int

	from, to    clock
	ranged      bool   // to is set
	half        string // am or pm, as in "in the evening"
	halfWords   string
	hint        string // am or pm, as the title suggests
	length      time.Duration
	lengthWords string
	lasts       period // as in "for 3 weeks"
}

// Parse parses a line. The day defaults to today, and an event without a time lasts all day.
func Parse(line string, words Words, today time.Time) Event {
	p := parser{Words: words, today: today, date: today, rest: strings.Fields(line)}
	implied := index(p.Repeats, p.word(0)) // as in "Weekly sync"
	p.readWords()
	if p.Repeat == "" && implied >= 0 && implied < len(frequencies) {
		p.Repeat = frequencies[implied]
	}
	p.settleDate()
	p.settleTimes()
	p.settleEnd()
	p.reportTitle()
	return p.Event
}

// readWords consumes the line. What no reader understands goes into the title or the place.
func (p *parser) readWords() {
	var title, place []string
	for text := &title; len(p.rest) > 0; {
		p.noteHint()
		n := p.understand()
		if p.follows = n > 0; p.follows {
			for len(*text) > 0 && has(p.Fillers+" "+p.At, fold((*text)[len(*text)-1])) {
				*text = (*text)[:len(*text)-1]
			}
			p.rest, text = p.rest[n:], &title
			continue
		}
		if p.concernsTime() {
			p.Unclear = append(p.Unclear, p.quote(1))
		}
		word, isPlace := strings.CutPrefix(p.rest[0], "@")
		if isPlace {
			text = &place
		}
		p.rest, *text = p.rest[1:], append(*text, word)
	}
	p.Title = strings.Trim(strings.Join(title, " "), " ,")
	p.Place = strings.Trim(strings.Join(place, " "), " ,")
}

// understand tries each reader at the current word. Like them, it returns the number of words
// consumed.
func (p *parser) understand() int {
	for _, read := range []func() int{p.guest, p.nthWeekday, p.every, p.adverb, p.instances, p.until,
		p.halfOfDay, p.day, p.dayOfMonth, p.duration, p.times} {
		if n := read(); n > 0 {
			return n
		}
	}
	return 0
}

// quote returns the next n words as they were typed.
func (p *parser) quote(n int) string { return strings.TrimRight(strings.Join(p.rest[:n], " "), ",") }

var address = lazyregexp.New(`^[^@<]+@[^@]+\.\pL+$`)

func (p *parser) guest() int {
	if !address.MatchString(p.word(0)) {
		return 0
	}
	p.Guests = append(p.Guests, p.word(0))
	return 1
}

var timeLike = lazyregexp.New(`^@?\d+([-–/.]\d|:\d\d|h\d|([ap]m?|h|st|nd|rd|th|ish|x)$)|^(utc|gmt|[cepm][sd]t|ces?t|bst)\b`)

// concernsTime reports whether the current word, which no reader took, seems to be about the time.
func (p *parser) concernsTime() bool {
	if has(p.Fillers, p.word(0)) {
		return false
	}
	known := strings.Join([]string{p.Every, p.Weekdays, p.Habits, p.DaySets, p.Relative, p.Periods,
		p.Units, p.Vague}, " ")
	return timeLike.MatchString(p.word(0)) || p.skip(known, 0) > 0 ||
		has(p.Ordinals, p.word(0)) && has(p.Weekdays, p.word(1)) ||
		has(p.Months, p.word(0)) && (p.Dated || p.Repeat != "")
}

// reportTitle reports the words of the title that may have been meant as what the event lacks.
func (p *parser) reportTitle() {
	for typed := range strings.FieldsSeq(p.Title) {
		word := fold(typed)
		if !p.Timed && number(word) > 0 && number(word) <= 31 || p.Repeat == "" &&
			(has(p.Repeats, word) || !p.Dated && has(p.Months, word)) {
			p.Unclear = append(p.Unclear, typed)
		}
	}
}
