package pgwire

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

// TestCatalogQueries runs the kinds of catalogue query that administration tools, reporting tools and ORMs
// send.
func TestCatalogQueries(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	c := f.open("")

	_, err := c.Exec(ctx, `CREATE TABLE customer (id INTEGER PRIMARY KEY, name VARCHAR(20) NOT NULL);
		CREATE TABLE purchase (id SERIAL PRIMARY KEY, customer BIGINT REFERENCES customer (id) ON UPDATE CASCADE ON DELETE SET NULL, day DATE, price NUMERIC(10,2), UNIQUE (customer, day));
		CREATE INDEX purchase_day ON public.purchase USING btree (day, price);
		CREATE TABLE gone (a); CREATE VIEW over_gone AS SELECT a FROM gone; DROP TABLE gone; CREATE VIEW prices AS SELECT price, day FROM purchase`)
	if err != nil {
		t.Fatal(err)
	}

	tests := []struct{ name, sql, want string }{
		{"columns", "SELECT a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull FROM pg_attribute a WHERE a.attrelid = 'public.purchase'::regclass AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum",
			"id integer true, customer bigint false, day date false, price numeric(10,2) false"},
		{"a key, by its places", "SELECT a.attname FROM pg_attribute a JOIN (SELECT unnest(i.indkey) AS n, generate_subscripts(i.indkey, 1) AS place FROM pg_index i WHERE i.indrelid = 'purchase'::regclass AND i.indisprimary) k ON a.attnum = k.n WHERE a.attrelid = 'purchase'::regclass ORDER BY k.place",
			"id"},
		{"an element", "SELECT conname, conkey[1], (SELECT attname FROM pg_attribute WHERE attrelid = c.conrelid AND attnum = c.conkey[1]) FROM pg_constraint c WHERE conrelid = 'purchase'::regclass AND contype = 'u'",
			"purchase_customer_day_key 2 customer"},
		{"an array", "SELECT conkey FROM pg_constraint WHERE conname = 'purchase_customer_day_key'", "[2 3]"},
		{"arrays of names", "SELECT c.conname, ARRAY(SELECT a.attname FROM pg_attribute a WHERE a.attrelid = c.conrelid AND a.attnum = ANY(c.conkey) ORDER BY a.attnum) FROM pg_constraint c WHERE c.conrelid = 'purchase'::regclass AND c.contype = 'u'",
			"purchase_customer_day_key [customer day]"},
		{"an aggregate", "SELECT i.relname, array_agg(a.attname ORDER BY a.attnum) FROM pg_index x JOIN pg_class i ON i.oid = x.indexrelid JOIN pg_attribute a ON a.attrelid = x.indrelid AND a.attnum = ANY(x.indkey) WHERE x.indrelid = 'purchase'::regclass AND NOT x.indisunique GROUP BY i.relname",
			"purchase_day [day price]"},
		{"rows with their place", "SELECT c.conname, k.place, a.attname FROM pg_constraint c CROSS JOIN LATERAL unnest(c.conkey) WITH ORDINALITY AS k(attnum, place) JOIN pg_attribute a ON a.attrelid = c.conrelid AND a.attnum = k.attnum WHERE c.contype = 'u' ORDER BY k.place",
			"purchase_customer_day_key 1 customer, purchase_customer_day_key 2 day"},
		{"an array of such rows", "SELECT c.conname, array(SELECT attname FROM unnest(c.conkey) WITH ORDINALITY cols(colid, arridx) JOIN pg_attribute AS ca ON cols.colid = ca.attnum WHERE ca.attrelid = c.conrelid ORDER BY cols.arridx) FROM pg_constraint AS c WHERE c.contype = 'u'",
			"purchase_customer_day_key [customer day]"},
		{"arrays side by side", "SELECT x.relname, array_agg(a.attname ORDER BY place) FROM (SELECT * FROM pg_index i, unnest(i.indkey, i.indoption) WITH ORDINALITY k(key, option, place)) i JOIN pg_class x ON x.oid = i.indexrelid JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = i.key WHERE x.relname = 'purchase_day' GROUP BY x.relname",
			"purchase_day [day price]"},
		{"words of SQLite's", "SELECT substring('fillfactor=70' from 'fillfactor=([0-9]*)') AS default, json_build_object('a', 1) AS table FROM pg_am LIMIT 1", "70 map[a:1]"},
		{"foreign keys", "SELECT conname, confrelid::regclass::text, confupdtype::text, confdeltype::text, conkey, confkey FROM pg_constraint WHERE contype = 'f'", "purchase_customer_fkey customer c n [2] [1]"},
		{"schemas that are searched", "SELECT s FROM generate_series(1, array_upper(current_schemas(false), 1)) s", "1"},
		{"a list with names", "SELECT name, format_type(type, modifier) FROM (VALUES ('a', 20::oid, -1), ('b', '1700'::pg_catalog.oid, 655366)) t (name, type, modifier)", "a bigint, b numeric(10,2)"},
		{"information_schema", "SELECT k.column_name, c.constraint_type FROM information_schema.table_constraints c JOIN information_schema.key_column_usage k USING (constraint_name) WHERE c.table_name = 'purchase' ORDER BY c.constraint_type, k.ordinal_position",
			"customer FOREIGN KEY, id PRIMARY KEY, customer UNIQUE, day UNIQUE"},
		{"what a foreign key refers to", "SELECT r.unique_constraint_name, r.update_rule, r.delete_rule, u.table_name, u.column_name FROM information_schema.referential_constraints r JOIN information_schema.constraint_column_usage u USING (constraint_name)",
			"customer_pkey CASCADE SET NULL customer id"},
		{"lengths", "SELECT column_name, data_type, character_maximum_length, numeric_precision, numeric_scale FROM information_schema.columns WHERE table_name IN ('customer', 'purchase') AND coalesce(character_maximum_length, numeric_scale) > 0 ORDER BY 1",
			"name character varying 20 <nil> <nil>, price numeric <nil> 10 2"},
		{"views, one of a table that is gone", "SELECT c.relname, c.relnatts, format_type(a.atttypid, a.atttypmod) FROM pg_class c LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = 1 WHERE c.relkind = 'v' ORDER BY 1",
			"over_gone 0 <nil>, prices 2 numeric(10,2)"},
		{"who owns it", "SELECT pg_get_userbyid(datdba), pg_get_userbyid(7) FROM pg_database WHERE datname = current_database()", "ann@example.org unknown (OID=7)"},
		{"the type of an array", "SELECT e.typname FROM pg_type t JOIN pg_type e ON e.oid = t.typarray WHERE t.typname = 'int8'", "_int8"},
	}

	for _, test := range tests {
		rows, err := c.Query(ctx, test.sql)
		if err != nil {
			t.Errorf("%s: %v", test.name, err)
			continue
		}

		var lines []string
		for rows.Next() {
			values, err := rows.Values()
			if err != nil {
				t.Errorf("%s: %v", test.name, err)
			}
			lines = append(lines, strings.TrimSuffix(fmt.Sprintln(values...), "\n"))
		}

		if got := strings.Join(lines, ", "); rows.Err() != nil || got != test.want {
			t.Errorf("%s: %v\n%s\nnot %s", test.name, rows.Err(), got, test.want)
		}
	}
}

