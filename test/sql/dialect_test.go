package sql

import (
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/test/internal/harness"
)

// TestNotificationsCrossNodes has a listener and a sender on each of three nodes. The senders
// number their commits by a counter, whose lock orders them.
func TestNotificationsCrossNodes(t *testing.T) {
	t.Parallel()
	const commits = 10 // of each sender
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}})
	createDatabaseIn(c, "postgresql", "shop")
	run := func(conn *pgconn.PgConn, sql string) {
		if _, err := conn.Exec(t.Context(), sql).ReadAll(); err != nil {
			t.Errorf("%s: %v", sql, err)
		}
	}
	connect := func(n *harness.Node, notified pgconn.NotificationHandler) *pgconn.PgConn {
		config, err := n.ConfigSQL("shop")
		if err != nil {
			t.Fatal(err)
		}
		config.OnNotification = notified
		conn, err := pgconn.ConnectConfig(t.Context(), config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close(t.Context()) })
		return conn
	}
	run(connect(c.Nodes[0], nil), `CREATE TABLE counter (n int); INSERT INTO counter VALUES (0);
		NOTIFY jobs, 'before'`)
	var want []string
	for i := range commits * len(c.Nodes) {
		want = append(want, strconv.Itoa(i+1))
	}
	var all sync.WaitGroup
	for i, n := range c.Nodes {
		var got []string
		listener := connect(n, func(_ *pgconn.PgConn, n *pgconn.Notification) { got = append(got, n.Payload) })
		run(listener, "LISTEN jobs")
		all.Go(func() {
			for !slices.Contains(got, "end") && listener.WaitForNotification(t.Context()) == nil {
			}
			if !slices.Equal(got, append(slices.Clip(want), "end")) {
				t.Errorf("the listener on node %d got %q", i, got)
			}
		})
	}
	var senders sync.WaitGroup
	for _, n := range c.Nodes {
		sender := connect(n, nil)
		senders.Go(func() {
			for range commits {
				run(sender, "BEGIN; NOTIFY jobs, 'rolled back'; ROLLBACK")
				run(sender, "UPDATE counter SET n = n + 1; SELECT pg_notify('jobs', n::text) FROM counter")
			}
		})
	}
	senders.Wait()
	c.Nodes[1].Command("", "sql", "-d", "shop", "-c", "NOTIFY jobs, 'end'")
	all.Wait()
}

func TestAppInPostgreSQL(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	files := harness.SiteFiles{"app.ts": harness.AppEvaluator,
		"site.toml": "dialect = 'postgresql'\n[[form]]\npath = '/contact'\nfields = ['name']",
		"migrations/1.sql": `CREATE TABLE t (id serial PRIMARY KEY, ok boolean, doc jsonb, price numeric);
			COMMENT ON TABLE t IS $$it's; fine$$;
			INSERT OR IGNORE INTO t (id) VALUES (1);`}
	harness.SiteRefused(n, "1.sql:3: syntax error", "site", "deploy", "club", files.Folder(t))
	files["migrations/1.sql"] = "CREATE TABLE t (id serial PRIMARY KEY, ok boolean, doc jsonb, price numeric)"
	harness.SiteDeploy(n, files)
	harness.SiteDeploy(n, files)
	v.Post("/", `return sql('INSERT INTO t (ok, doc, price) VALUES ($1, $2, $3) RETURNING *',
		true, '{"a": [1]}', '0.10').first()`).Is(200, `{"id":1,"ok":true,"doc":{"a":[1]},"price":"0.10"}`)
	v.Post("/", `return env.DB.batch([sql('DELETE FROM t'), sql('SELECT 1 / ?', 0)])`).Is(200, "division by zero")
	harness.SiteQuery(n, "SELECT count(*) || ' row' FROM t", "1 row")

	for i := range 2 {
		body, kind := harness.SiteUpload("name", "Bob", "a.txt", fmt.Sprint("text ", i))
		v.Post("/contact", body, kind).Is(200)
	}
	harness.SiteQuery(n, "SELECT _id || c.name || length(content) FROM contact c JOIN contact_file USING (_id)", "2Bob6")
	harness.SiteQuery(n, `\d contact`, "contact_pkey")
	harness.SiteQuery(n, `\d`, "contact_file")

	files["site.toml"] = "dialect = 'sqlite'"
	harness.SiteRefused(n, "has postgresql", "site", "deploy", "club", files.Folder(t))
}

// A postgresql database keeps its functions, sequences and other objects in every kind of copy.
func TestCopiesOfPostgreSQLDatabase(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{})
	n, backups, file := c.Nodes[0], t.TempDir(), filepath.Join(t.TempDir(), "shop.db")
	createDatabaseIn(c, "postgresql", "imported")
	harness.StorePostgreSQL(n, "shop")
	n.Command("", "backup", backups)
	n.Command("", "restore", backups, "--database", "shop", "--as", "restored")
	n.Command("", "database", "export", "shop", file)
	n.Command("", "database", "import", "imported", file)
	n.Command("", "database", "drop", "shop", "--yes")
	n.Command("", "database", "restore", "shop")
	for _, database := range []string{"restored", "imported", "shop"} {
		harness.FindPostgreSQL(n, database)
	}
	n.Verify()
}
