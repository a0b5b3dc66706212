package recur

import (
	"fmt"
	"math/rand/v2"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
)

// series is a rule with the time to look at.
type series struct {
	Rule
	start, end time.Time
}

func (s series) from(t time.Time, most int) (found []string) {
	budget := Budget(1e6)
	for t := range s.After(s.start, t, s.end, &budget) {
		if found = append(found, t.Format(LayoutLocal)); len(found) == most {
			break
		}
	}
	return found
}

func randomSeries(random *rand.Rand) series {
	r := Rule{Frequency: Frequency(1 + random.IntN(7)), Interval: random.IntN(5),
		WeekStart: random.IntN(7)}
	some := func(allowed bool, low, high int) (list []int) {
		for n := random.IntN(9) - 5; allowed && n > 0; n-- {
			if v := low + random.IntN(high-low+1); v != 0 || low == 0 {
				list = append(list, v)
			}
		}
		slices.Sort(list)
		return slices.Compact(list)
	}
	// dateutil needs seconds to find a rare day second by second.
	f := r.Frequency
	r.Hours, r.Minutes, r.Seconds = some(f > Secondly, 0, 23), some(true, 0, 59), some(true, 0, 59)
	r.Months, r.MonthDays = some(f >= Hourly, 1, 12), some(f >= Hourly && f != Weekly, -31, 31)
	r.Weeks = some(f == Yearly, -51, 51)
	r.YearDays = some(f == Yearly && r.Months == nil && r.Weeks == nil, -366, 366)
	r.Position = some(f >= Daily, -3, 3)
	numbered := f >= Monthly && r.Weeks == nil && random.IntN(2) == 0
	for _, d := range some(true, 0, 6) {
		r.Days = append(r.Days, Day{Weekday: time.Weekday(d)})
		if numbered {
			r.Days[len(r.Days)-1].Nth = []int{1, 2, 3, 4, 5, -1, -2}[random.IntN(7)]
		}
	}
	start := at(random.Int64N(80*365*day) - 10*365*day)
	return series{r, start, start.AddDate(max(1, 3*int(f-Daily)), 0, 0)}
}

// explain names why dateutil differs, if it agrees once that is allowed for.
func (s series) explain(theirs []string) string {
	if s.Frequency == Yearly && s.MonthDays != nil && len(s.Months)+len(s.Weeks)+len(s.YearDays) == 0 {
		s.Months = []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}
		if slices.Equal(s.from(s.start, 12), theirs) {
			return "BYMONTHDAY alone: dateutil takes every month, libical that of the start"
		}
	}
	if (slices.Contains(s.Weeks, 1) || slices.Contains(s.Weeks, -1)) &&
		(s.Interval > 1 || s.Position != nil) {
		return "the week of New Year: dateutil splits it between two years; see TestAgainstLibical"
	}
	if s.Weeks != nil && len(s.Days)+len(s.MonthDays) == 0 {
		for d := range time.Weekday(7) {
			s.Days = append(s.Days, Day{Weekday: d})
		}
		if slices.Equal(s.from(s.start, 12), theirs) {
			return "BYWEEKNO alone: dateutil takes all seven days, RFC 5545 that of the start"
		}
	}
	if s.Frequency == Weekly && s.Position != nil {
		second := at((&expansion{Rule: s.Rule}).weekOf(s.start) + week)
		later := slices.DeleteFunc(theirs,
			func(t string) bool { return t < second.Format(LayoutLocal) })
		if slices.Equal(s.from(second, len(later)), later) {
			return "BYSETPOS in the first week: dateutil counts from the start, RFC 5545 from WKST"
		}
	}
	return ""
}

func TestAgainstDateutil(t *testing.T) {
	need.FullRun(t)
	need.PythonModules(t, "dateutil")
	random, all := rand.New(rand.NewPCG(seeds.First()+5, 545)), make([]series, 3000)
	var questions strings.Builder
	for i := range all {
		all[i] = randomSeries(random)
		fmt.Fprintln(&questions, all[i].start.Format(LayoutLocal), all[i].end.Format(LayoutLocal),
			all[i].Rule)
	}
	other := need.Command(t, need.DebianPython, "testdata/dateutil_expand.py")
	other.Stdin, other.Stderr = strings.NewReader(questions.String()), os.Stderr
	out, err := other.Output()
	if err != nil {
		t.Fatal(err)
	}
	answers, outcomes := strings.Split(string(out), "\n"), map[string]int{}
	for i, s := range all {
		ours, theirs, outcome := s.from(s.start, 12), strings.Fields(answers[i]), "the same"
		if !slices.Equal(ours, theirs) {
			outcome = s.explain(theirs)
		}
		outcomes[outcome]++
		if outcome == "" {
			t.Errorf("%v from %v:\n%v\ndateutil: %v", s.Rule, s.start, ours, answers[i])
		}
		if half := ours[len(ours)/2:]; len(half) > 0 {
			from, _ := time.Parse(LayoutLocal, half[0])
			if !slices.Equal(s.from(from, len(half)), half) {
				t.Errorf("%v from %v: other instances when it skips to %v", s.Rule, s.start, from)
			}
		}
	}
	t.Log(outcomes)
}

