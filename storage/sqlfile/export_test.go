package sqlfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestSQLExportOfPostgreSQLIsRefused(t *testing.T) {
	store, ctx := storagetest.Open(t, storage.Config{}), t.Context()
	store.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: store}).Translate)
	_, err := store.CreateDomain(ctx, "example.org")
	must(t, err)
	_, err = store.CreateAccount(ctx, storage.NewAccount{Address: "ann@example.org"})
	must(t, err)
	_, err = store.CreateDatabaseIn(ctx, "postgresql", "shop", "ann@example.org", 0)
	must(t, err)
	session, err := store.OpenSQL(ctx, storage.SQLUser{Operator: true}, "shop", storage.ConsistencyLocal)
	must(t, err)
	defer session.Close()
	to := File{Path: filepath.Join(t.TempDir(), "shop.sql"), Format: "sql"}
	_, err = Export(ctx, Local(session), to, noProgress{})
	if e, ok := err.(*storage.Error); !ok || !strings.Contains(e.Hint, "pg_dump") {
		t.Errorf("the export gave %v", err)
	}
	if _, err := os.Stat(to.Path); err == nil {
		t.Error("it left a file")
	}
}
