package web

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

func TestStalledNodeKeepsItsSessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var problem error
		handler := new(Server).ifServing(Config{Ready: func() error { return problem }}, readyz(nil))
		expect := func(query string, want int) {
			t.Helper()

			w := httptest.NewRecorder()
			handler(w, httptest.NewRequest(http.MethodGet, "/readyz?"+query, nil))
			if w.Code != want {
				t.Errorf("status with %q = %d, want %d", query, w.Code, want)
			}
		}
		expect("stalled=404", http.StatusOK)

		problem = errors.New("no leader")
		expect("stopping=404", http.StatusServiceUnavailable)
		expect("stalled=404", http.StatusOK)

		time.Sleep(3 * time.Second)
		expect("stalled=404", http.StatusNotFound)

		time.Sleep(5 * time.Second)
		expect("stalled=404", http.StatusServiceUnavailable)
	})
}
