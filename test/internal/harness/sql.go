package harness

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/await"
)

// SQLAnswer is what POST /api/v1/sql says.
type SQLAnswer struct {
	Results []struct {
		Rows         [][]any `json:"rows"`
		RowsAffected int     `json:"rows_affected"`
	} `json:"results"`
	Error *struct {
		State   string `json:"sqlstate"`
		Message string `json:"message"`
	} `json:"error"`
}

// SQL runs statements on a node as one transaction, and returns their answer, or
// an error when none came.
func (n *Node) SQL(statements ...string) (SQLAnswer, error) {
	request := SQLRequest{Transaction: true}
	for _, s := range statements {
		request.Statements = append(request.Statements, SQLStatement{s})
	}
	return n.Post(request)
}

type (
	SQLRequest struct {
		Database    string         `json:"database"`
		Dialect     string         `json:"dialect,omitempty"`
		Consistency string         `json:"consistency,omitempty"`
		Transaction bool           `json:"transaction"`
		Statements  []SQLStatement `json:"statements"`
	}
	SQLStatement struct {
		SQL string `json:"sql"`
	}
)

func (n *Node) Post(body SQLRequest) (answer SQLAnswer, err error) {
	body.Database = cmp.Or(body.Database, "shop")
	raw, err := json.Marshal(body)
	if err != nil {
		return answer, err
	}
	request, err := http.NewRequest(http.MethodPost, "http://"+n.Listen["http"]+"/api/v1/sql", bytes.NewReader(raw))
	if err != nil {
		return answer, err
	}
	request.SetBasicAuth("admin@"+Domain, Password)
	client := http.Client{Timeout: Patience}
	if n.Netns != "" {
		client.Transport = n.Transport()
	}
	response, err := client.Do(request)
	if err != nil {
		return answer, err
	}
	defer response.Body.Close()
	return answer, json.NewDecoder(response.Body).Decode(&answer)
}

func (n *Node) MustSQL(statements ...string) (rows [][]any) {
	n.T.Helper()
	await.Success(n.T, strings.Join(statements, "; "), func() error {
		answer, err := n.SQL(statements...)
		if err != nil || answer.Error != nil {
			return fmt.Errorf("%v %+v", err, answer.Error)
		}
		rows = answer.Results[len(answer.Results)-1].Rows
		return nil
	})
	return rows
}

// MakeShop makes a database with something in it.
func (n *Node) MakeShop() {
	n.T.Helper()
	n.Command("", "database", "add", "shop", "--dialect", "auto", "--owner", "admin@"+Domain)
	for _, sql := range []string{"CREATE TABLE maker (id INTEGER PRIMARY KEY, name TEXT)", "CREATE TABLE item (id INTEGER PRIMARY KEY, maker INTEGER REFERENCES maker, name TEXT, price REAL)",
		"INSERT INTO maker VALUES (1, 'Acme'), (2, 'Bolt & Sons')",
		"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 120) INSERT INTO item SELECT i, 1 + i % 3 / 2, 'thing ' || i, i * 1.5 FROM n"} {
		n.Command("", "sql", "-d", "shop", "-c", sql)
	}
}

// ListedDatabase is one of `trivet database list --json`.
type ListedDatabase struct {
	Bytes      int64  `json:"bytes"`
	Version    uint64 `json:"version"`
	Quarantine string `json:"quarantine"`
	Behind     string `json:"behind"`
}

func (n *Node) ListedDatabase() ListedDatabase {
	n.T.Helper()
	var list []ListedDatabase
	if err := json.Unmarshal(n.Command("", "database", "list"), &list); err != nil || len(list) != 1 {
		n.T.Fatalf("%d databases: %v", len(list), err)
	}
	return list[0]
}

// SQL runs a query on the database mail over HTTP, in SQLite's dialect.
func (n Office) SQL(user, query string) string {
	return n.Basic(user, "POST", "", "/api/v1/sql", `{"database": "mail", "dialect": "sqlite", "sql": "`+query+`"}`)
}

// StorePostgreSQL creates a postgresql database with objects and values of many kinds.
func StorePostgreSQL(n *Node, database string) {
	n.Command("", "database", "add", database, "--dialect", "postgresql")
	n.Command("", "sql", "-d", database, "-c", `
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

// FindPostgreSQL uses the objects that StorePostgreSQL has created.
func FindPostgreSQL(n *Node, database string) {
	n.Command("", "sql", "-d", database, "-c",
		"INSERT INTO item (name, cost) VALUES ('Plums', 1), ('äPFEL', 2) ON CONFLICT DO NOTHING")
	got := n.Command("", "sql", "-d", database, "-c", `SELECT concat_ws('; ', (SELECT * FROM total),
		(SELECT * FROM pear), string_agg(concat_ws(' ', id, name, cost), ', ' ORDER BY cost)) FROM item`)
	want := `19.50; small {\"a\": 1.50, \"b\": 1} {x}; 102 Plums 2.00, 101 Pears 9.50, 100 Äpfel 10.00`
	if !bytes.Contains(got, []byte(want)) {
		n.T.Errorf("%s has %s, want %s", database, got, want)
	}
}

// ConfigSQL returns how the administrator connects to a database.
func (n *Node) ConfigSQL(database string) (*pgconn.Config, error) {
	if n.Listen["sql"] == "" { // the driver would turn to a PostgreSQL of this machine
		return nil, errors.New("the node has no listener sql")
	}
	config, err := pgconn.ParseConfig(fmt.Sprintf("postgres://%s/%s?sslmode=disable", n.Listen["sql"], database))
	if err != nil {
		return nil, err
	}
	config.User, config.Password = "admin@"+Domain, Password
	config.Fallbacks = nil
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) {
		return Dial(n.At("sql"), Patience)
	}
	return config, nil
}

// ConnectSQL connects to a database by PostgreSQL's protocol.
func (n *Node) ConnectSQL(database string) (*pgconn.PgConn, error) {
	config, err := n.ConfigSQL(database)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	return pgconn.ConnectConfig(ctx, config)
}

// ConnectWhenThere waits until the node has a database that was just made.
func (n *Node) ConnectWhenThere(database string) (conn *pgconn.PgConn, err error) {
	for deadline := time.Now().Add(Patience); ; time.Sleep(20 * time.Millisecond) {
		if conn, err = n.ConnectSQL(database); err == nil || time.Now().After(deadline) {
			return conn, err
		}
	}
}
