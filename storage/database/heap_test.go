package database

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/pgsql/builtin"
)

// listOf joins n expressions, in which # is their number and ~ as many zeros.
func listOf(n int, expression string) string {
	all := make([]string, n)
	for i := range all {
		r := strings.NewReplacer("#", fmt.Sprint(i), "~", strings.Repeat("0", i))
		all[i] = r.Replace(expression)
	}
	return strings.Join(all, ",")
}

func TestHeapIsBounded(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t, Limits{})
	s := f.session()
	large := make([]byte, 30<<20)
	f.must(s, "CREATE TABLE t (a)")

	for sql, want := range map[string]error{
		"SELECT " + listOf(12, "?1 || #"):                         errHeap,
		"SELECT " + listOf(12, "$~1 IS NULL"):                     errHeap,
		"INSERT INTO t SELECT max(" + listOf(12, "?1 || #") + ")": errHeap,

		"SELECT " + listOf(12, "?1"):                                    errCopied,
		"SELECT " + builtin.Prefix + "repeat(" + listOf(12, "?1") + ")": errCopied,
	} {
		if _, err := run(s, sql, large); !errors.Is(err, want) {
			t.Errorf("%.50s: %v, want %v", sql, err, want)
		}
	}

	f.must(s, "INSERT INTO t VALUES (?)", large)
	if got := f.must(s, "SELECT sum(length(a)) FROM t")[0][0]; got != int64(len(large)) {
		t.Errorf("%v octets are stored", got)
	}

	f.Close()
	if heapBudget.Used() != 0 {
		t.Errorf("%d octets stay borrowed, want 0", heapBudget.Used())
	}
}

func TestHeapSpentByOthers(t *testing.T) {
	f := newFixture(t, Limits{})
	s := f.session()
	rest := sharedHeap - heapBudget.Used()
	heapBudget.take(rest)
	defer heapBudget.give(rest)

	// SQLite allocates this one while the row is read, and would give an empty value.
	if _, err := run(s, "SELECT zeroblob(?)", int64(ownHeap)); !errors.Is(err, errSharedHeap) {
		t.Errorf("got %v, want %v", err, errSharedHeap)
	}

	f.must(s, "BEGIN; CREATE TABLE t (a)")
	for i := range 20 { // neither parameters nor large statements pile up
		f.must(s, fmt.Sprint("INSERT INTO t SELECT length(?) + ", i), make([]byte, 1<<20))
		f.must(s, fmt.Sprintf("SELECT '%0*d' IS NULL AS a", 600_000, i))
	}

	f.must(s, "COMMIT")
	if err := f.log.files[0].c.exec("SELECT zeroblob(?) || 1", int64(2*ownHeap)); err != nil {
		t.Error("the connection of apply:", err)
	}
	f.checkFilesEqual()
}

func TestHeapIsNotSpentOnTheFeed(t *testing.T) {
	f := newFixture(t, Limits{})
	s := f.session()
	f.must(s, `CREATE TABLE t AS WITH c(a) AS (SELECT 1 UNION ALL SELECT 1 FROM c LIMIT 600)
		SELECT a FROM c`)
	f.must(s, fmt.Sprintf("ALTER TABLE t ADD b DEFAULT '%0*d'", 500_000, 0))
	f.log.feed = true
	f.must(s, "DELETE FROM t")
}

func TestReturnLimitHoldsWhenMetExactly(t *testing.T) {
	f := newFixture(t, Limits{ReturnBytes: sizeOf([]Value{nil})})
	one := Statement{SQL: `SELECT 1 AS ""`}
	none := Statement{SQL: "SELECT 1 AS name WHERE 0"}

	_, err := f.session().Transaction(t.Context(), []Statement{one, none})
	if StateOf(err) != StateTooLong {
		t.Errorf("got %v, want SQLSTATE %v", err, StateTooLong)
	}
}

func TestValueOutgrowsItsSlot(t *testing.T) {
	got := openPlain(t, ":memory:", "").do("SELECT replace(printf('%.4200c', 'a'), 'a', 'bc')")
	if got != strings.Repeat("bc", 4200) {
		t.Errorf("got %.40q, %d bytes, want bc 4200 times", got, len(got))
	}
}
