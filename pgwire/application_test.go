package pgwire

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
)

// TestRealApplications loads the schemas of Roundcube and PowerDNS, as Debian ships them for
// PostgreSQL, runs their migrations over rows, and compares the outcome with PostgreSQL's.
func TestRealApplications(t *testing.T) {
	need.Long(t, "make sqltools")
	fetch := need.Command(t, "sh", "-ec", `apt-get download roundcube-core pdns-backend-pgsql
		for package in *.deb; do dpkg-deb -x "$package" .; done`)
	fetch.Dir = t.TempDir()

	if out, err := fetch.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}

	ours := newFixture(t).open("").PgConn()
	theirs := startPostgres(t).conn
	load := func(patterns ...string) {
		for _, pattern := range patterns {
			files := must(filepath.Glob(filepath.Join(fetch.Dir, "usr/share", pattern)))
			if files == nil {
				t.Fatalf("there is no %s", pattern)
			}

			for _, file := range files {
				for name, c := range map[string]*pgconn.PgConn{"ours": ours, "theirs": theirs} {
					err := c.Exec(t.Context(), string(must(os.ReadFile(file)))).Close()
					if err != nil {
						t.Fatalf("%s, %s: %v", name, file, err)
					}
				}
			}
		}
	}

	load("roundcube/SQL/postgres.initial.sql", "pdns-backend-pgsql/schema/schema.pgsql.sql")
	tally{}.script(t, ours, theirs, "applications-before.sql")
	load("roundcube/SQL/postgres/201[6-9]*", "roundcube/SQL/postgres/202[0-2]*",
		"pdns-backend-pgsql/schema/[34].*")
	tally{}.script(t, ours, theirs, "applications-after.sql")
}
