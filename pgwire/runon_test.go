package pgwire

import (
	"strings"
	"testing"
)

const utilityStatements = `SET search_path TO public
	SET search_path = pg_catalog, public
	SET app.update = commit
	SET LOCAL lock_timeout = 100
	SET TIME ZONE 'UTC'
	SET TIME ZONE LOCAL
	SET ROLE NONE
	SET SESSION AUTHORIZATION DEFAULT
	SET TRANSACTION READ WRITE
	SET SESSION CHARACTERISTICS AS TRANSACTION READ WRITE
	SET CONSTRAINTS ALL IMMEDIATE
	RESET app.update
	RESET ALL
	DEALLOCATE ALL
	UNLISTEN *
	CHECKPOINT
	LOCK comment, ONLY public.comment IN SHARE UPDATE EXCLUSIVE MODE NOWAIT
	LOCK TABLE comment
	CREATE EXTENSION IF NOT EXISTS pgcrypto WITH SCHEMA public CASCADE
	COMMENT ON TABLE comment IS 'x'
	ANALYZE comment
	SAVEPOINT s
	SHOW search_path
	DISCARD PLANS
	CLOSE ALL
	COMMIT
	ROLLBACK`

const postgreSQLUtilityStatements = `SET search_path = comment, public
	BEGIN
	START TRANSACTION READ WRITE
	LISTEN x
	GRANT SELECT (a), INSERT ON comment TO GROUP x, current_user WITH GRANT OPTION GRANTED BY current_user
	REVOKE GRANT OPTION FOR ALL ON comment FROM PUBLIC CASCADE
	GRANT x TO y
	GRANT EXECUTE ON FUNCTION f(interval day to second) TO ann.1+x@example.org
	ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO x
	REINDEX SCHEMA public
	ALTER EXTENSION plpgsql UPDATE TO '1.0'
	ALTER INDEX i SET (fillfactor = 70), SET TABLESPACE pg_default
	ALTER TABLE comment SET (fillfactor = 70), SET LOGGED, SET WITHOUT CLUSTER, CLUSTER ON i
	ALTER TABLE comment REPLICA IDENTITY USING INDEX i, REPLICA IDENTITY FULL
	ALTER TABLE comment NO FORCE ROW LEVEL SECURITY
	ALTER TABLE comment ALTER a SET STATISTICS -1
	ALTER TABLE comment ALTER a SET DEFAULT 1
	ALTER TABLE comment OWNER TO x
	ALTER TABLE comment DISABLE TRIGGER USER
	ALTER SCHEMA public OWNER TO x
	ALTER FUNCTION f() OWNER TO x
	ALTER FUNCTION f() SET search_path = public
	COMMENT ON FUNCTION f() IS 'x'
	DROP FUNCTION f()
	DROP TRIGGER IF EXISTS g ON comment
	DO 'BEGIN END'`

func TestMissingSemicolonSwallowsNothing(t *testing.T) {
	eachDialect(t, func(t *testing.T, dialect string) {
		sessions := newFixture(t).sessions(dialect, 1)
		interleave(t, sessions, "A: CREATE TABLE comment (a int NOT NULL); CREATE UNIQUE INDEX i ON comment (a)")
		statements := utilityStatements
		if dialect == "postgresql" {
			interleave(t, sessions, "A: CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT 1'")
			statements += "\n" + postgreSQLUtilityStatements
		}

		for sql := range strings.Lines(statements) {
			for _, next := range []string{"; DELETE FROM comment", "DELETE FROM comment", "INSERT INTO comment VALUES (1)"} {
				got := brief(sessions[0], "BEGIN; "+sql+" "+next+"; SELECT 'done'")
				if want := next[0] == ';'; (got == "done") != want {
					t.Errorf("%s %s: got %s, want success: %t", sql, next, got, want)
				}
				brief(sessions[0], "ROLLBACK")
			}
		}

		interleave(t, sessions, `
			A: SELECT 1; BEGIN INSERT INTO comment VALUES (1); COMMIT -> 42601
			A: SELECT 1; COMMIT INSERT INTO comment VALUES (1) -> 42601
			A: SELECT count(*) FROM comment -> 0`)
	})
}
