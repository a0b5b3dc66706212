package webhook

import (
	"context"
	"testing"

	"trivet/pgwire"
	"trivet/storage/storagetest"
)

func TestRowsHavePostgreSQLTypes(t *testing.T) {
	f := newFixture(t)
	translator := pgwire.New(pgwire.Config{Databases: f.Store})
	t.Cleanup(func() { translator.Shutdown(context.Background()) })
	f.SetSQLTranslator(translator.Translate)
	f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(t.Context(), "postgresql", "typed", f.ann.Address, 0)))
	f.MustSQL(f.ann, "typed", "CREATE TABLE t (id int PRIMARY KEY, paid bool, doc jsonb, at timestamptz, wall timestamp, note text)")
	old := f.hook()
	f.Must(f.Webhooks.Remove(t.Context(), old.Key))
	secret, err := f.service.Add(t.Context(), f.ann, Request{Name: old.Name, URL: old.URL, Database: "typed"})
	f.Must(err)
	f.secrets = []string{secret}
	f.MustSQL(f.ann, "typed", `INSERT INTO t VALUES (1, true, '{"a": [1]}', '2027-05-03 11:00:00.5+02', '2027-05-03', '[]')`)
	f.MustSQL(f.ann, "typed", "UPDATE t SET paid = false, doc = '7', at = 'infinity', wall = NULL")
	const first = `"paid":true "doc":{"a":[1]} "at":"2027-05-03T09:00:00.5+00:00" "wall":"2027-05-03T00:00:00" `
	f.expect(first+`"note":"[]"`, first+`"paid":false "doc":7 "at":"infinity" "wall":null`)
}
