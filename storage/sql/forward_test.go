package sql_test

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"trivet/storage/database"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

// A translated statement is not sent to a leader that may lack the functions of level 8.
func TestOlderLeader(t *testing.T) {
	f := storagetest.NewFixture(t)
	var sent atomic.Bool
	f.SetSQLElsewhere(func(_ context.Context, path string, _ []byte) ([]byte, bool, error) {
		sent.CompareAndSwap(false, path == sql.SQLRun)
		return nil, false, nil
	}, func() bool { return true })

	alice := f.AddAccount("alice@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabase(t.Context(), "shop", alice.Address, 0)))
	f.MustSQL(alice, "shop", "CREATE TABLE t (a)")

	for _, test := range []struct {
		level int
		value string
		sent  bool
	}{{4, "upper('a')", true}, {7, "pg_upper('a')", false}, {8, "pg_upper('a')", true}} {
		f.SetLevel(test.level)
		sent.Store(false)
		f.MustSQL(alice, "shop", "INSERT INTO t VALUES ("+test.value+")")
		if sent.Load() != test.sent {
			t.Errorf("%s at level %d is sent: %t", test.value, test.level, !test.sent)
		}
	}
}

func TestOlderLeaderLacksMailViews(t *testing.T) {
	f := storagetest.NewFixture(t)
	alice := f.AddAccount("alice@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabase(t.Context(), "shop", alice.Address, 0)))
	f.SetLevel(7)

	for table, needsUpgrade := range map[string]bool{"mail.message": true, "mail.none": false, "message": false} {
		f.SetSQLElsewhere(func(context.Context, string, []byte) ([]byte, bool, error) {
			missing := &database.Error{State: database.StateUndefined, Message: "no such table: " + table}
			answer, err := cbor.Marshal([]database.Answer{{Err: missing}})
			return answer, true, err
		}, func() bool { return true })

		_, err := f.SQL(alice, "shop", "CREATE TABLE j AS SELECT uid FROM "+table)
		e, ok := errors.AsType[*database.Error](err)
		if !ok || strings.Contains(e.Hint, "upgrade") != needsUpgrade || (e.State == database.StateUndefined) == needsUpgrade {
			t.Errorf("%s: got %#v, want a hint to upgrade: %t", table, err, needsUpgrade)
		}
	}
}

func TestForwardedJobsKeepTheirOutcomesBeyondTheLimitOfRows(t *testing.T) {
	f := storagetest.NewFixture(t)
	alice := f.AddAccount("alice@example.org")
	shop, err := f.CreateDatabase(t.Context(), "shop", alice.Address, 0)
	f.Must(err)
	f.MustSQL(alice, "shop", "CREATE TABLE t (a NOT NULL)")

	const large = "INSERT INTO t VALUES (1) RETURNING zeroblob(13 << 20)"
	in := sql.ForwardedJobs{Database: shop.ID}
	for _, text := range []string{large, large, large, large, "INSERT INTO t VALUES (NULL)", "INSERT INTO t VALUES (2)"} {
		in.Jobs = append(in.Jobs, database.Job{Statements: []database.Statement{{SQL: text}}, Privilege: database.PrivilegeOwn})
	}

	request, err := cbor.Marshal(in)
	f.Must(err)
	response, err := f.ServeSQL(t.Context(), sql.SQLRun, request)
	f.Must(err)
	var answers []database.Answer
	f.Must(cbor.Unmarshal(response, &answers))

	for i, want := range []database.State{"", "", "", database.StateUnknown, database.StateNotNull, ""} {
		if got := cmp.Or(answers[i].Err, &database.Error{}); got.State != want {
			t.Errorf("job %d: got %q (%v), want %q", i, got.State, got, want)
		}
	}
}
