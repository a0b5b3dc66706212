package sql_test

import (
	"cmp"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"trivet/storage/database"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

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
