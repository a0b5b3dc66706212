package sheet

import (
	"fmt"
	"strings"
	"testing"
)

// asTextOf describes the columns that stop a file: how many cells stay text, and the odd lines.
func asTextOf(t *testing.T, file string, o Options) string {
	t.Helper()
	l, _, err := read(t, file, o)
	if err != nil {
		t.Fatalf("%q: %v", file, err)
	}

	var all []string
	for _, column := range l.Columns {
		c := column.asText
		if c.Count == 0 {
			continue
		}

		var lines []int
		for _, cell := range c.First {
			lines = append(lines, cell.Line)
		}
		all = append(all, fmt.Sprintf("%d text, %d odd %v", c.Count, c.Odd, lines))
	}
	return strings.Join(all, "; ")
}

func TestColumnsThatWouldBeStoredAsText(t *testing.T) {
	inSQLite := func(declared string) Options {
		return Options{TextTimes: true, Types: map[string]string{"v": declared, "price": declared}}
	}
	newTable := Options{}

	for _, c := range []struct {
		name, cells string // the first cell is in line 2
		Options
		want string
	}{
		{"v", "$1,200.50_€5.00_$2,000.00", newTable, "3 text, 1 odd [3]"},
		{"v", "90.00_1250.00_19,90_310.00", newTable, "4 text, 1 odd [4]"},
		{"v", "19,90_5_7_12.50_310.00", newTable, "5 text, 1 odd [2]"},
		{"v", "27.03.2025_14.11.2025_pending_03.01.2026", newTable, "4 text, 1 odd [4]"},
		{"v", "tbd_3000_4500_ca. 4000_5200", newTable, "5 text, 2 odd [2 5]"},
		{"v", "2026-01-05_2026-02-07_03.01.2026", newTable, "3 text, 1 odd [4]"},
		{"v", "13/01/2026_14/01/2026_01/15/2026", newTable, "3 text, 1 odd [4]"},
		{"Phone bill", "12.50_open_7.25", newTable, "3 text, 1 odd [3]"},
		{"Phone calls", "12_many_7", newTable, "3 text, 1 odd [3]"},
		{"v", "12%_7%_5", newTable, "3 text, 1 odd [4]"},
		{"v", "12.50_007.25_3.10", newTable, "3 text, 1 odd [3]"},
		{"v", "950_NA_4200_x_5", newTable, "4 text, 1 odd [5]"},
		{"v", "01/02/2026_03/04/2026", newTable, "2 text, 0 odd []"},
		{"v", strings.Repeat("open_", 12) + strings.Repeat("1.5_", 13), newTable, "25 text, 12 odd [2 3 4 5 6 7 8 9 10 11]"},
		{"v", "$1,200.50_€5.00_$2,000.00_7.5", inSQLite("numeric"), "3 text, 1 odd [3]"},
		{"v", "12.50_open_7", inSQLite("real"), "1 text, 1 odd [3]"},
		{"v", "27.03.2025_pending_14.11.2025", inSQLite("date"), "1 text, 1 odd [3]"},
		{"v", "12.50_open_7.25", inSQLite("text"), "3 text, 1 odd [3]"},
		{"v", "12.50_7.25", inSQLite(""), "2 text, 0 odd []"},
		{"Price", "90_1250", inSQLite("text"), "2 text, 0 odd []"},

		{"v", "950_NA_4200", newTable, ""},
		{"v", "12.50_7", newTable, ""},
		{"v", "1_2_a_b", newTable, ""},
		{"v", "01004_10115_20095", newTable, ""},
		{"Postcode", "10115_20095_SW1A 1AA", newTable, ""},
		{"orderId", "1001_1002_A-17", newTable, ""},
		{"v", "+16135550114_+16135550115_unknown", newTable, ""},
		{"Mobile", "6135550114_6135550115_none", newTable, ""},
		{"Phone 1 - Value", "6135550114_6135550115_+1 613-555-0116", newTable, ""},
		{"Tel. (work)", "6135550114_6135550115_none", newTable, ""},
		{"House", "12_7a_9", newTable, ""},
		{"v", "555 123 456_555 123 457", newTable, ""},
		{"v", "2026-01-05_2026-02-07_pending", newTable, "3 text, 1 odd [4]"},
		{"v", "1.3.11_1.4.12", newTable, ""},
		{"Version", "1.9_1.10_2.0-beta", newTable, ""},
		{"v", "20-11-05_20-11-06", newTable, ""},
		{"v", "12 Main Street_7 May Lane", newTable, ""},
		{"v", "12.50_open_7", Options{Columns: map[string]Reading{"v": Text}}, ""},
		{"v", "12.50_open_7", Options{Types: map[string]string{"v": "real"}, Widen: map[string]string{"v": "text"}}, ""},
		{"v", "12.50_open_7", Options{Types: map[string]string{"v": "numeric"}}, "1 text, 1 odd [3]"},
		{"v", "10115_20095", inSQLite("text"), ""},
		{"v", "2026-01-05_2026-02-07", inSQLite("text"), ""},
	} {
		c.Separator, c.HeaderLine, c.KeepAllRows = ";", 1, true
		if got := asTextOf(t, c.name+"\n"+strings.ReplaceAll(c.cells, "_", "\n"), c.Options); got != c.want {
			t.Errorf("%s: %s into %q: got %q, want %q", c.name, c.cells, c.Types["v"], got, c.want)
		}
	}
}

func TestJSONValuesThatWouldBeStoredAsText(t *testing.T) {
	for file, want := range map[string]string{
		`[{"v": 19}, {"v": "unknown"}, {"v": 120}, {}]`: "3 text, 1 odd [2]",
		`[{"v": "59.50"}, {"v": "19.00"}]`:              "",
		`[{"v": "1001"}, {"v": "1002"}]`:                "",
		`[{"v": 1.5}, {"v": null}]`:                     "",
	} {
		if got := asTextOf(t, file, asJSON); got != want {
			t.Errorf("%s: got %q, want %q", file, got, want)
		}
	}
}
