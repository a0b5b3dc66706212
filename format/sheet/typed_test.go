package sheet

import (
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/workbooks"
)

// outcome returns the types and the rows of a file, or its error or question.
func outcome(t *testing.T, file string, o Options) string {
	t.Helper()
	l, rows, err := read(t, file, o)
	if err != nil {
		return err.Error()
	}
	if l.Questions().Has(AskReading, AskCentury) {
		return "a question"
	}

	var types []string
	for _, c := range l.Columns {
		types = append(types, c.Type)
	}
	return strings.Join(types, "|") + ": " + rows
}

// oneColumn returns a file whose column v has some cells, which are separated by underscores.
func oneColumn(cells string) string { return "sep=;\nv\n" + strings.ReplaceAll(cells, "_", "\n") }

func TestEverydayValuesGetTheirTypes(t *testing.T) {
	for cells, want := range map[string]string{
		"2026-03-01T09:30:00Z":          "TIMESTAMPTZ: 2026-03-01T09:30:00Z",
		"2026-03-01T09:30":              "TIMESTAMP: 2026-03-01T09:30",
		"Mar\u00a01 2026_June 2nd 2026": "DATE: 2026-03-01 2026-06-02",
		"TRUE_no":                       "BOOLEAN: 1 0",
		"950_NA_4200":                   "INTEGER: 950  4200",
		"DE_NA_NO":                      "TEXT: DE NA NO",
		"0.30000000000000004":           "REAL: 0.30000000000000004",
		"999999999999999.99":            "REAL: 999999999999999.99",
		"a_~~~_b":                       "TEXT: a ~~~ b",
		"f_t":                           "TEXT: f t",
	} {
		if got := outcome(t, oneColumn(cells), Options{}); got != want {
			t.Errorf("%s: got %s, want %s", cells, got, want)
		}
	}
}

func TestTypeOfTheTargetDecides(t *testing.T) {
	for _, test := range []struct{ declared, cells, want string }{
		{"numeric", "1.234_2.500", "a question"},
		{"real", "2.000.000_1.234_+5", "INTEGER: 2000000 1234 5"},
		{"real", "2.000.000_1.234_5 000", "a question"},
		{"integer", "1,234", "a question"},
		{"numeric", "1.234_2,5", "REAL: 1234 2.5"},
		{"numeric", "1.9_1.10", "REAL: 1.9 1.10"},
		{"date", "03/04/2026", "a question"},
		{"date", "03/04/26", "a question"},
		{"date", "2026-01-01_03.04.2026", "a question"},
		{"timestamptz", "03/04/2026 10:00 UTC", "a question"},
		{"date", "03.04.2026", "DATE: 2026-04-03"},
		{"timestamptz", "03/04/2026 10:00_infinity", "a question"},
		{"date", "03/04/2026_13/04/2026", "DATE: 2026-04-03 2026-04-13"},
		{"boolean", "true_no", "BOOLEAN: 1 0"},
		{"date", "24.12.55", "a question"},
		{"integer", "10.100.200.250", "TEXT: 10.100.200.250"},
		{"text", "1.234,5", "TEXT: 1.234,5"},
	} {
		got := outcome(t, oneColumn(test.cells), Options{Types: map[string]string{"v": test.declared}})
		if got != test.want {
			t.Errorf("%s into %s: got %s, want %s", test.cells, test.declared, got, test.want)
		}
	}
}

func TestChosenReadingLeavesClearValuesToTheTable(t *testing.T) {
	o := Options{Types: map[string]string{"v": "date"}, Columns: map[string]Reading{"v": DayFirst}}
	got := outcome(t, oneColumn("2026-01-02_03/04/2026_infinity"), o)
	if want := "DATE: 2026-01-02 2026-04-03 infinity"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	if got := outcome(t, oneColumn("2026-02-30"), o); !strings.Contains(got, "cannot be read") {
		t.Errorf("got %s, want a refusal of the day", got)
	}
}

func TestWorkbookReadsLikeCSV(t *testing.T) {
	noon := time.Date(2026, 3, 4, 12, 0, 0, 0, time.UTC)
	file := workbooks.New(t, workbooks.Sheet{{"notes"}}, workbooks.Sheet{
		{nil, "Sales"},
		{},
		{nil, "code", "amount", "at", "paid"},
		{nil, "007", 1.234, noon, true},
		{nil, "=1+1", "NA"},
	})

	for name, want := range map[string]string{
		"sheet2": "TEXT|REAL|TIMESTAMP|BOOLEAN: 007|1.234|2026-03-04 12:00:00|1 =1+1|||",
		"":       `the workbook has the sheets ["Sheet1" "Sheet2"]; save one of them alone`,
	} {
		if got := outcome(t, file, Options{Dialect: Dialect{Sheet: name}}); got != want {
			t.Errorf("sheet %q: got %s, want %s", name, got, want)
		}
	}
}

func TestTimesAndFailures(t *testing.T) {
	for cells, want := range map[string]string{
		"9:00:00_1:30 PM":   "TIME: 09:00:00 13:30:00",
		"08:30:00_26:00:00": "INTERVAL: 08:30:00 26:00:00",
		"3:16_4:12":         "a question",
		"1_#DIV/0!_2":       "INTEGER: 1  2",
	} {
		if got := outcome(t, oneColumn(cells), Options{}); got != want {
			t.Errorf("%s: got %s, want %s", cells, got, want)
		}
	}
}

func TestMergedCellsAndUnits(t *testing.T) {
	merged := func(v any, to string) any { return workbooks.Merged{Value: v, To: to} }
	file := workbooks.New(t, workbooks.Sheet{
		{"Sales"},
		{merged("area", "A3"), merged(2026, "C2")},
		{nil, "Q1", "Q2"},
		{merged("North", "A5"), merged(5, "B5"), workbooks.Formatted{Value: 1, Code: `0 "kg"`}},
		{nil, nil, workbooks.Formatted{Value: 2, Code: `0 "g"`}},
	})

	l, rows, err := read(t, file, Options{Dialect: Dialect{AsShown: true}, AsStored: []string{"2026 Q1"}})
	if want := "North|5|1 North||2"; err != nil || rows != want {
		t.Fatalf("got %s, %v; want %s", rows, err, want)
	}

	var notes []string
	for _, n := range l.Notes {
		notes = append(notes, n.Column+" "+n.Kind)
	}
	if got, want := strings.Join(notes, ", "), "2026 Q2 unit, area merged, 2026 Q1 merged-number, 2026 Q2 units"; got != want {
		t.Errorf("got the notes %s, want %s", got, want)
	}
}

func TestMergedNumberInTextIsNoted(t *testing.T) {
	file := workbooks.New(t, workbooks.Sheet{{"item", "shipping"}, {"a", workbooks.Merged{Value: "10", To: "B3"}}, {"b"}})

	l, err := Inspect(strings.NewReader(file), Options{Dialect: Dialect{AsShown: true}})
	if err != nil || len(l.Notes) != 1 || l.Notes[0].Kind != mergedNumberNote {
		t.Errorf("got %+v, %v; want a note that a sum would count it twice", l, err)
	}
}
