package pgsql_test

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
	"trivet/pgwire"
	"trivet/storage/storagetest"
)

var record = flag.Bool("record", false, "rewrite the answers in testdata from a real PostgreSQL")

// TestRecorded runs the scripts in testdata, each on an empty database, and compares Trivet's
// answers with those recorded from PostgreSQL. testdata/README.md describes the format.
func TestRecorded(t *testing.T) {
	paths := pgsql.Must(filepath.Glob("testdata/*.txt"))
	paths = append(paths, pgsql.Must(filepath.Glob("testdata/postgresql/*.txt"))...)
	if len(paths) == 0 {
		t.Fatal("testdata has no scripts")
	}

	for _, path := range paths {
		name, exact := strings.CutPrefix(strings.TrimPrefix(path, "testdata/"), "postgresql/")
		if exact {
			name = "postgresql-" + name
		}

		t.Run(strings.TrimSuffix(name, ".txt"), func(t *testing.T) {
			t.Parallel()
			if *record {
				recordScript(t, path)
			}

			dialect := "auto"
			if exact {
				dialect = "postgresql"
			}

			conn := connect(t, startTrivetIn(t, dialect))
			for _, s := range sqlscript.Read(path) {
				got := s.Run(conn)
				got.Exact = exact
				if err := s.Check(got); err != nil {
					t.Errorf("%s:%d: %v\n%sPostgreSQL:\n%sTrivet:\n%s", path, s.Line, err, s.SQL,
						s.Recorded, got)
				}
			}
		})
	}
}

// recordScript replaces the answers in a script by those of a PostgreSQL that it starts.
func recordScript(t *testing.T, path string) {
	conn := connect(t, postgres.Start(t).Address)
	var text strings.Builder
	for _, s := range sqlscript.Read(path) {
		text.WriteString(s.Source + s.Run(conn).String())
	}

	if err := os.WriteFile(path, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// startTrivet serves an empty database in this process, and returns its connection string.
func startTrivet(t *testing.T) string { return startTrivetIn(t, "auto") }

func startTrivetIn(t testing.TB, dialect string) string {
	return serveDatabase(t, storagetest.NewFixture(t), dialect)
}

func serveDatabase(t testing.TB, store *storagetest.Fixture, dialect string) string {
	owner := store.AddAccount("ann@example.org")
	pgsql.Must(store.CreateDatabaseIn(t.Context(), dialect, "test", owner.Address, 0))
	listener := pgsql.Must(net.Listen("tcp", "127.0.0.1:0"))
	server := pgwire.New(pgwire.Config{Databases: store.Store, Trusted: true})
	go server.Serve(listener)
	t.Cleanup(func() { server.Shutdown(context.Background()) })
	return fmt.Sprintf("postgres://ann@%s/test?sslmode=disable", listener.Addr())
}

func connect(t testing.TB, address string) *pgconn.PgConn {
	conn := pgsql.Must(pgconn.Connect(t.Context(), address))
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}
