package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/cmd/trivet/cli"
	"trivet/internal/testkit/need"
	"trivet/node/certs"
	"trivet/node/nodetest"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// transferFixture is a node with databases of ann's.
type transferFixture struct {
	nodetest.SQLFixture
	at string
}

func newTransferFixture(t *testing.T) *transferFixture {
	t.Helper()
	ctx := context.Background()
	store := storagetest.Open(t, storage.Config{
		SQL: storage.SQLLimits{EffectBytes: 4 << 20},
	})

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	_, err := store.CreateDomain(ctx, "example.org")
	must(err)
	verifier, err := auth.NewVerifier("correct horse")
	must(err)
	_, err = store.CreateAccount(ctx, storage.NewAccount{Address: "ann@example.org",
		Verifier: verifier})
	must(err)

	for name, quota := range map[string]int64{"one": 0, "two": 0, "three": 0, "small": 64 << 10} {
		_, err = store.CreateDatabase(ctx, name, "ann@example.org", quota)
		must(err)
	}

	pem, err := certs.NewSelfSigned([]string{"db.example.org"}, nil, time.Now())
	must(err)
	certificate, err := tls.X509KeyPair(pem, pem)
	must(err)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)

	server := pgwire.New(pgwire.Config{
		Databases: store,
		Auth:      auth.NewAuthenticator(store, auth.Config{}),
		TLS:       &tls.Config{Certificates: []tls.Certificate{certificate}},
		Version:   "test",
	})

	go server.Serve(l)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		server.Shutdown(ctx)
	})
	return &transferFixture{nodetest.SQLFixture{T: t, Store: store, Dir: t.TempDir()}, l.Addr().String()}
}

// run runs a command of 'trivet database'.
func (f *transferFixture) run(args ...string) error {
	var out, problems bytes.Buffer
	status := run(context.Background(), func() {},
		append([]string{"database"}, append(args, "--connect", f.at, "--user", "ann@example.org",
			"--insecure", "--password-stdin")...), cli.Streams{
			In:  strings.NewReader("correct horse\n"),
			Out: &out,
			Err: &problems,
		})
	if status != 0 {
		return errors.New(problems.String())
	}
	return nil
}

func (f *transferFixture) must(args ...string) {
	f.T.Helper()
	if err := f.run(args...); err != nil {
		f.T.Fatalf("%v: %v", args, err)
	}
}

// refused checks that a command fails with an error that contains words.
func (f *transferFixture) refused(words string, args ...string) {
	f.T.Helper()
	if err := f.run(args...); err == nil || !strings.Contains(err.Error(), words) {
		f.T.Errorf("%v: %v, want %q", args, err, words)
	}
}

