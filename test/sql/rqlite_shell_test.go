package sql

import (
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// TestRqliteShell sends the requests of .tables, .indexes, .backup and .dump. The schema uses
// functions that only Trivet has, so the copy must have them too.
func TestRqliteShell(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"sql", "http"}})
	c.CreateDatabase("first")
	conn, err := c.Nodes[0].ConnectWhenThere("first")
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	_, failed, err := askSQL(conn, `
		CREATE TABLE item (id serial PRIMARY KEY, a text CHECK (a ~ '^t'));
		CREATE INDEX hashed ON item (md5(a)); INSERT INTO item (a) VALUES ('tea')`)
	if failed != nil || err != nil {
		t.Fatal(failed, err)
	}
	query := func(sql string) string { return "query?q=" + url.QueryEscape(sql) }
	for path, want := range map[string]string{
		query(`SELECT name FROM sqlite_master WHERE type="table" ORDER BY name ASC`): `["item"]`,
		query(`SELECT sql FROM sqlite_master WHERE type="index"`):                    "hashed",

		"backup":         "SQLite format 3",
		"backup?fmt=sql": "'tea'",
		"backup?db=mail": "0A000",
	} {
		r, _ := http.NewRequest("GET", "http://"+c.Nodes[0].Listen["http"]+"/db/"+path, nil)
		r.SetBasicAuth("admin@"+domain, password)
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || !strings.Contains(string(body), want) {
			t.Errorf("%s: %v %.300q", path, err, body)
		}
	}
}
