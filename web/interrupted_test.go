package web

import (
	"fmt"
	"net/http"
	"testing"
	"time"
)

func TestRequestsAfterInterruption(t *testing.T) {
	revoked := func(w http.ResponseWriter, r *http.Request) {
		_ = http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0)) // as auth.Connection does
		<-r.Context().Done()
	}
	later := func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Context().Err()) }
	url := serve(t, Config{Handlers: map[string]http.Handler{
		"/revoked": http.HandlerFunc(revoked),
		"/later":   http.HandlerFunc(later),
	}})

	get(t, url+"/revoked")
	for i := range 2 {
		_, got := get(t, url+"/later")
		if got != "<nil>" {
			t.Errorf("later request %d has the error %s, want none", i, got)
		}
	}
}
