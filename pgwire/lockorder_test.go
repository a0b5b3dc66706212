package pgwire

import (
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
)

// lockOrders need the parents 3, 2 and 1, in this order, and have to wait for 2. The parents that others can
// lock meanwhile show the order in which they are locked.
var lockOrders = []struct{ name, sql, free, freeInPostgreSQL string }{
	{"one statement", "INSERT INTO child VALUES (1, 3), (2, 2), (3, 1)", "3", "1"},
	// COMMIT takes 3 in the order of the statements, and after the conflict 1 by rowid.
	{"deferred", "INSERT INTO late VALUES (1, 3); INSERT INTO late VALUES (2, 2); INSERT INTO late VALUES (3, 1)", "SELECT 0", "1"},
	{"several statements", "INSERT INTO child VALUES (1, 3); INSERT INTO child VALUES (2, 2); INSERT INTO child VALUES (3, 1)", "1", "1"},
	{"explicit", "SELECT id FROM parent ORDER BY id DESC FOR KEY SHARE; INSERT INTO late VALUES (1, 3), (2, 2), (3, 1)", "1", "1"},
	{"explicit, without an index", "SELECT id FROM parent ORDER BY n - id FOR UPDATE; UPDATE parent SET n = 1", "1", "1"},
}

func TestLockOrder(t *testing.T) {
	for _, c := range lockOrders {
		t.Run(c.name, func(t *testing.T) { checkLockOrder(t, newFixture(t).sessions("postgresql", 3), c.sql, c.free) })
	}
}

func TestLockOrderOfPostgreSQL(t *testing.T) {
	need.FullRun(t)
	p := startPostgres(t)
	for _, c := range lockOrders {
		t.Run(c.name, func(t *testing.T) { checkLockOrder(t, p.sessions(t, 3), c.sql, c.freeInPostgreSQL) })
	}
}

func checkLockOrder(t *testing.T, sessions []*pgconn.PgConn, sql, free string) {
	s := prepareIsolation(t, sessions)
	interleave(t, s, "B: BEGIN; SELECT id FROM parent WHERE id = 2 FOR UPDATE")
	expect := startWaiting(t, s[0], "BEGIN; "+sql+"; COMMIT", s[2], s[1])

	interleave(t, s, "C: SELECT id FROM parent ORDER BY id FOR UPDATE SKIP LOCKED -> "+free)

	interleave(t, s, "B: ROLLBACK")
	expect("COMMIT")
}
