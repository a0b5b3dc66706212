package retryafter

import (
	"net/http"
	"testing"
	"time"
)

var noon = time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

const limit = 24 * time.Hour

func TestDelay(t *testing.T) {
	for _, test := range []struct {
		field, date string
		want        time.Duration
	}{
		{"", "", 0},
		{"10800", "", 3 * time.Hour},
		{"-5", "", 0},
		{"soon", "", 0},
		{"99999999999999999999999", "", limit},
		{"Sun, 01 Mar 2026 12:30:00 GMT", "", 30 * time.Minute},
		{"Sun, 01 Mar 2026 11:00:00 GMT", "", 0},
		{"Sun, 01 Mar 2026 11:00:00 GMT", "Sun, 01 Mar 2026 10:50:00 GMT", 10 * time.Minute},
		{"Fri, 31 Dec 9999 23:59:59 GMT", "", limit},
	} {
		header := http.Header{"Retry-After": {test.field}, "Date": {test.date}}
		if got := Delay(header, noon, limit); got != test.want {
			t.Errorf("%q at %q: got %v, want %v", test.field, test.date, got, test.want)
		}
	}
}

func FuzzDelay(f *testing.F) {
	f.Add("120", "")
	f.Add("Sun, 01 Mar 2026 11:00:00 GMT", "Sunday, 01-Mar-26 10:50:00 GMT")
	f.Fuzz(func(t *testing.T, field, date string) {
		got := Delay(http.Header{"Retry-After": {field}, "Date": {date}}, noon, limit)
		if got < 0 || got > limit {
			t.Errorf("got %v", got)
		}
	})
}
