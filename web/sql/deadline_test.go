package sql

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// TestTimeLimitIsAnswered has the server's write timeout pass before the statement's limit does.
func TestTimeLimitIsAnswered(t *testing.T) {
	store := storagetest.NewFixture(t, func(c *storage.Config) { c.SQL.ReadTime = 20 * time.Millisecond })
	token, err := store.AddToken(t.Context(), store.AddAccount("ann@example.org").Address, "t", 0)
	store.Must(err)
	mux := http.NewServeMux()
	for pattern, h := range New(store.Store, nil, nil).Handlers() {
		mux.Handle(pattern, h)
	}
	f := &fixture{Server: httptest.NewUnstartedServer(mux), t: t, token: token}
	f.Config.WriteTimeout = time.Millisecond
	f.Start()
	defer f.Close()

	const endless = "WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT max(n) FROM c"
	for _, accept := range []string{"application/json", "application/x-ndjson"} {
		status, body := f.post("/api/v1/sql", `{"database": "mail", "sql": "`+endless+`"}`, "Accept", accept)
		if status != http.StatusGatewayTimeout || !strings.Contains(body, "57014") {
			t.Errorf("%s: %d %s, want 504 with SQLSTATE 57014", accept, status, body)
		}
	}
	for _, path := range []string{"/db/query", "/db/request"} { // which report errors with status 200
		if _, body := f.post(path+"?db=mail", `["`+endless+`"]`); !strings.Contains(body, "time") {
			t.Errorf("%s: %s, want it to contain time", path, body)
		}
	}
}
