package pgwire

import "testing"

func TestRevokeOfARightFails(t *testing.T) {
	f := newFixtureIn(t, "postgresql")
	c := f.open("").PgConn()
	play(t, []step{{c, `CREATE TABLE salary (n int); REVOKE SELECT ON salary FROM "bob@example.org"`, "REVOKE"}})

	must(f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "read"))
	play(t, []step{
		{c, `REVOKE SELECT ON salary FROM "bob@example.org"`, "0A000"},
		{c, `REVOKE ALL ON ALL TABLES IN SCHEMA public FROM postgres, Bob@Example.org CASCADE`, "0A000"},
		{c, `REVOKE DELETE ON salary FROM CURRENT_USER`, "0A000"},
		{c, `ALTER DEFAULT PRIVILEGES REVOKE SELECT ON TABLES FROM "bob@example.org"`, "0A000"},
		{c, `DO 'BEGIN REVOKE SELECT ON salary FROM "bob@example.org"; END'`, "0A000"},
		{c, `REVOKE ALL ON SCHEMA public FROM PUBLIC; REVOKE ALL ON salary FROM postgres, bob`, "REVOKE"},
		{c, `GRANT SELECT ON salary TO "bob@example.org"`, "GRANT"},
	})

	reader := must(f.connect("bob", "shop", ""))
	defer reader.Close(t.Context())
	play(t, []step{{reader.PgConn(), `REVOKE SELECT ON salary FROM "nobody@example.org"`, "0A000"}})
}
