package pgwire

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"trivet/auth"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/pipenet"
	"trivet/storage"
	"trivet/storage/database"
	"trivet/storage/storagetest"
)

const password = "correct horse"

// fixture is a server over a store, with the account ann@example.org and her database shop.
type fixture struct {
	t       *testing.T
	store   *storage.Store
	address string
	server  *Server
}

func newFixture(t *testing.T) *fixture { return newFixtureWith(t, Config{}) }

func newFixtureWith(t *testing.T, cfg Config) *fixture {
	return newFixtureWithin(t, cfg, storage.SQLLimits{})
}

func newFixtureWithin(t *testing.T, cfg Config, limits storage.SQLLimits) *fixture {
	t.Helper()
	store := storagetest.Open(t, storage.Config{SQL: limits})
	ctx := context.Background()
	if _, err := store.CreateDomain(ctx, "example.org"); err != nil {
		t.Fatal(err)
	}

	verifier, err := auth.NewVerifier(password)
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range []string{"ann", "bob"} {
		if _, err := store.CreateAccount(ctx, storage.NewAccount{Address: name + "@example.org", Verifier: verifier}); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := store.CreateDatabase(ctx, "shop", "ann@example.org", 0); err != nil {
		t.Fatal(err)
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	cfg.Databases, cfg.Auth, cfg.TLS, cfg.Version = store, auth.NewAuthenticator(store, auth.Config{}), selfSigned(t), "test"
	server := New(cfg)
	go server.Serve(l)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		server.Shutdown(ctx)
	})

	return &fixture{t, store, l.Addr().String(), server}
}

func selfSigned(t *testing.T) *tls.Config {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}

	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "localhost"}, DNSNames: []string{"localhost"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}}
}

func (f *fixture) connect(user, database, options string) (*pgx.Conn, error) {
	host, port, _ := net.SplitHostPort(f.address)
	return pgx.Connect(context.Background(), fmt.Sprintf("host=%s port=%s user=%s@example.org dbname=%s password='%s' sslmode=require %s", host, port, user, database, password, options))
}

func (f *fixture) open(options string) *pgx.Conn {
	f.t.Helper()
	c, err := f.connect("ann", "shop", options)
	if err != nil {
		f.t.Fatal(err)
	}

	f.t.Cleanup(func() { c.Close(context.Background()) })
	return c
}

