package test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// TestNotificationsCrossNodes has a listener and a sender on each of three nodes. The senders
// number their commits by a counter, whose lock orders them.
func TestNotificationsCrossNodes(t *testing.T) {
	t.Parallel()
	const commits = 10 // of each sender
	c := startCluster(t, 3, clusterOptions{more: []string{"sql"}})
	c.createDatabaseIn("postgresql", "shop")
	run := func(conn *pgconn.PgConn, sql string) {
		if _, err := conn.Exec(t.Context(), sql).ReadAll(); err != nil {
			t.Errorf("%s: %v", sql, err)
		}
	}
	connect := func(n *node, notified pgconn.NotificationHandler) *pgconn.PgConn {
		config, err := n.configSQL("shop")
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
	run(connect(c.nodes[0], nil), `CREATE TABLE counter (n int); INSERT INTO counter VALUES (0);
		NOTIFY jobs, 'before'`)
	var want []string
	for i := range commits * len(c.nodes) {
		want = append(want, strconv.Itoa(i+1))
	}
	var all sync.WaitGroup
	for i, n := range c.nodes {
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
	for _, n := range c.nodes {
		sender := connect(n, nil)
		senders.Go(func() {
			for range commits {
				run(sender, "BEGIN; NOTIFY jobs, 'rolled back'; ROLLBACK")
				run(sender, "UPDATE counter SET n = n + 1; SELECT pg_notify('jobs', n::text) FROM counter")
			}
		})
	}
	senders.Wait()
	c.nodes[1].command("", "sql", "-d", "shop", "-c", "NOTIFY jobs, 'end'")
	all.Wait()
}

func TestAppInPostgreSQL(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	files := siteFiles{"app.ts": appEvaluator,
		"site.toml": "dialect = 'postgresql'\n[[form]]\npath = '/contact'\nfields = ['name']",
		"migrations/1.sql": `CREATE TABLE t (id serial PRIMARY KEY, ok boolean, doc jsonb, price numeric);
			COMMENT ON TABLE t IS $$it's; fine$$;
			INSERT OR IGNORE INTO t (id) VALUES (1);`}
	siteRefused(n, "1.sql:3: syntax error", "site", "deploy", "club", files.folder(t))
	files["migrations/1.sql"] = "CREATE TABLE t (id serial PRIMARY KEY, ok boolean, doc jsonb, price numeric)"
	siteDeploy(n, files)
	siteDeploy(n, files)
	v.post("/", `return sql('INSERT INTO t (ok, doc, price) VALUES ($1, $2, $3) RETURNING *',
		true, '{"a": [1]}', '0.10').first()`).is(200, `{"id":1,"ok":true,"doc":{"a":[1]},"price":"0.10"}`)
	v.post("/", `return env.DB.batch([sql('DELETE FROM t'), sql('SELECT 1 / ?', 0)])`).is(200, "division by zero")
	siteQuery(n, "SELECT count(*) || ' row' FROM t", "1 row")

	for i := range 2 {
		body, kind := siteUpload("name", "Bob", "a.txt", fmt.Sprint("text ", i))
		v.post("/contact", body, kind).is(200)
	}
	siteQuery(n, "SELECT _id || c.name || length(content) FROM contact c JOIN contact_file USING (_id)", "2Bob6")
	siteQuery(n, `\d contact`, "contact_pkey")
	siteQuery(n, `\d`, "contact_file")

	files["site.toml"] = "dialect = 'sqlite'"
	siteRefused(n, "has postgresql", "site", "deploy", "club", files.folder(t))
}

// storePostgreSQL creates a postgresql database with objects and values of many kinds.
func storePostgreSQL(n *node, database string) {
	n.command("", "database", "create", database, "--dialect", "postgresql")
	n.command("", "sql", "-d", database, "-c", `
		CREATE DOMAIN price AS numeric(10, 2) CHECK (VALUE >= 0);
		CREATE TYPE size AS ENUM ('small', 'large');
		CREATE SEQUENCE ticket START 100;
		CREATE FUNCTION slug(t text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower(t)';
		CREATE TABLE item (id bigint DEFAULT nextval('ticket'), name text, cost price UNIQUE,
			size size DEFAULT 'small', doc jsonb DEFAULT '{"b":1,"a":1.50}', tags text[] DEFAULT '{x}',
			words tsvector GENERATED ALWAYS AS (to_tsvector('english', name)) STORED);
		CREATE UNIQUE INDEX ON item (slug(name));
		CREATE FUNCTION twice() RETURNS trigger LANGUAGE plpgsql
			AS 'BEGIN NEW.cost := 2 * NEW.cost; RETURN NEW; END';
		CREATE TRIGGER twice BEFORE INSERT ON item FOR EACH ROW EXECUTE FUNCTION twice();
		INSERT INTO item (name, cost) VALUES ('Äpfel', 5), ('Pears', 4.75);
		CREATE VIEW pear AS SELECT concat_ws(' ', size, doc, tags) AS all_of_it FROM item
			WHERE words @@ to_tsquery('pear') AND size < 'large';
		CREATE MATERIALIZED VIEW total AS SELECT sum(cost) FROM item`)
}

// findPostgreSQL uses the objects that storePostgreSQL has created.
func findPostgreSQL(n *node, database string) {
	n.command("", "sql", "-d", database, "-c",
		"INSERT INTO item (name, cost) VALUES ('Plums', 1), ('äPFEL', 2) ON CONFLICT DO NOTHING")
	got := n.command("", "sql", "-d", database, "-c", `SELECT concat_ws('; ', (SELECT * FROM total),
		(SELECT * FROM pear), string_agg(concat_ws(' ', id, name, cost), ', ' ORDER BY cost)) FROM item`)
	want := `19.50; small {\"a\": 1.50, \"b\": 1} {x}; 102 Plums 2.00, 101 Pears 9.50, 100 Äpfel 10.00`
	if !bytes.Contains(got, []byte(want)) {
		n.t.Errorf("%s has %s, want %s", database, got, want)
	}
}

// A postgresql database keeps its functions, sequences and other objects in every kind of copy.
func TestCopiesOfPostgreSQLDatabase(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, clusterOptions{})
	n, backups, file := c.nodes[0], t.TempDir(), filepath.Join(t.TempDir(), "shop.db")
	c.createDatabaseIn("postgresql", "imported")
	storePostgreSQL(n, "shop")
	n.command("", "backup", backups)
	n.command("", "restore", backups, "--database", "shop", "--as", "restored")
	n.command("", "database", "export", "shop", file)
	n.command("", "database", "import", "imported", file)
	n.command("", "database", "drop", "shop", "--yes")
	n.command("", "database", "restore", "shop")
	for _, database := range []string{"restored", "imported", "shop"} {
		findPostgreSQL(n, database)
	}
	n.verify()
}
