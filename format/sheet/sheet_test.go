package sheet

import (
	"fmt"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
)

// read also holds that what was inspected can be read.
func read(t *testing.T, file string, o Options) (*Layout, string, error) {
	t.Helper()
	l, err := Inspect(strings.NewReader(file), o)
	if err != nil {
		return nil, "", err
	}
	if l.Invalid() > 0 && !o.SkipInvalid {
		return nil, "", Questions{l.invalidQuestion()}
	}

	var rows []string
	err = l.Each(strings.NewReader(file), func(row []string) error {
		rows = append(rows, strings.Join(row, "|"))
		return nil
	})
	if err != nil || len(rows) != l.Rows {
		t.Fatalf("%q: %d of %d rows, %v", file, len(rows), l.Rows, err)
	}
	return l, strings.Join(rows, " "), nil
}

func TestFilesOfPrograms(t *testing.T) {
	const want = "Jörg|1234.50|2026-11-30 Ann|-3.25|2026-02-01"
	for program, c := range map[string]struct{ separator, rows string }{
		"German Excel": {";", "Jörg;1.234,50 €;30.11.2026\nAnn;-3,25 €;01.02.2026\n"},
		"Unicode text": {"\t", "Jörg\t1234,50\t30.11.2026\nAnn\t-3,25\t1.2.2026\n"},
		"US Excel":     {",", "Jörg,\" $1,234.50 \",11/30/2026\nAnn,($3.25),2/1/2026\n"},
		"French LibreOffice": {",",
			"Jörg,\"1\u00a0234,50\",30/11/2026\nAnn,\"-3,25\",01/02/2026\n"},
		"a Swiss bank": {";", "Jörg;CHF 1'234.50;30-Nov-2026\nAnn;3.25-;1-Feb-2026\n"},
		"sqlite3":      {"|", "Jörg|1234.50|2026-11-30\nAnn|-3.25|2026-02-01\n"},
	} {
		with := func(s string) string { return strings.ReplaceAll(s, "_", c.separator) }
		file := with("name_sum_day\n") + c.rows
		utf16, _ := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(file)
		for _, variant := range []string{file, "\ufeff" + file, utf16,
			strings.ReplaceAll(file, "\n", "\r\n"), strings.ReplaceAll(file, "\n", "\r"),
			"Sales\n" + file, with("Sales__\n__\n") + file,
			with("Account_12\nAs of_today\n\n") + file,
			strings.ReplaceAll(file, "\n", with("\n__\n\n")), with("sep=_\n") + file} {
			if _, got, err := read(t, variant, Options{}); got != want {
				t.Errorf("%s, %q: %s, %v", program, variant, got, err)
			}
		}
	}
}

func TestDecisions(t *testing.T) {
	for cells, want := range map[string]string{
		"1.234_1,5":             "REAL cell 3: 1234 1.5",
		"12 %_7%":               "NUMERIC cell 2: 12 7",
		"12 %_0.5":              "TEXT mixed 3: 12 % 0.5",
		"5 €_5 $":               "TEXT mixed 3: 5 € 5 $",
		"some_1_2":              "TEXT mixed 2: some 1 2",
		"1.50_2.25_3.00_10_4.1": "REAL cell 2: 1.50 2.25 3.00 10 4.1",
		"1.50_4.1":              "REAL cell 2: 1.50 4.1",
		"1.9_1.10":              "TEXT ambiguous 3: 1.9 1.10",
		"0.5_132.50":            "REAL cell 2: 0.5 132.50",
		"1_2_n/a":               "INTEGER cell 2: 1 2 ",
		"1,234_2,500":           "TEXT ambiguous 2: 1,234 2,500",
		"1.234;0,5":             "INTEGER others 2: 1234|0.5",
		"12.50_3":               "REAL cell 2: 12.50 3",
		"1,23,456.5":            "REAL cell 2: 123456.5",
		"+4930123":              "TEXT ambiguous 2: +4930123",
		"192.168.100.200":       "TEXT ambiguous 2: 192.168.100.200",
		"01/02/2026":            "TEXT ambiguous 2: 01/02/2026",
		"01/02/2026_13/02/2026": "DATE cell 3: 2026-02-01 2026-02-13",
		"1/13/2026 2:05 PM":     "TIMESTAMP cell 2: 2026-01-13 14:05:00",
		"2026-03-14":            "DATE cell 2: 2026-03-14",
		"2026-03-14 09:30":      "TIMESTAMP cell 2: 2026-03-14 09:30",
		"24.12.55":              "DATE cell 2: 2055-12-24",
		"31.02.2026":            "TEXT cell 2: 31.02.2026",
	} {
		file := "a;\n" + strings.ReplaceAll(cells, "_", ";\n") + ";\n"
		l, rows, err := read(t, file, Options{Dialect: Dialect{Separator: ";"}})
		if err != nil {
			t.Fatal(err)
		}
		c := l.Columns[0]
		if got := fmt.Sprintf("%s %s %d: %s", c.Type, c.Reason, c.Line, rows); got != want {
			t.Errorf("%s: %s, want %s", cells, got, want)
		}
	}
}