// The kinds of query behind the pickers and the time macros of Grafana's data source.
func TestQueriesOfDashboards(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ctx := t.Context()
	conn := f.open("")
	f.must(conn.Exec(ctx, `CREATE TABLE readings (at timestamptz);
		INSERT INTO readings VALUES ('2026-11-02 09:00Z'), ('2026-11-02 10:03Z')`))

	const path = `string_to_array(current_setting('search_path'), ',')`
	for want, query := range map[string]string{
		"readings": `SELECT table_name FROM information_schema.tables WHERE table_schema IN
			(SELECT trim(p[n]) FROM generate_series(1, array_upper(` + path + `, 1)) AS n, ` +
			path + ` p)`,
		"at": `SELECT quote_ident(column_name) FROM information_schema.columns
			WHERE table_name = (parse_ident('public.readings'))[2]`,
		"1793613600": `SELECT floor(extract(epoch from at)/300)*300 FROM readings
			WHERE at BETWEEN '2026-11-02T10:00:00.123Z' AND '2026-11-02T11:00:00Z' GROUP BY 1`,
	} {
		r := conn.PgConn().ExecParams(ctx, query, nil, nil, nil, nil).Read()
		if r.Err != nil || len(r.Rows) != 1 || string(r.Rows[0][0]) != want {
			t.Errorf("%s: %s, %v, want %v", query, r.Rows, r.Err, want)
		}
	}
}
