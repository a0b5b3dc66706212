package sql

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const drizzlePackages = "pg@8.23.1 drizzle-orm@0.45.4 drizzle-kit@0.31.11"

// TestDrizzleThroughFailover runs drizzle-kit's migrate on one database and push on another, before and
// after the leader dies.
func TestDrizzleThroughFailover(t *testing.T) {
	t.Parallel()
	project, modules := t.TempDir(), filepath.Join(harness.NPMPackage(t, drizzlePackages), "node_modules")
	if err := errors.Join(os.CopyFS(project, os.DirFS("testdata/drizzle")),
		os.Symlink(modules, filepath.Join(project, "node_modules"))); err != nil {
		t.Fatal(err)
	}
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}})
	createDatabaseIn(c, "postgresql", "migrated")
	createDatabaseIn(c, "postgresql", "pushed")
	c.Settle()
	for version := 1; version <= 2; version++ {
		kit := func(n *harness.Node, database, command, want string) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
			defer cancel()
			host, port, _ := net.SplitHostPort(n.Listen["sql"])
			cmd := need.CommandContext(ctx, t, "node", "node_modules/drizzle-kit/bin.cjs", command)
			cmd.Dir = project
			cmd.Env = append(os.Environ(), "PGHOST="+host, "PGPORT="+port, "PGUSER=admin@"+domain,
				"PGPASSWORD="+password, "PGDATABASE="+database, fmt.Sprint("VERSION=", version))
			if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
				t.Fatalf("%s of version %d: %v\n%s", command, version, err, out[max(len(out)-4000, 0):])
			}
		}
		first, second := c.Alive()[0], c.Alive()[1]
		kit(first, "migrated", "generate", "Your SQL migration file")
		kit(second, "migrated", "migrate", "migrations applied successfully")
		kit(first, "pushed", "push", "Changes applied")
		for _, database := range []string{"migrated", "pushed"} {
			harness.WantAll(t, second.Outcome("sql", "-d", database, "--linearizable", "-c",
				`WITH o AS (INSERT INTO orders DEFAULT VALUES RETURNING id) INSERT INTO billing.orders (origin) SELECT id FROM o;
				SELECT state::text || count(*) FROM billing.orders GROUP BY state`), fmt.Sprint("open", version))
		}
		kit(second, "pushed", "push", "No changes detected")
		kit(second, "migrated", "push", "No changes detected")
		if version == 1 {
			c.Leader().Kill()
			c.Leader()
		}
	}
}
