package csvfile

import (
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
)

func written(t *testing.T, form Form, row ...any) string {
	var out strings.Builder
	w := NewWriter(&out, form)
	if err := errors.Join(w.Write(row), w.Flush()); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestForms(t *testing.T) {
	german, err := Spreadsheet("de")
	if err != nil {
		t.Fatal(err)
	}

	for want, form := range map[string]Form{
		`,,007,=1,1.5,2,AP8=`:                            Plain,
		`,"",007,=1,1.5,2,\x00ff`:                        Copy,
		`,"","007",=1,1.5,2.0,\x00ff`:                    Lossless,
		"\ufeff" + `;"";"007";"'=1";1,5;2;\x00ff` + "\r": german,
	} {
		if got := written(t, form, nil, "", "007", "=1", 1.5, 2.0, []byte{0, 255}); got != want+"\n" {
			t.Errorf("got %q, want %q", got, want+"\n")
		}
	}
}

func FuzzLossless(f *testing.F) {
	for _, text := range []string{"", "1e5", "true", `\x00`, "a\r\n\"b\",", "\ufeff"} {
		f.Add(text, int64(-1), 2.0)
	}

	f.Fuzz(func(t *testing.T, text string, whole int64, fraction float64) {
		NewReader(strings.NewReader(text)).Next() // it may fail, but must not panic

		if math.IsNaN(fraction) {
			fraction = math.Inf(1) // SQLite stores no NaN
		}
		want := []any{text, nil, whole, fraction, []byte(text), true, text}
		fields, _, err := NewReader(strings.NewReader(written(t, Lossless, want...))).Next()

		var got []any
		for _, field := range fields {
			if field.Quoted {
				got = append(got, field.Text)
			} else {
				got = append(got, ValueOf(field.Text))
			}
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %#v, %v; want %#v", got, err, want)
		}
	})
}
