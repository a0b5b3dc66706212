package sheet

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/workbooks"
)

func TestRareSpellings(t *testing.T) {
	for _, c := range []struct{ file, want string }{
		{"v\n884.5224489795918366", "REAL: 884.5224489795918366"},
		{"v\n1.5E10\n2", "REAL: 1.5E10 2"},
		{"v\n05.01.26", "DATE: 2026-01-05"},
		{"v\n13 Feb 26", "DATE: 2026-02-13"},
		{"v\n2026/03/14 09:30:00+00", "TIMESTAMPTZ: 2026-03-14 09:30:00+00"},
		{"v\n1.3.11", "TEXT: 1.3.11"},
		{"v\n12345678901234567890", "TEXT: 12345678901234567890"},
		{"Fee,Credit,Credit card\n2,,", "NUMERIC|NUMERIC|TEXT: 2||"},
		{"Phone\n6135550114", "TEXT: 6135550114"},
	} {
		if got := outcome(t, c.file, Options{}); got != c.want {
			t.Errorf("%q: got %s, want %s", c.file, got, c.want)
		}
	}
}

func TestCenturies(t *testing.T) {
	soon := time.Now().Year() + 5
	file := fmt.Sprintf("born\n3/14/%02d\n1/30/01", soon%100)

	for century, want := range map[string]string{
		"":     "a question",
		"past": fmt.Sprintf("DATE: %d-03-14 2001-01-30", soon-100),
		"1900": fmt.Sprintf("DATE: %d-03-14 1901-01-30", soon-100),
		"2000": fmt.Sprintf("DATE: %d-03-14 2001-01-30", soon),
	} {
		o := Options{}
		if century != "" {
			o.Centuries = map[string]string{"born": century}
		}
		if got := outcome(t, file, o); got != want {
			t.Errorf("%q: got %s, want %s", century, got, want)
		}
	}
}

func TestHyphenatedShortDatesNeedTheirOrder(t *testing.T) {
	date := map[string]string{"v": "date"}
	chosen := func(r Reading) Options { return Options{Columns: map[string]Reading{"v": r}} }
	for _, c := range []struct {
		Options
		cells, want string
	}{
		{Options{}, "24-12-23_15-01-24", "a question"},
		{Options{}, "77-11-18", "a question"}, // it may be a bank's sort code
		{Options{}, "10-1-2_11-3-4", "a question"},
		{Options{Types: date}, "10-1-2_11-3-4", "DATE: 2010-01-02 2011-03-04"}, // no year has one digit
		{Options{Types: date}, "24-12-23", "a question"},
		{Options{Types: date}, "23-1-15_23-2-20", "a question"},
		{Options{Types: date}, "2023-12-24_25-12-23_26-12-23", "a question"},
		{Options{Types: date, Centuries: map[string]string{"": "2000"}}, "01-04-23_31-04-23", "a question"},
		{Options{Types: date}, "12-31-23_01-02-24", "DATE: 2023-12-31 2024-01-02"},
		{chosen(DayFirst), "24-12-23 10:30", "TIMESTAMP: 2023-12-24 10:30:00"},
		{chosen(MonthFirst), "12-24-23", "DATE: 2023-12-24"},
		{chosen(YearFirst), "24-12-23", "DATE: 2024-12-23"},
	} {
		if got := outcome(t, oneColumn(c.cells), c.Options); got != c.want {
			t.Errorf("%s with %+v: got %s, want %s", c.cells, c.Options, got, c.want)
		}
	}
}

func TestOtherColumnsDecideNoHyphenatedShortDate(t *testing.T) {
	l, _, err := read(t, "v,w\n24-12-23,2024-01-31", Options{Types: map[string]string{"v": "date", "w": "date"}})
	if err != nil {
		t.Fatal(err)
	}
	if got := l.Columns[0].Choices; got != [2]Reading{DayFirst, YearFirst} {
		t.Errorf("the choices are %q", got)
	}
}

func TestIntegersTakeAZeroFraction(t *testing.T) {
	o := Options{Types: map[string]string{"v": "bigint"}}
	for cells, want := range map[string]string{"1.0_-2.00_0.35": "REAL: 1 -2 0.35", "1.000": "a question"} {
		if got := outcome(t, oneColumn(cells), o); got != want {
			t.Errorf("%s: got %s, want %s", cells, got, want)
		}
	}
}

