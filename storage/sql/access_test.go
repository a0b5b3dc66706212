package sql_test

import (
	"testing"

	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

// A follower may apply the creation of a database between a connection's KeepsPrivilege and its OpenSQL.
func TestPrivilegeIsKeptOnDatabaseThatArrivesLate(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	alice := f.AddAccount("alice@example.org")
	create := func() { f.Must(storagetest.ErrorOf(f.CreateDatabase(ctx, "shop", alice.Address, 0))) }

	keeps, err := f.KeepsPrivilege(ctx, sql.SQLUser{AccountID: alice.ID}, "shop")
	f.Must(err)

	create()
	if kept, err := keeps(ctx); !kept || err != nil {
		t.Errorf("after the database has arrived: kept = %t, %v; want true", kept, err)
	}

	f.Must(f.DropDatabase(ctx, "shop"))
	create()
	if kept, err := keeps(ctx); kept || err != nil {
		t.Errorf("with another database of that name: kept = %t, %v; want false", kept, err)
	}
}