func TestSerialDates(t *testing.T) {
	for file, want := range map[string]bool{
		"Date\n46095\n46096": true, "born\n21916\n36526": true, "created_at\n46095.5": true, "Lieferung\n46095": true,
		"Date\n2026\n2027": false, "Total\n46095": false, "zip\n46095": false, "n\n46095\n12": false,
		"Amount received\n5000": false,
	} {
		l, _, err := read(t, file, Options{})
		if err != nil {
			t.Fatal(err)
		}
		if c := l.Columns[0]; (c.Reason == maybeSerial) != want || l.Guessed() != want || c.Converted {
			t.Errorf("%q: %+v; want it pointed out: %v", file, c, want)
		}
	}
	for cell, want := range map[string]string{
		"46095": "2026-03-14", "61": "1900-03-01", "46095,75": "2026-03-14 18:00:00", "60": "cannot be read", "Inf": "cannot be read",
	} {
		_, rows, err := read(t, "a;b\n"+cell+";1", Options{Columns: map[string]Reading{"a": serialDate}})
		if !strings.Contains(fmt.Sprint(rows, err), want) {
			t.Errorf("%s: %s, %v; want %s", cell, rows, err, want)
		}
	}
}

func TestOptions(t *testing.T) {
	const file = "a;b;A\n1,234;1.2.2026;³\n"
	for want, o := range map[string]Options{
		"1,234|2026-02-01|³":    {},
		"1234|1.2.2026":         {Columns: map[string]Reading{"a": DecimalPoint, "b": Text}},
		"1,234|1.2.2026":        {Types: map[string]string{"b": "VARCHAR(10)"}},
		"|³":                    {Dialect: Dialect{Charset: "windows-1250"}},
		"line 2, column A_3":    {Columns: map[string]Reading{"A_3": DayFirst}},
		`no column "c"`:         {Columns: map[string]Reading{"c": Text}},
		`"money" is not one of`: {Columns: map[string]Reading{"a": "money"}},
		"unknown charset":       {Dialect: Dialect{Charset: "mine"}},
		"header in line 9":      {Dialect: Dialect{HeaderLine: 9}},
	} {
		if _, rows, err := read(t, file, o); !strings.Contains(fmt.Sprint(rows, err), want) {
			t.Errorf("%s, %v; want %s", rows, err, want)
		}
	}
}

func TestRecordOfSeparators(t *testing.T) {
	commas, o := strings.Repeat(",", maxFields), Options{Dialect: Dialect{Separator: ","}}
	if _, _, err := read(t, "a,b\n1,2\n3,4"+commas, o); err == nil {
		t.Error("a record of too many fields was read")
	}
	if _, _, err := read(t, "a,b\n1,2\n3,\""+commas+`"`, o); err != nil {
		t.Error(err)
	}
}

func TestWriter(t *testing.T) {
	for lang, want := range map[string]string{
		"en": `-1,1.5,,"'=1+1","a""b"`,
		"de": `-1;1,5;;"'=1+1";"a""b"`,
	} {
		var b strings.Builder
		w, err := NewWriter(&b, lang)
		if err != nil || w.Write([]any{int64(-1), 1.5, nil, "=1+1", `a"b`}) != nil ||
			w.Flush() != nil || b.String() != "\ufeff"+want+"\r\n" {
			t.Errorf("%s: %q, %v", lang, &b, err)
		}
	}
}

func FuzzInspect(f *testing.F) {
	f.Add("Title\n\na;b;\n(1.234,5 €);1/2/2026 3:04 PM;\n;;\n")
	f.Add("sep=,\r\"a\"\r1e+5\r\xe4\r")
	f.Fuzz(func(t *testing.T, file string) { _, _, _ = read(t, file, Options{}) })
}

func TestQuoteWithinAField(t *testing.T) {
	for rows, want := range map[string]string{
		"Monitor 27\",1\nDesk_,2":                  `Monitor 27"|1 Desk_|2`,
		"27\",\"x\n\"\"y\"\"\"\nthe \"big\" one,z": "27\"|x\n\"y\" the \"big\" one|z",
		"27\",1\nx,\"open\ny,2":                    "continues a quotation from line 3",
		`="007",1`:                                 `line 2, column 2: bare "`,
		`Room 5 "1,2"`:                             `bare "`,
		`say "a,b"`:                                `bare "`,
		"x,1\n\ufeff\"a\",\"b\"":                   `bare "`,
		"x, \"y\"":                                 `bare "`,
		"x,1\n27\"" + strings.Repeat(",", maxFields): "a record has more than",
	} {
		for _, separator := range []string{",", "\t", "§"} {
			file := strings.ReplaceAll("a,b\n"+rows, ",", separator)
			_, got, err := read(t, file, Options{Dialect: Dialect{Separator: separator, HeaderLine: 1}})
			if !strings.Contains(fmt.Sprint(got, err), want) {
				t.Errorf("%.60q: %q, %v; want %q", file, got, err, want)
			}
		}
	}
}

func TestAccountingZero(t *testing.T) {
	const file, numbers = "n,v\na,\" $1,200.50 \"\nb, $(30.00)\nc, $-   \n", "a|1200.50 b|-30.00 c|0"
	for _, o := range []Options{{}, {Columns: map[string]Reading{"v": DecimalPoint}}, {Types: map[string]string{"v": "numeric"}}} {
		if _, got, err := read(t, file, o); got != numbers {
			t.Errorf("%+v: got %q, %v", o, got, err)
		}
	}
}
