package web

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"trivet/test/internal/harness"
)

// TestPreviewThroughAFollower previews and commits a cascade while another client writes. In a
// postgresql database the statement runs on the leader, and is too large to be parked there.
func TestPreviewThroughAFollower(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}})
	leader := c.Leader()
	follower := c.Nodes[(slices.Index(c.Nodes, leader)+1)%3]
	for _, dialect := range []string{"sqlite", "postgresql"} {
		t.Run(dialect, func(t *testing.T) {
			name := "shop_" + dialect
			run := func(sql string) string { return string(leader.Command("", "sql", "-d", name, "-c", sql)) }
			leader.Command("", "database", "add", name, "--dialect", dialect, "--owner", "admin@"+domain)
			leader.Command("", "database", "outbox", name, "--send-from", "admin@"+domain)
			run(`CREATE TABLE visit (n integer); CREATE TABLE customer (id integer PRIMARY KEY);
				CREATE TABLE orders (id integer PRIMARY KEY, customer integer REFERENCES customer ON DELETE CASCADE);
				INSERT INTO customer VALUES (0), (1);
				WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 400)
				INSERT INTO orders SELECT i, i % 2 FROM n`)
			c.Settle()
			v := follower.Caller(t).Enter("admin", password)
			form := submitPreview(t, v, name, []string{"sql", `DELETE FROM customer WHERE id = 1;
				INSERT INTO mail_outbox (recipient, subject, text) VALUES ('admin@` + domain + `', 'Good' || 'bye', '')`},
				"202 rows will change", "Goodbye")

			run("UPDATE orders SET customer = 1 - customer WHERE id <= 2") // as many rows, but others
			c.Settle()
			stop := keepWriting(t, leader, name, "INSERT INTO visit VALUES (1)")
			defer stop()
			form = submitPreview(t, v, name, form, "Not committed", "202 rows will change")
			submitPreview(t, v, name, form, "Rows changed: 202")
			if left := run("SELECT 'orders=' || count(*) FROM orders"); !strings.Contains(left, "orders=200") {
				t.Errorf("after the commit: %s", left)
			}
		})
	}
}

var previewField = regexp.MustCompile(`name="(_previewed|_effects|expected|commit)" value="(.*?)"`)

// submitPreview posts a form to the console, checks the page, and returns the form that confirms its preview.
func submitPreview(t *testing.T, v *harness.Caller, database string, form []string, texts ...string) (next []string) {
	t.Helper()
	_, page, _ := v.Ask("/sql/"+database, form...)
	for _, text := range texts {
		if !strings.Contains(page, text) {
			t.Fatalf("no %q in\n%s", text, page)
		}
	}
	for _, field := range previewField.FindAllStringSubmatch(page, -1) {
		next = append(next, field[1:]...)
	}
	return next
}

// keepWriting repeats a statement until stop is called.
func keepWriting(t *testing.T, n *harness.Node, database, sql string) (stop func()) {
	conn, err := n.ConnectSQL(database)
	if err != nil {
		t.Fatal(err)
	}
	var stopped atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		defer conn.Close(t.Context())
		for !stopped.Load() {
			if err := conn.Exec(t.Context(), sql).Close(); err != nil {
				t.Errorf("%s: %v", sql, err)
				return
			}
		}
	})
	return func() {
		stopped.Store(true)
		writer.Wait()
	}
}