func (f *fixture) must(_ pgconn.CommandTag, err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func state(err error) string {
	var e *pgconn.PgError
	if errors.As(err, &e) {
		return e.Code
	}
	return fmt.Sprint(err)
}

func TestPgx(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	for _, options := range []string{"", "default_query_exec_mode=simple_protocol", "default_query_exec_mode=exec", "channel_binding=require"} {
		t.Run(options, func(t *testing.T) {
			c := f.open(options)
			blob := []byte{0, 1}
			f.must(c.Exec(ctx, "DROP TABLE IF EXISTS p"))
			f.must(c.Exec(ctx, "CREATE TABLE p (id INTEGER PRIMARY KEY, n TEXT, x REAL, b BLOB, ok BOOLEAN)"))

			var id int64
			if err := c.QueryRow(ctx, "INSERT INTO p (n, x, b, ok) VALUES ($1, $2, $3, $4) RETURNING id", "héé", 1.5, []byte{0, 1}, true).Scan(&id); err != nil || id != 1 {
				t.Fatalf("got %v, %v, want 1", id, err)
			}

			tag, err := c.Exec(ctx, "UPDATE p SET x = x * 2 WHERE id = $1", id)
			if err != nil || tag.String() != "UPDATE 1" {
				t.Fatalf("got %v, %v, want UPDATE 1", tag, err)
			}

			var n string
			var x float64
			var b []byte
			var ok bool

			var count int64
			var null *string
			err = c.QueryRow(ctx, "SELECT n, x, b, ok, count(*) OVER () AS c, NULL FROM p WHERE id = $1 LIMIT $2", id, 1).Scan(&n, &x, &b, &ok, &count, &null)
			if err != nil || n != "héé" || x != 3 || !bytes.Equal(b, blob) || !ok || count != 1 || null != nil {
				t.Fatalf("got %v, %v, %v, %v, %v, %v, want the stored values", n, x, b, ok, count, err)
			}

			tx, err := c.Begin(ctx)
			if err != nil {
				t.Fatal(err)
			}

			f.must(tx.Exec(ctx, "INSERT INTO p (n) VALUES ('in tx')"))
			if _, err := tx.Exec(ctx, "INSERT INTO missing VALUES (1)"); state(err) != "42P01" {
				t.Fatalf("got %v, want 42P01", err)
			}
			if _, err := tx.Exec(ctx, "SELECT 1"); state(err) != "25P02" {
				t.Fatalf("got %v, want 25P02", err)
			}
			if err := tx.Rollback(ctx); err != nil {
				t.Fatal(err)
			}

			copied, err := c.CopyFrom(ctx, pgx.Identifier{"p"}, []string{"n", "x"}, pgx.CopyFromRows([][]any{{"a", 1.0}, {"b\tc\n", nil}}))
			if err != nil || copied != 2 {
				t.Fatalf("got %v, %v, want 2", copied, err)
			}
			if err := c.QueryRow(ctx, "SELECT count(*) FROM p").Scan(&count); err != nil || count != 3 {
				t.Fatalf("got %v, %v, want 3", count, err)
			}
		})
	}
}

func TestLoginIsRefused(t *testing.T) {
	f := newFixture(t)
	tests := map[string]struct{ user, database, options, state string }{
		"a wrong password":      {"ann", "shop", "password=wrong", "28P01"},
		"an unknown user":       {"eve", "shop", "", "28P01"},
		"an unknown database":   {"ann", "nothing", "", "3D000"},
		"a database of another": {"bob", "shop", "", "3D000"},
		"a consistency":         {"ann", "shop", "options='-c trivet.consistency=x'", "22023"},
	}

	for name, test := range tests {
		if c, err := f.connect(test.user, test.database, test.options); err == nil {
			c.Close(context.Background())
			t.Errorf("%s is let in", name)
		} else if state(err) != test.state {
			t.Errorf("%s: %v, want %v", name, err, test.state)
		}
	}
}

// TestTooManyConnections: an account has its number of connections, however its name is written, and so has the server.
func TestTooManyConnections(t *testing.T) {
	f := newFixtureWith(t, Config{MaxConnections: 3, MaxPerUser: 2})
	if _, err := f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "read"); err != nil {
		t.Fatal(err)
	}

	first := f.open("")
	f.open("")
	for _, name := range []string{"ann", "Ann"} {
		if _, err := f.connect(name, "shop", ""); state(err) != "53300" {
			t.Errorf("a third one of %s: %v", name, err)
		}
	}

	third := f.connectWhenAdmitted("bob")
	defer third.Close(t.Context())

	if _, err := f.connect("bob", "shop", ""); state(err) != "53300" {
		t.Errorf("a fourth one: %v", err)
	}

	first.Close(t.Context())
	again := f.connectWhenAdmitted("ann")
	again.Close(t.Context())
}

// connectWhenAdmitted connects as soon as the server has a place.
func (f *fixture) connectWhenAdmitted(user string) (c *pgx.Conn) {
	f.t.Helper()
	await.Success(f.t, "a connection is free", func() (err error) {
		if c, err = f.connect(user, "shop", ""); err != nil && state(err) != "53300" {
			f.t.Fatalf("got %v, want success or 53300", err)
		}
		return err
	})
	return c
}

func TestTransactionStates(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	a, b := f.open(""), f.open("")
	f.must(a.Exec(ctx, "CREATE TABLE t (n)"))
	f.must(a.Exec(ctx, "BEGIN ISOLATION LEVEL SERIALIZABLE READ WRITE"))
	f.must(a.Exec(ctx, "SELECT count(*) FROM t; INSERT INTO t VALUES (1)"))
	f.must(b.Exec(ctx, "INSERT INTO t VALUES (2)"))

	if _, err := a.Exec(ctx, "COMMIT"); state(err) != "40001" {
		t.Fatalf("a conflict: %v, want 40001", err)
	}

	f.must(a.Exec(ctx, "INSERT INTO t VALUES (3); INSERT INTO t VALUES (4)"))
	if _, err := a.Exec(ctx, "INSERT INTO t VALUES (5); INSERT INTO nowhere VALUES (6)"); state(err) != "42P01" {
		t.Fatalf("got %v, want 42P01", err)
	}

	var sum int64
	if err := b.QueryRow(ctx, "SELECT sum(n) FROM t").Scan(&sum); err != nil || sum != 9 {
		t.Fatalf("several statements are not one transaction: %d %v", sum, err)
	}

	f.must(a.Exec(ctx, "BEGIN"))
	f.must(a.Exec(ctx, "SAVEPOINT s"))
	if _, err := a.Exec(ctx, "INSERT INTO nowhere VALUES (6)"); state(err) != "42P01" {
		t.Fatalf("got %v, want 42P01", err)
	}

	f.must(a.Exec(ctx, "ROLLBACK TO s"))
	f.must(a.Exec(ctx, "INSERT INTO t VALUES (7)"))
	f.must(a.Exec(ctx, "COMMIT"))
}