// The results are those of libical 3.0.16, except where a comment says what that gives.
func TestAgainstLibical(t *testing.T) {
	for _, c := range []struct{ start, rule, want string }{
		{"20260716", "YEARLY;BYMONTHDAY=16", "20270716 20280716 20290716"},
		{"20260716", "YEARLY;BYMONTHDAY=1,-1", "20260731 20270701 20270731"},
		{"20260313", "YEARLY;BYMONTHDAY=13;BYDAY=FR", "20370313"},
		{"20260414", "YEARLY;BYMONTHDAY=8,9,10,11,12,13,14;BYDAY=TU", "20270413 20280411 20290410"},
		{"20240101", "YEARLY;INTERVAL=2;BYWEEKNO=1;BYDAY=MO", "20251229 20280103 20291231"},
		{"20270104", "YEARLY;INTERVAL=2;BYWEEKNO=1;BYDAY=MO", "20290101 20301230 20330103"},
		{"20261228", "YEARLY;INTERVAL=2;BYWEEKNO=53;BYDAY=MO,FR", "20270101 20321227 20321231"},
		{"20260511", "YEARLY;INTERVAL=2;BYWEEKNO=20;BYDAY=MO", "20280515 20300513 20320510"},
		{"19970805", "WEEKLY;INTERVAL=2;BYDAY=TU,SU;WKST=SU", "19970817 19970819 19970831"},
		// Counts from 2025, and begins with a Tuesday: 20251230 20270104.
		{"20251229", "YEARLY;INTERVAL=2;BYWEEKNO=1;BYDAY=MO", "20280103 20291231 20311229"},
		// Leaves out the last week of 2027 and 2028.
		{"20251227", "YEARLY;BYWEEKNO=-1;BYDAY=SA", "20270102 20280101 20281230"},
		// Ignores negative days at this frequency.
		{"20390404", "DAILY;BYMONTHDAY=-14,22", "20390417 20390422 20390518"},
		// Begins a week early if the start is before the first listed day: 20020205.
		{"20020130", "WEEKLY;INTERVAL=2;BYDAY=TU,WE;WKST=SA", "20020212 20020213 20020226"},
		// Counts a day twice that two values name, and leaves out 20061021.
		{"20061014", "MONTHLY;INTERVAL=2;BYMONTHDAY=-11,21;BYSETPOS=-1", "20061021 20061221 20070221"},
	} {
		r, err := Parse("FREQ=" + c.rule)
		start, _ := time.Parse(LayoutDate, c.start)
		got := strings.Join(series{r, start, start.AddDate(15, 0, 0)}.from(start, 3), " ")
		if got = strings.ReplaceAll(got, "T000000", ""); err != nil || got != c.want {
			t.Errorf("%s from %s: %s, %v", c.rule, c.start, got, err)
		}
	}
}

func TestBudgetEndsARuleWithoutInstances(t *testing.T) {
	for _, text := range []string{
		"FREQ=SECONDLY;BYMONTH=2;BYMONTHDAY=30", "FREQ=SECONDLY;BYSETPOS=2",
		"FREQ=MINUTELY;INTERVAL=2;BYMINUTE=1", "FREQ=YEARLY;BYMONTH=4;BYMONTHDAY=31",
	} {
		r, err := Parse(text)
		budget := Budget(1000)
		found := slices.Collect(r.After(at(0), at(0), at(1<<37), &budget))
		if err != nil || found != nil || !budget.Exhausted() || budget < -5 {
			t.Errorf("%s: %v, %v, %d steps left", text, err, found, budget)
		}
	}
}

func FuzzRule(f *testing.F) {
	f.Add("FREQ=YEARLY;BYWEEKNO=-53,53;BYDAY=MO,-1SU;BYSETPOS=-1;WKST=SU;UNTIL=20300101", int32(0))
	f.Add("freq=hourly;interval=1048576;count=3;", int32(-1e9))
	f.Add("FREQ=DAILY;BYDAY=,0MO", int32(7))
	f.Fuzz(func(t *testing.T, text string, start int32) {
		r, err := Parse(text)
		if err != nil {
			return
		}
		last, budget := at(int64(start)), Budget(5000)
		if again, _ := Parse(r.String()); !reflect.DeepEqual(again.filled(last), r.filled(last)) {
			t.Errorf("%v is read as %v", r, again)
		}
		for next := range r.After(last, last, at(1<<37), &budget) {
			if !next.After(last) {
				t.Fatalf("%v follows %v", next, last)
			}
			last = next
		}
	})
}
