package sql

import (
	"net/http"
	"strings"
	"testing"

	"trivet/pgwire"
	"trivet/storage"
)

// makePostgreSQL replaces the database shop by an empty one of the dialect postgresql.
func makePostgreSQL(t *testing.T, store *storage.Store) {
	store.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: store}).Translate)
	if err := store.DropDatabase(t.Context(), "shop"); err != nil {
		t.Fatal(err)
	}
	if _, err := store.CreateDatabaseIn(t.Context(), "postgresql", "shop", "ann@example.org", 0); err != nil {
		t.Fatal(err)
	}
}

func TestAPIInPostgreSQL(t *testing.T) {
	f := newFixture(t)
	makePostgreSQL(t, f.store)

	const api, all = "/api/v1/sql", `"SELECT ok, price, doc, at FROM t"`
	const row = `true,1.50,{"a":[1]},"2026-01-02T03:04:05+00:00"`
	for _, step := range []struct{ path, body, want string }{
		{api, `{"sql": "CREATE TABLE t (n integer PRIMARY KEY, ok bool, price numeric(6,2), doc jsonb, at timestamptz)"}`, `"results"`},
		{api, `{"sql": "INSERT INTO t VALUES ($1, $2, $3, $4, $5)", "args": [1, true, 1.5, "{\"a\": [1]}", "2026-01-02T03:04:05Z"]}`, `"rows_affected":1`},
		{api, `{"sql": ` + all + `}`, row},
		{api, `{"sql": "INSERT INTO t (n) VALUES (:n)", "args": {"n": "many"}}`, "22P02"},
		{api, `{"sql": "INSERT INTO t (n) VALUES (NULL)"}`, "23502"},
		{api, `{"sql": "SELECT 'abc' LIKE 'A\\_c', 'a_c' LIKE 'a\\_c'"}`, "[[false,true]]"},
		{api, `{"sql": "SELECT 'é', :a, ` + "`n`" + ` FROM t", "args": {"a": 1}}`, `"offset":18`},
		{api, `{"sql": "INSERT OR REPLACE INTO t (n) VALUES (1)"}`, "42601"},
		{api, `{"statements": [{"sql": "BEGIN"}, {"sql": "DELETE FROM t"}, {"sql": "SELECT 1 / 0"}, {"sql": "COMMIT"}]}`, "25P02"},
		{api, `{"database": "mail", "dialect": "postgresql", "sql": "SELECT count(*)::text FROM message"}`, `[["0"]]`},
		{api, `{"database": "mail.postgresql", "sql": "SELECT count(*)::text FROM message"}`, `[["0"]]`},
		{api, `{"database": "mail.postgresql", "dialect": "sqlite", "sql": "SELECT 1"}`, "name the database mail"},
		{api, `{"database": "mail", "dialect": "oracle", "sql": "SELECT 1"}`, "choose postgresql or sqlite"},
		{api, `{"dialect": "sqlite", "sql": "SELECT 1"}`, "only the database mail"},
		{"/db/execute?transaction", `["DELETE FROM t", "PRAGMA optimize"]`, "syntax error"},
		{"/db/execute", `[["UPDATE t SET n = ? WHERE n = ?", 2, 1]]`, `"rows_affected":1`},
		{"/db/query", `[` + all + `]`, strings.Replace(row, ":[", ": [", 1)},
	} {
		if _, got := f.post(step.path, step.body); !strings.Contains(got, step.want) {
			t.Errorf("%s: want %s, got %s", step.body, step.want, got)
		}
	}
}

func TestConsoleInPostgreSQL(t *testing.T) {
	c := newConsoleFixture(t)
	makePostgreSQL(t, c.store)
	ann := c.as("ann")
	ann.post("/sql/shop/table", http.StatusOK, "name", "Maker", "name0", "name", "type0", "text")
	ann.post("/sql/shop/table", http.StatusOK, "name", "user", "name0", "price", "type0", "number",
		"name1", "ok", "type1", "boolean", "name2", "maker", "type2", "link:Maker")
	ann.post("/sql/shop/row", http.StatusOK, "table", "Maker", "do", "insert", "value.name", "Acme")
	for _, price := range []string{"2.5", "10"} {
		ann.post("/sql/shop/row", http.StatusOK, "table", "user", "do", "insert",
			"value.price", price, "value.ok", "yes", "value.maker", "1")
	}
	const all = `SELECT * FROM "user" ORDER BY id`
	edit := []string{"table", "user", "match", ann.match(all, "id=1/ok"), "column", "ok", "value"}
	ann.has(ann.post("/sql/shop/row", http.StatusBadRequest, append(edit, "perhaps")...), "boolean")
	ann.post("/sql/shop/row", http.StatusOK, append(edit, "no")...)
	ann.has(ann.rows(all), "1,2.5,false,1\n2,10,true,1")

	page := ann.get("/sql/shop", http.StatusOK, "sql", all, "_facet", "ok", "_sort", "-price",
		"_is.ok", "false", "_has.price", ".5")
	ann.has(page, "Acme", "_is.ok=false", "numeric")
	ann.lacks(page, "trivet_", "text_numeric", "_seq<", ">10<")
	ann.has(ann.get("/sql/shop/files", http.StatusOK), "use pg_dump", "<option>Maker<")
	ann.lacks(ann.get("/sql/shop/files", http.StatusOK), "format=sql\"", "trivet_")
	ann.has(ann.get("/sql/shop", http.StatusOK, "sql", all, "_view", "plan"), "SCAN")
	ann.has(ann.get("/sql/shop", http.StatusBadRequest, "sql", "PRAGMA table_list"), "syntax error")
	ann.post("/sql/shop", http.StatusOK, "sql", `DELETE FROM "user" WHERE ok; COMMENT ON TABLE "user" IS $$a;b$$`,
		"expected", "1", "commit", "1")
	ann.has(ann.rows(`SELECT count(*) FROM "user"`), "count\n1")
}
