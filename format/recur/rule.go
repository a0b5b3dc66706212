package recur

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Frequency is the length of a rule's period.
type Frequency int

// The frequencies.
const (
	Secondly Frequency = iota + 1
	Minutely
	Hourly
	Daily
	Weekly
	Monthly
	Yearly
)

var (
	frequencies = []string{
		"", "SECONDLY", "MINUTELY", "HOURLY", "DAILY", "WEEKLY", "MONTHLY", "YEARLY",
	}
	weekdays = []string{"SU", "MO", "TU", "WE", "TH", "FR", "SA"}
)

func (f Frequency) String() string { return frequencies[f] }

// The layouts of times in iCalendar.
const (
	LayoutDate  = "20060102"
	LayoutLocal = "20060102T150405"
	LayoutUTC   = "20060102T150405Z"
)

// Rule is an RRULE.
type Rule struct {
	Frequency Frequency
	Interval  int    // 0 means 1
	Count     int    // 0: for ever, or Until
	Until     string // end date as written; empty: unbounded, or limited by Count
	WeekStart int    // days after Monday

	Days                                         []Day
	Seconds, Minutes, Hours                      []int
	MonthDays, YearDays, Weeks, Months, Position []int // negative ones count from the end
}

// Day is a day of the week.
type Day struct {
	Weekday time.Weekday
	Nth     int // which occurrence in the month or year, from the end if negative; 0: all
}

// list describes a rule part that holds numbers, and their valid range.
type list struct {
	name      string
	numbers   *[]int
	low, high int
}

func (r *Rule) lists() []list {
	return []list{
		{"BYMONTH", &r.Months, 1, 12}, {"BYWEEKNO", &r.Weeks, -53, 53},
		{"BYYEARDAY", &r.YearDays, -366, 366}, {"BYMONTHDAY", &r.MonthDays, -31, 31},
		{"BYHOUR", &r.Hours, 0, 23}, {"BYMINUTE", &r.Minutes, 0, 59},
		{"BYSECOND", &r.Seconds, 0, 59}, {"BYSETPOS", &r.Position, -366, 366},
	}
}

// Parse reads a rule.
func Parse(text string) (r Rule, err error) {
	for part := range strings.SplitSeq(strings.ToUpper(strings.ReplaceAll(text, " ", "")), ";") {
		if name, value, _ := strings.Cut(part, "="); value != "" && !r.set(name, value) {
			return Rule{}, fmt.Errorf("invalid recurrence rule: %.40q", part)
		}
	}
	if r.Frequency == 0 {
		return Rule{}, fmt.Errorf("the recurrence rule %.40q has no FREQ", text)
	}
	return r, nil
}

func (r *Rule) set(name, value string) (ok bool) {
	switch name {
	case "FREQ":
		r.Frequency = Frequency(slices.Index(frequencies, value))
		return r.Frequency > 0
	case "INTERVAL":
		r.Interval, ok = number(value, 0, 1<<20)
	case "COUNT":
		r.Count, ok = number(value, 0, 1<<30)
	case "UNTIL":
		r.Until = value
		_, ok = r.End()
	case "WKST":
		day := slices.Index(weekdays, value)
		r.WeekStart, ok = (day+6)%7, day >= 0
	case "BYDAY":
		return r.setDays(value)
	case "RSCALE", "SKIP": // RFC 7529: only the default values
		return value == "GREGORIAN" || value == "OMIT"
	default:
		for _, l := range r.lists() {
			if l.name == name {
				return l.set(value)
			}
		}
		return strings.HasPrefix(name, "X-")
	}
	return ok
}

func number(text string, low, high int) (int, bool) {
	n, err := strconv.Atoi(text)
	return n, err == nil && low <= n && n <= high && (n != 0 || low == 0)
}

func (l list) set(value string) bool {
	for text := range strings.SplitSeq(value, ",") {
		n, ok := number(text, l.low, l.high)
		if !ok {
			return false
		}
		if at, has := slices.BinarySearch(*l.numbers, n); !has {
			*l.numbers = slices.Insert(*l.numbers, at, n)
		}
	}
	return true
}

func (r *Rule) setDays(value string) bool {
	for text := range strings.SplitSeq(value, ",") {
		cut := max(len(text)-2, 0)
		nth, ok := number(text[:cut], -53, 53)
		day := Day{time.Weekday(slices.Index(weekdays, text[cut:])), nth}
		if day.Weekday < 0 || cut > 0 && !ok {
			return false
		}
		if !slices.Contains(r.Days, day) {
			r.Days = append(r.Days, day)
		}
	}
	return true
}

// End returns the last second that Until allows, and whether Until is set.
func (r Rule) End() (time.Time, bool) {
	text := strings.TrimSuffix(r.Until, "Z")
	if len(text) == len(LayoutDate) {
		text += "T235959"
	}
	t, err := time.Parse(LayoutLocal, text)
	return t, err == nil
}

func (r Rule) String() string {
	text := "FREQ=" + r.Frequency.String()
	add := func(wanted bool, name string, values ...string) {
		if wanted {
			text += ";" + name + "=" + strings.Join(values, ",")
		}
	}
	add(r.Interval > 1, "INTERVAL", strconv.Itoa(r.Interval))
	add(r.Count > 0, "COUNT", strconv.Itoa(r.Count))
	add(r.Until != "", "UNTIL", r.Until)
	var days []string
	for _, d := range r.Days {
		days = append(days, strings.TrimPrefix(strconv.Itoa(d.Nth), "0")+weekdays[d.Weekday])
	}
	add(len(days) > 0, "BYDAY", days...)
	for _, l := range r.lists() {
		var numbers []string
		for _, n := range *l.numbers {
			numbers = append(numbers, strconv.Itoa(n))
		}
		add(len(numbers) > 0, l.name, numbers...)
	}
	add(r.WeekStart != 0, "WKST", weekdays[(r.WeekStart+1)%7])
	return text
}