func TestNotesAndQuestionsAboutTextAndHeaders(t *testing.T) {
	text := Options{Types: map[string]string{"v": "text"}}
	times := func(declared string) Options {
		return Options{TextTimes: true, Types: map[string]string{"v": declared}}
	}
	for _, c := range []struct {
		Options
		file, want string
	}{
		{Options{}, "v\n900\n75.54621848739497", ""},
		{Options{}, "v\n31-12-23\n15-01-24", "century reading"},
		{text, "v\n$5.00", "text-column"},
		{text, "v\n10115", ""},
		{text, "v\n20-11-12\n30-10-05", ""}, // banks' sort codes
		{text, "v\n09-01-28\n40-47-84", ""},
		{asJSON, `{"v": "09-01-28"} {"v": "40-47-84"}`, ""},
		{times("timestamp"), "v\n2026-03-01T09:30:00", isoTimeNote},
		{times("timestamptz"), "v\n2026-03-01T09:30:00Z", isoTimeNote},
		{times("date"), "v\n2026-03-01\nConfirmed TBD", "text"},
		{Options{}, "v\n007", codeNote},
		{asJSON, `{"v": "Jun 12 1998"}`, ""},
		{asJSON, `{"v": "03/04/2026"}`, "reading"},
		{asJSON, `{"v": "2026-03-04", "w": "007", "x": "soon"}`, codeNote},
		{Options{}, "01/14/2026,-12.50,a\n01/15/2026,4.10,b", "no-header"},
		{Options{}, "country,2024,2025\nDE,1,2", ""},
		{Options{}, "size,10,20\n1,1,2", ""},
	} {
		l, _, err := read(t, c.file, c.Options)
		if err != nil {
			t.Fatal(err)
		}

		var kinds []string
		for _, n := range l.Notes {
			kinds = append(kinds, n.Kind)
		}
		for _, q := range l.Questions() {
			kinds = append(kinds, string(q.Kind))
		}
		if got := strings.Join(kinds, " "); got != c.want {
			t.Errorf("%q: notes %q, want %q", c.file, got, c.want)
		}
	}
}

func TestNumberTypedAsText(t *testing.T) {
	file := workbooks.New(t, workbooks.Sheet{{"n", "Phone"}, {1, "+16135550114"}, {"2", "+16135550115"}, {3, "+16135550116"}})
	l, _, err := read(t, file, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if n, phone := l.Columns[0], l.Columns[1]; n.Type != "INTEGER" || phone.Type != "TEXT" || phone.Doubtful() {
		t.Errorf("got %+v, want integers, and text without a question", l.Columns)
	}
}

func TestValuesThatATableWouldCut(t *testing.T) {
	for _, c := range []struct {
		declared, cell string
		isCut          bool
	}{
		{"bigint", "01004", true},
		{"bigint", "+16135550114", true},
		{"bigint", "0", false},
		{"numeric(10,2)", "0.125", false},
		{"date", "2026-01-31 00:00:00", false},
		{"date", "2026-01-31 10:00:00", true},
		{"timestamp", "2026-01-31T10:00:00Z", false},
		{"timestamp", "2026-01-31T10:00:00+00:00", false},
		{"timestamp", "2026-01-31T10:00:00+02:00", true},
		{"timestamptz", "2026-01-31T10:00:00+02:00", false},
		{"text", "007", false},
	} {
		l, _, err := read(t, oneColumn(c.cell), Options{Types: map[string]string{"v": c.declared}})
		if err != nil {
			t.Fatal(err)
		}
		if got := l.Questions(); got.Has(AskLoss) != c.isCut {
			t.Errorf("%s into %s: got the questions %v, want one about a loss: %t", c.cell, c.declared, got, c.isCut)
		}
	}
}

func TestLongNameMeetsItsCutColumn(t *testing.T) {
	name := strings.Repeat("n", shortName+7)
	l, _, err := read(t, name+"\n1", Options{ShortNames: true, Types: map[string]string{name[:shortName]: "bigint"}})
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Err(); err != nil {
		t.Errorf("got %v, want no question", err)
	}
}
