package sql

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// nodeTools are the versions that testdata/sqltools/node.js was written for.
const nodeTools = "pg@8.23.1 postgres@4.3.0 knex@3.3.0 kysely@0.27.6 sequelize@6.37.8 " +
	"typeorm@0.3.31 drizzle-orm@0.45.4 drizzle-kit@0.31.11"

// prismaTools are those of prisma.js, whose schema engine runs in WebAssembly.
const prismaTools = "prisma@6.16.3 @prisma/client@6.16.3 @prisma/adapter-pg@6.16.3"

// TestSQLTools runs, with each ORM and migration tool, a small application that migrates, writes,
// reads and migrates again, in a time zone that is not UTC.
func TestSQLTools(t *testing.T) {
	t.Parallel()
	need.Long(t, "make sqltools")
	c := sqlCluster(t, 1)
	c.CreateDatabase("shadow")
	host, port, _ := net.SplitHostPort(c.Nodes[0].Listen["sql"])
	env := append(os.Environ(), "PGHOST="+host, "PGPORT="+port, "PGUSER=admin@"+domain,
		"PGPASSWORD="+password, "PGSSLMODE=disable", "TZ=Asia/Kolkata",
		"NODE_PATH="+filepath.Join(harness.NPMPackage(t, nodeTools), "node_modules"))
	for command, tools := range map[string]string{
		"node node.js":               "postgres.js knex kysely sequelize typeorm drizzle",
		"/usr/bin/python3 python.py": "asyncpg django sqlalchemy pgcli",
		"node prisma.js":             "prisma prisma-migrate",
		"ruby rails.rb":              "rails",
		"go run -C go .":             "gorm goose golang-migrate",
	} {
		for tool := range strings.FieldsSeq(tools) {
			t.Run(tool, func(t *testing.T) {
				database, args := strings.ReplaceAll(tool, ".", "_"), strings.Fields(command)
				c.CreateDatabase(database)
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
				defer cancel()
				cmd := need.CommandContext(ctx, t, args[0], append(args[1:], tool)...)
				cmd.Dir, cmd.Env = "testdata/sqltools", append(env, "PGDATABASE="+database)
				if strings.HasPrefix(tool, "prisma") {
					modules := filepath.Join(harness.NPMPackage(t, prismaTools), "node_modules")
					cmd.Env = append(cmd.Env, "NODE_PATH="+modules)
				}
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Errorf("%v\n%s", err, out)
				}
			})
		}
	}
}

// TestSQLLocksOfAllNodes has sessions on three nodes read a number and write the next. Under an
// advisory lock and with FOR UPDATE no count is lost.
func TestSQLLocksOfAllNodes(t *testing.T) {
	t.Parallel()
	const rounds = 5
	c := sqlCluster(t, 3)
	var asks []func(sql string) (value, state string)
	for _, n := range c.Nodes {
		conn, err := n.ConnectWhenThere("first")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(t.Context())
		asks = append(asks, func(sql string) (value, state string) {
			rows, failed, err := askSQL(conn, sql)
			if failed != nil && failed.Code == "40001" {
				return "", failed.Code
			} else if failed != nil || err != nil {
				t.Errorf("%s: %v %v", sql, failed, err)
			}
			for _, row := range rows {
				value = row[0]
			}
			return value, ""
		})
	}
	asks[0]("CREATE TABLE c (id serial PRIMARY KEY, a int, b int); INSERT INTO c VALUES (1, 0, 0)")
	asks[1]("SELECT pg_advisory_lock(7); SELECT pg_advisory_unlock(7)")
	asks[1]("ALTER TABLE c ALTER b TYPE bigint")
	var conflict, slow atomic.Bool
	var all sync.WaitGroup
	for _, ask := range asks {
		all.Go(func() {
			for range rounds {
				ask("SELECT pg_advisory_lock(7)")
				a, _ := ask("SELECT a FROM c")
				ask("UPDATE c SET a = 1 + " + a)
				ask("SELECT pg_advisory_unlock(7)")
				for state := "untried"; state != ""; {
					began := time.Now()
					b, _ := ask("BEGIN; SELECT 1; SAVEPOINT s; SELECT b FROM c FOR UPDATE")
					_, state = ask("UPDATE c SET b = 1 + " + b + "; RELEASE s; COMMIT")
					conflict.CompareAndSwap(false, state != "")
					slow.CompareAndSwap(false, time.Since(began) > time.Second)
				}
			}
		})
	}
	all.Wait()
	if conflict.Load() && !slow.Load() { // a slow transaction loses its turn
		t.Error("FOR UPDATE did not have the others wait")
	}
	asks[0]("SET trivet.consistency = linearizable")
	if got, _ := asks[0]("SELECT a || ' ' || b FROM c"); got != fmt.Sprint(3*rounds, 3*rounds) {
		t.Errorf("the counts are %s", got)
	}
}
