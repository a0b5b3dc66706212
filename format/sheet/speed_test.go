package sheet

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"
)

// BenchmarkRead measures both passes over 100,000 rows, as a program writes them and as a German spreadsheet does.
func BenchmarkRead(b *testing.B) {
	for name, format := range map[string]string{
		"plain":  "%d,Customer %d,item %d large,%d,%d.%02d,2026-%02d-%02d\n",
		"german": "%d;Kunde %d;\"Ware %d; groß\";%d;%d,%02d €;%02[8]d.%02[7]d.2026\n",
	} {
		file, r := []byte("id,customer,item,qty,price,day\n"), rand.New(rand.NewPCG(1, 1))
		if name == "german" {
			file = bytes.ReplaceAll(file, []byte(","), []byte(";"))
		}
		for i := range 100_000 {
			file = fmt.Appendf(file, format, i+1, r.IntN(5000), r.IntN(900), r.IntN(40), r.IntN(900), r.IntN(100), 1+r.IntN(12), 1+r.IntN(28))
		}

		l, err := Inspect(bytes.NewReader(file), Options{})
		if err != nil || l.Err() != nil {
			b.Fatal(err, l.Err())
		}
		b.Run(name+"/inspect", func(b *testing.B) {
			for b.Loop() {
				_, _ = Inspect(bytes.NewReader(file), Options{})
			}
		})
		b.Run(name+"/convert", func(b *testing.B) {
			for b.Loop() {
				_ = l.EachValue(bytes.NewReader(file), func([]any, int) error { return nil })
			}
		})
	}
}

// FuzzShortcuts compares the quick tests with what they stand for.
func FuzzShortcuts(f *testing.F) {
	for _, cell := range []string{"0", "-0", "-0.0", "007", "12.50", "-12,5", "1,234", "1.", "-", "123456789012345", "1234567890.123456",
		"1.2.2026", " 01/02/26", "1.1.2026", "13.1.2026", "1-13-26", "001.2.3", "1 2 ", "0.00.", "1.2",
		"2026-02-28", "2026-02-29", "2024-02-29", "2026-13-01", "2026-00-10", "2026-01-00", "0000-01-01"} {
		f.Add(cell)
	}

	twoMonths := regexp.MustCompile(`^(0?\d|1[0-2])[-/. ]+(0?\d|1[0-2])[-/. ]`)
	f.Fuzz(func(t *testing.T, cell string) {
		for _, mark := range marks {
			quick, isPlain := readPlainNumber(cell, mark)
			if full, ok := readAnyNumber(cell, mark); isPlain && (!ok || quick != full) {
				t.Errorf("%q with %s: got %+v, want %+v", cell, mark, quick, full)
			}
		}

		if _, err := time.Parse(time.DateOnly, cell); isISODate(cell) != (err == nil) {
			t.Errorf("%q as a date: %v", cell, err)
		}

		m := twoMonths.FindStringSubmatch(strings.TrimSpace(cell))
		if want := m != nil && strings.TrimLeft(m[1], "0") != strings.TrimLeft(m[2], "0"); hasOpenOrder(cell) != want {
			t.Errorf("%q: an open order is %v", cell, want)
		}
	})
}

func TestEveryLabelPassesTheQuickTest(t *testing.T) {
	for _, labels := range []map[string]bool{totalLabels, meanLabels} {
		for word := range labels {
			if cell := "North\u00a0" + strings.ToUpper(word) + ":"; !mayHaveLabel(cell) || !mayHaveLabel(word) {
				t.Errorf("%q is no label", cell)
			}
		}
	}
}