// TestTransfer takes a database through every format and back.
func TestTransfer(t *testing.T) {
	t.Parallel()
	f := newTransferFixture(t)
	f.must("import", "one", f.File("a.sqlite", nodetest.SampleSchema))

	want := f.Shown("one", nodetest.SampleQuery)
	for _, part := range []string{"three legs", "9007199254740993", "0.1", "00FF", "trigger t",
		"s child 2"} {
		if !strings.Contains(want, part) {
			t.Errorf("%q is not in\n%s", part, want)
		}
	}

	f.must("export", "one", f.Path("b.sqlite"))
	f.must("import", "two", f.Path("b.sqlite"), "--parts")
	if got := f.Shown("two", nodetest.SampleQuery); got != want {
		t.Errorf("by SQLite:\n%s\nwant\n%s", got, want)
	}

	f.must("export", "two", f.Path("c.sql"))
	f.must("import", "three", f.Path("c.sql"))
	if got := f.Shown("three", nodetest.SampleQuery); got != want {
		t.Errorf("by SQL:\n%s\nwant\n%s", got, want)
	}
	if err := os.WriteFile(f.Path("d.csv"),
		[]byte("id,name,price,code\n1,a,1.5,007\n2,\"b,\"\"c\",2,8\n3,,,9\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	f.must("import", "one", f.Path("d.csv"), "--table", "d")
	f.must("import", "one", f.Path("d.csv"), "--table", "d", "--existing", "add")
	if got := f.Shown("one",
		"SELECT count(*), sum(id), sum(price), max(typeof(code)), sum(name IS NULL) FROM d"); got !=
		"6 12 7 text 2\n" {
		t.Errorf("by CSV: %s, want %q", got, "6 12 7 text 2\n")
	}

	f.must("export", "one", f.Path("e.csv"), "--table", "d")
	if data, err := os.ReadFile(f.Path("e.csv")); err != nil || !strings.HasPrefix(string(data),
		"id,name,price,code\n1,a,1.5,007\n") {
		t.Errorf("as CSV: %s %v, want the header and the row 1,a,1.5,007", data, err)
	}
}

// A bad file is refused with the reason, and none of it is imported.
func TestTransferIsRefused(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	f := newTransferFixture(t)
	good := f.File("a.sqlite", nodetest.SampleSchema)

	data, err := os.ReadFile(good)
	if err != nil {
		t.Fatal(err)
	}

	write := func(name string, data []byte) string {
		if err := os.WriteFile(f.Path(name), data, 0o600); err != nil {
			t.Fatal(err)
		}
		return f.Path(name)
	}

	damaged := bytes.Clone(data)
	for i := 4096; i < len(damaged); i++ {
		damaged[i] ^= 0x5a
	}

	large := "CREATE TABLE big (a); WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM " +
		"n WHERE i < 40) INSERT INTO big SELECT randomblob(200000) FROM n;"
	f.refused("not a SQLite database", "import", "one",
		write("x.sqlite", []byte("hello, this is text")))
	f.refused("not a SQLite database", "import", "one", write("y.sqlite", nil))
	f.refused("damaged", "import", "one", write("z.sqlite", damaged))
	f.refused("damaged", "import", "one", write("short.sqlite", data[:5000]))
	f.refused("--parts", "import", "one", f.File("large.sqlite", large))
	f.refused("quota", "import", "small", f.Path("large.sqlite"))
	f.refused("no such file", "import", "one", f.Path("nothing.sqlite"))
	f.refused("--format", "import", "one", f.Path("nothing"))
	f.refused("needs --table", "import", "one", f.Path("nothing.csv"))
	f.refused("not authorized", "import", "one",
		write("attach.sql",
			[]byte("CREATE TABLE x (a);\nATTACH '"+f.Path("stolen")+
				"' AS s; CREATE TABLE s.t (a);")))
	f.refused("already exists", "export", "one", good)

	if _, err := os.Stat(f.Path("stolen")); err == nil {
		t.Error("a dump wrote a file")
	}
	if got := f.Shown("one", "SELECT count(*) FROM sqlite_schema"); got != "0\n" {
		t.Errorf("something is left: %s, want %q", got, "0\n")
	}

	f.must("import", "one", f.Path("large.sqlite"), "--parts")
	if got := f.Shown("one", "SELECT count(*), sum(length(a)) FROM big"); got != "40 8000000\n" {
		t.Errorf("in parts: %s, want %q", got, "40 8000000\n")
	}

	f.must("import", "two",
		f.File("wide.sqlite", "PRAGMA page_size = 512; PRAGMA encoding = 'UTF-16le'; "+
			"CREATE TABLE w (a TEXT); INSERT INTO w VALUES ('é');"))
	if got := f.Shown("two", "SELECT a, hex(a) FROM w"); got != "é C3A9\n" {
		t.Errorf("another encoding: %s, want %q", got, "é C3A9\n")
	}
}

// An interrupted import in parts resumes, and imports each row once.
func TestImportResumes(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	f := newTransferFixture(t)
	file := f.File("a.sqlite", "CREATE TABLE n (i INTEGER PRIMARY KEY, a); CREATE TABLE m (i); "+
		"WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 50000) INSERT "+
		"INTO n SELECT i, 'row ' || i FROM n; INSERT INTO m VALUES (1);")

	c := &cli.Invocation{
		Streams: cli.Streams{In: strings.NewReader(""), Out: &bytes.Buffer{}, Err: &bytes.Buffer{}},
	}

	o := transferOptions{
		sqlOptions: sqlOptions{
			database: "one",
			connect:  f.at,
			user:     "ann@example.org",
			insecure: true,
		},
		format: "sqlite",
		parts:  true,
	}

	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() { // interrupts the import once some rows are committed
		defer close(ended)

		for ctx.Err() == nil {
			s, err := f.Store.OpenSQL(ctx, storage.SQLUser{Operator: true}, "one",
				storage.ConsistencySession)
			if err != nil {
				return
			}

			var rows storage.SQLRows
			if _, _, err := s.Run(ctx, storage.SQLStatement{SQL: "SELECT max(i) FROM n"},
				&rows); err == nil && rows.Data[0][0] != nil {
				cancel()
			}
			s.Close()
		}
	}()

	cut := databaseCommands{c}.importDatabase(ctx, o, file, "correct horse")
	cancel()
	<-ended

	if cut != nil {
		f.refused("another file", "import", "one", f.File("b.sqlite", "CREATE TABLE x (a)"),
			"--parts")
		f.must("import", "one", file, "--parts")
	}
	if got := f.Shown("one", "SELECT count(*), sum(i), (SELECT count(*) FROM m), "+
		"(SELECT count(*) FROM sqlite_schema WHERE name = 'trivet_import') FROM n"); got !=
		"50000 1250025000 1 0\n" {
		t.Errorf("after a cut (%v): %s, want %q", cut, got, "50000 1250025000 1 0\n")
	}
}