// connectInBubble starts a server within a bubble of package synctest, and connects to it.
func connectInBubble(t *testing.T) *pgconn.PgConn {
	ctx := context.WithoutCancel(t.Context())
	store := storagetest.NewFixture(t)
	must(store.CreateDatabase(ctx, "shop", store.AddAccount("ann@example.org").Address, 0))

	server := New(Config{Databases: store.Store, Trusted: true})
	listener := pipenet.Listen()
	go server.Serve(listener)
	t.Cleanup(func() { server.Shutdown(ctx) })

	config := must(pgconn.ParseConfig("host=127.0.0.1 user=ann dbname=shop sslmode=disable"))
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return listener.Dial() }
	c := must(pgconn.ConnectConfig(ctx, config))
	t.Cleanup(func() { c.Close(ctx) })
	return c
}

func TestStalledClientIsDisconnected(t *testing.T) {
	for _, size := range []int{flushAt, largeRow} {
		synctest.Test(t, func(t *testing.T) {
			c := connectInBubble(t)
			ctx, cancel := context.WithTimeout(t.Context(), 10*writeTime)
			defer cancel()

			rows := c.Exec(ctx, fmt.Sprintf("SELECT zeroblob(%d)", size))
			rows.NextResult()
			time.Sleep(writeTime + time.Second)

			err := rows.Close()
			if !c.IsClosed() || ctx.Err() != nil {
				t.Errorf("a row of %d bytes: got %v, want the end of the connection", size, err)
			}
		})
	}
}

func TestIdleTransactionFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := connectInBubble(t)

		must(c.Exec(ctx, "BEGIN").ReadAll())
		time.Sleep(database.DefaultIdleTime - time.Second)
		must(c.Exec(ctx, "SELECT 1").ReadAll())
		time.Sleep(database.DefaultIdleTime + time.Second)
		if _, err := c.Exec(ctx, "SELECT 1").ReadAll(); state(err) != "25P03" {
			t.Errorf("after the idle time: %v", err)
		}
		_, err := c.Exec(ctx, "ROLLBACK").ReadAll()
		if err != nil && state(err) != "25P03" || c.TxStatus() != 'I' {
			t.Errorf("ROLLBACK: status %c, %v, want status I, and success or 25P03", c.TxStatus(), err)
		}
	})
}

func TestCancel(t *testing.T) {
	f := newFixture(t)
	c := f.open("")
	watcher := f.open("").PgConn()
	results := c.PgConn().Exec(context.Background(), endless)
	await.True(t, "the statement runs", func() bool { // an earlier request would cancel nothing
		return brief(watcher, "SELECT query FROM pg_stat_activity WHERE pid <> pg_backend_pid()") == endless
	})

	if err := c.PgConn().CancelRequest(context.Background()); err != nil {
		t.Fatal(err)
	}
	if err := results.Close(); state(err) != "57014" {
		t.Fatalf("after a cancel: %v", err)
	}
	f.must(c.Exec(context.Background(), "SELECT 1"))
}

func TestCopy(t *testing.T) {
	f := newFixture(t)
	ctx := context.Background()
	c := f.open("")
	f.must(c.Exec(ctx, "CREATE TABLE t (a TEXT, b INTEGER, c BLOB)"))
	text := "x\\ty\t1\t\\\\x00ff\nback\\\\slash\t\\N\t\\N\n"

	tag, err := c.PgConn().CopyFrom(ctx, strings.NewReader(text), "COPY t FROM STDIN")
	if err != nil || tag.String() != "COPY 2" {
		t.Fatalf("got %v, %v, want COPY 2", tag, err)
	}

	var out bytes.Buffer
	if _, err := c.PgConn().CopyTo(ctx, &out, "COPY t TO STDOUT"); err != nil || out.String() != text {
		t.Fatalf("%q %v, want %v", out.String(), err, text)
	}

	out.Reset()
	if _, err := c.PgConn().CopyTo(ctx, &out, "COPY (SELECT a, b FROM t ORDER BY b) TO STDOUT WITH (FORMAT csv, HEADER)"); err != nil || out.String() != "a,b\nback\\slash,\nx\ty,1\n" {
		t.Fatalf("%q %v, want %q", out.String(), err, "a,b\nback\\slash,\nx\ty,1\n")
	}
	if _, err := c.PgConn().CopyFrom(ctx, strings.NewReader("1,2\n1,2,3,4\n"), "COPY t (a, b) FROM STDIN (FORMAT csv)"); state(err) != "22P04" {
		t.Fatalf("got %v, want 22P04", err)
	}

	var count int64
	if err := c.QueryRow(ctx, "SELECT count(*) FROM t").Scan(&count); err != nil || count != 2 {
		t.Fatalf("a COPY that failed left rows: %d %v, want 2", count, err)
	}
}

