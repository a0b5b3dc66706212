package sql

import (
	"bytes"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rqlite/gorqlite"
	"golang.org/x/tools/txtar"
)

// TestGorqlite has rqlite's client for Go find the leader, write, read, and take errors.
func TestGorqlite(t *testing.T) {
	f := newFixture(t)

	address, err := url.Parse(f.URL)
	if err != nil {
		t.Fatal(err)
	}

	address.User = url.UserPassword("ann@example.org/shop", "secret word")
	c, err := gorqlite.Open(address.String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	if leader, err := c.Leader(); err != nil || leader != address.Host {
		t.Errorf("the leader is %s: %v, want %v", leader, err, address.Host)
	}
	if _, err := c.WriteOne("CREATE TABLE g (id INTEGER PRIMARY KEY, name TEXT, at DATETIME, size REAL)"); err != nil {
		t.Fatal(err)
	}

	written, err := c.WriteParameterized([]gorqlite.ParameterizedStatement{{Query: "INSERT INTO g (name, at, size) VALUES (?, ?, ?)", Arguments: []any{"it's", "2026-05-01 10:00:00", 1.5}},
		{Query: "INSERT INTO g (name) VALUES (?)", Arguments: []any{nil}}})
	if err != nil || len(written) != 2 || written[1].LastInsertID != 2 || written[0].RowsAffected != 1 {
		t.Errorf("write: %+v %v, want two results, with one row affected and the last id 2", written, err)
	}
	if _, err := c.Write([]string{"INSERT INTO g (id) VALUES (7)", "INSERT INTO g (id) VALUES (7)"}); err == nil || !strings.Contains(err.Error(), "UNIQUE") {
		t.Errorf("twice the same: %v", err)
	}
	if _, err := c.QueueOne("UPDATE g SET size = 2 WHERE id = 2"); err != nil {
		t.Errorf("by the queue: %v", err)
	}

	for _, level := range []string{"none", "weak", "linearizable", "strong"} {
		parsed, err := gorqlite.ParseConsistencyLevel(level)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.SetConsistencyLevel(parsed); err != nil {
			t.Fatal(err)
		}
		if _, err := c.QueryOne("SELECT 1"); err != nil {
			t.Errorf("%s: %v", level, err)
		}
	}

	_ = c.SetConsistencyLevel(gorqlite.ConsistencyLevelWeak)
	rows, err := c.QueryOne("SELECT name, at, size FROM g ORDER BY id")
	if err != nil || rows.NumRows() != 2 || !rows.Next() {
		t.Fatalf("query: %+v %v, want two rows", rows, err)
	}

	var name string
	var at time.Time
	var size float64
	if err := rows.Scan(&name, &at, &size); err != nil || name != "it's" || !at.Equal(time.Date(2026, 5, 1, 10, 0, 0, 0, time.UTC)) || size != 1.5 {
		t.Errorf("%q %v %v %v, want it's, 2026-05-01 10:00 UTC and 1.5", name, at, size, err)
	}
}

// TestRqliteRequests sends what other clients of rqlite's were seen to send: testdata/rqlite.txtar has a request
// and its answer in each pair of files.
func TestRqliteRequests(t *testing.T) {
	f := newFixture(t)

	data, err := os.ReadFile("testdata/rqlite.txtar")
	if err != nil {
		t.Fatal(err)
	}

	files := txtar.Parse(data).Files
	for i := 0; i+1 < len(files); i += 2 {
		line, rest, _ := bytes.Cut(files[i].Data, []byte("\n"))
		method, path, _ := strings.Cut(string(line), " ")

		r, err := http.NewRequest(method, f.URL+path, bytes.NewReader(bytes.TrimSpace(rest)))
		if err != nil {
			t.Fatal(err)
		}

		r.SetBasicAuth("ann@example.org/shop", "secret word")
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}

		body, err := io.ReadAll(response.Body)
		response.Body.Close()

		got := strings.TrimSpace(string(body))
		want := strings.ReplaceAll(strings.TrimSpace(string(files[i+1].Data)), "HOST", strings.TrimPrefix(f.URL, "http://"))
		if err != nil || response.StatusCode != http.StatusOK || got != want {
			t.Errorf("%s: %s %v\n%s\nnot\n%s", files[i].Name, response.Status, err, got, want)
		}
	}
}
