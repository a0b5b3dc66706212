package quick

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Words holds a language's keywords. Each field is a space-separated list, and "|" separates
// synonyms.
type Words struct {
	Weekdays string // weekday names, starting with Sunday
	Months   string
	Relative string // today, tomorrow, the day after; "_" joins two words
	Repeats  string // daily, weekly, monthly, yearly
	Units    string // minutes, hours, days
	Every    string
	Next     string
	To       string // between two times
	OClock   string
	At       string // before a time
	Fillers  string // dropped before what is understood: on, from, for
}

// Event is the result of parsing a line. Times are wall times represented as UTC.
type Event struct {
	Title, Place string
	Guests       []string
	Start, End   time.Time
	Dated, Timed bool   // whether it names a day, and a time
	Repeat       string // daily, weekly, monthly, yearly or empty
}

const day = 24 * time.Hour

type parser struct {
	Words
	Event
	today, date  time.Time
	from, length time.Duration
	rest         []string // the current word and those after it
}

// Parse parses a line. The day defaults to today, and an event without a time lasts all day.
func Parse(line string, words Words, today time.Time) Event {
	p := parser{Words: words, today: today, date: today, rest: strings.Fields(line)}
	var title, place []string
	for text := &title; len(p.rest) > 0; {
		if n := p.understand(); n > 0 {
			for len(*text) > 0 && has(p.Fillers, fold((*text)[len(*text)-1])) {
				*text = (*text)[:len(*text)-1]
			}
			p.rest, text = p.rest[n:], &title
			continue
		}
		word, isPlace := strings.CutPrefix(p.rest[0], "@")
		if isPlace {
			text = &place
		}
		p.rest, *text = p.rest[1:], append(*text, word)
	}
	p.Title = strings.Trim(strings.Join(title, " "), " ,")
	p.Place = strings.Trim(strings.Join(place, " "), " ,")
	if !p.Timed {
		p.length = max(day, p.length.Truncate(day))
	} else if p.length == 0 {
		p.length = time.Hour
	}
	p.Start = p.date.Add(p.from)
	p.End = p.Start.Add(p.length)
	return p.Event
}

// understand tries each reader at the current word. Like them, it returns the number of words
// consumed.
func (p *parser) understand() int {
	for _, read := range []func() int{p.guest, p.repetition, p.day, p.duration, p.times} {
		if n := read(); n > 0 {
			return n
		}
	}
	return 0
}

func fold(word string) string { return strings.ToLower(strings.TrimRight(word, ",")) }

func (p *parser) word(i int) string {
	if i >= len(p.rest) {
		return ""
	}
	return fold(p.rest[i])
}

func index(list, word string) int {
	return slices.IndexFunc(strings.Fields(strings.ToLower(list)), func(synonyms string) bool {
		return slices.Contains(strings.Split(synonyms, "|"), strings.TrimSuffix(word, "."))
	})
}

func has(list, word string) bool { return index(list, word) >= 0 }

func number(digits string) int {
	n, _ := strconv.Atoi(digits) // a missing number counts as 0
	return n
}

var address = regexp.MustCompile(`^[^@<]+@[^@]+\.\pL+$`)

func (p *parser) guest() int {
	if !address.MatchString(p.word(0)) {
		return 0
	}
	p.Guests = append(p.Guests, p.word(0))
	return 1
}

func (p *parser) repetition() int {
	frequencies := []string{"daily", "weekly", "monthly", "yearly"}
	switch i := index(p.Repeats, p.word(0)); {
	case i >= 0 && i < len(frequencies):
		p.Repeat = frequencies[i]
	case has(p.Every, p.word(0)) && has(p.Weekdays, p.word(1)):
		p.Repeat = "weekly"
	case has(p.Every, p.word(0)) && index(p.Units, p.word(1)) == slices.Index(units, day):
		p.Repeat = "daily"
		return 2
	default:
		return 0
	}
	return 1
}