func TestHostileMessages(t *testing.T) {
	f := newFixture(t)
	for _, data := range [][]byte{
		[]byte("GET / HTTP/1.1\r\n\r\n"), {0, 0, 0, 8, 4, 210, 22, 47, 0xff}, {0xff, 0xff, 0xff, 0xff}, {0, 0, 0, 4}, make([]byte, 100_000),
		{0, 0, 0, 9, 0, 3, 0, 0, 0}, {0, 0, 0, 16, 4, 210, 22, 46, 0, 0, 0, 1, 0, 0, 0, 1},
	} {
		conn, err := net.Dial("tcp", f.address)
		if err != nil {
			t.Fatal(err)
		}

		conn.SetDeadline(time.Now().Add(5 * time.Second))
		conn.Write(data)
		conn.(*net.TCPConn).CloseWrite()

		answer := make([]byte, 4096)
		n, _ := conn.Read(answer)
		if bytes.Contains(answer[:n], []byte{'R', 0, 0, 0, 8, 0, 0, 0, 0}) {
			t.Errorf("%q is let in", data[:min(len(data), 10)])
		}
		conn.Close()
	}

	f.must(f.open("").Exec(context.Background(), "SELECT 1"))
}

func TestPsql(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t)
	run := func(script string) string {
		out, err := f.psql(script, "-v", "ON_ERROR_STOP=1")
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, out)
		}
		return out
	}

	run(`CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT);
CREATE TABLE o (id INTEGER PRIMARY KEY, t INTEGER NOT NULL REFERENCES t (id) ON DELETE CASCADE, note TEXT DEFAULT 'x', UNIQUE (t, note));
CREATE INDEX oi ON o (note);
CREATE VIEW v AS SELECT * FROM o;
CREATE TRIGGER g AFTER INSERT ON t BEGIN UPDATE t SET a = upper(a); DELETE FROM t WHERE a = 'X'; END;
INSERT INTO t (a) VALUES ('y');`)
	tests := map[string][]string{
		`\dt`:               {"public | o    | table", "public | t    | table"},
		`\d`:                {"public | v    | view"},
		`\d o`:              {"bigint", `"o_pkey" PRIMARY KEY, btree (id)`, `"oi" btree (note)`, "not null", "'x'"},
		`\d t`:              {`"t_pkey" PRIMARY KEY`},
		`\d v`:              {`View "public.v"`},
		`\d+ o`:             {"o_pkey"},
		`\l`:                {"shop"},
		`\du`:               {"ann@example.org"},
		`\dn`:               {"public"},
		`\di`:               {"oi"},
		`\df`:               {"(0 rows)"},
		`\dd`:               {"(0 rows)"},
		`\dO`:               {"(0 rows)"},
		`\dFd`:              {"(0 rows)"},
		`\db+`:              {"pg_default"},
		`\dconfig`:          {"(0 rows)"},
		"SELECT version();": {"PostgreSQL 15.0 (Trivet test"},
		"SELECT current_database(), current_user;":                                              {"shop", "ann@example.org"},
		"SELECT table_name FROM information_schema.tables ORDER BY 1;":                          {"o\n t\n v"},
		"SELECT column_name, data_type FROM information_schema.columns WHERE table_name = 't';": {"id          | bigint"},
		"SELECT 'a'::text || '1'::varchar(3), '\\x01ff'::bytea, '5'::int + 1;":                  {"a1", `\x01ff`, "6"},
		"SELECT a FROM t;": {"Y"},
	}

	for script, wants := range tests {
		out := run(script)
		for _, want := range wants {
			if !strings.Contains(out, want) {
				t.Errorf("%s: no %q in\n%s", script, want, out)
			}
		}
	}
}
