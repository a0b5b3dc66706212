package httplog

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestOnlyPanicsAreErrors(t *testing.T) {
	var logged strings.Builder
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusOK)
		w.WriteHeader(http.StatusOK) // net/http logs this too
		panic("a defect")
	}))
	server.Config.ErrorLog = New(slog.New(slog.NewTextHandler(&logged, nil)))
	server.Start()
	_, err := server.Client().Get(server.URL)
	server.Close()
	if got := logged.String(); err == nil || strings.Count(got, "level=") != 1 ||
		!strings.Contains(got, "level=ERROR") || !strings.Contains(got, "a defect") {
		t.Errorf("%v; the log has %s", err, got)
	}
}
