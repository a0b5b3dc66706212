package pgwire

import (
	"context"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// This file applies the dialect that a database was created with.

// databaseIsPostgreSQL reports whether the database had the dialect postgresql when its schema was last read.
func (s *session) databaseIsPostgreSQL() bool { return s.executor.databaseDialect == pgsql.PostgreSQL }

// adoptDialect reads the dialect of a new session's database, and checks the settings of the
// StartupMessage against it.
// It does nothing if it cannot find the view that records the dialect.
func (s *session) adoptDialect(ctx context.Context) error {
	local := database.Locally(ctx) // without a majority, a client must be able to connect and ask for local reads
	_, err := s.sql.Describe(local, "SELECT 1 FROM "+dialect.View)
	if err != nil {
		return nil
	}
	if _, err := s.executorFor(local).Schema(); err != nil {
		return err
	}
	if err := s.checkDialect(s.settings["trivet.dialect"]); err != nil || !s.databaseIsPostgreSQL() {
		return err
	}

	if s.database == storage.MailDatabase || s.confined {
		return s.adoptSettings()
	}

	if err := s.provideNotifications(ctx); err != nil { // reading must work without a quorum
		s.log.Debug("cannot create the table of notifications", "error", err)
	}
	return s.adoptSettings()
}

// checkDialect refuses a value of trivet.dialect that contradicts the database's dialect.
func (s *session) checkDialect(value string) error {
	declared := string(s.executor.databaseDialect)
	if value == "" || value == declared || declared == "" || declared == string(pgsql.Mixed) {
		return nil
	}
	return &pgsql.Error{State: "55P02", Hint: "use a database of that dialect",
		Message: "trivet.dialect cannot be changed: the database has the dialect " + declared}
}

// untranslated reports whether the session works on the stored forms of a postgresql database.
func (s *session) untranslated() bool { return s.settings[pgsetting.Untranslated] == "on" }

// refuseSQLite returns the error for a parsed statement that a postgresql database does not take.
func (s *session) refuseSQLite(t *translation) error {
	if !s.databaseIsPostgreSQL() {
		return nil
	}
	if t.parseErr != nil {
		return t.parseErr
	}
	return dialect.RefuseSQLite(t.tree)
}

// withoutTranslation returns the translation of a statement in the dialect sqlite: the statement itself. In a
// database of that dialect, drivers must still be able to begin transactions and read the
// catalogue.
func (e *executor) withoutTranslation(stmt *statement, t *translation) (*translation, error) {
	if e.session.databaseIsPostgreSQL() {
		return t, e.session.requireOwner(e.ctx, stmt)
	}
	if e.databaseDialect != pgsql.SQLite || !transactionVerbs.Has(stmt.Verb) && !asksAboutServer(stmt) {
		return t, nil
	}

	tree, err := stmt.Parse(e.namespace)
	if err != nil || tree.Root == nil {
		return t, nil
	}

	env := bind.Env{Schema: t.schema, Dialect: pgsql.Mixed, Zone: t.zone, Constants: e.session.constants,
		System: e.catalog}
	if plan, err := bind.Statement(tree, env, stmt.declaredParams); err == nil && len(plan.Tables) == 0 {
		t.tree = tree
		t.Plan = *plan
	}
	return t, nil
}

var serverWords = syntax.NewKeywords(`information_schema version current_setting set_config
	current_schema current_schemas current_database current_catalog current_user session_user`)

// asksAboutServer reports whether a query has a name of PostgreSQL's catalogue.
func asksAboutServer(stmt *statement) bool {
	if stmt.Verb != "SELECT" && stmt.Verb != "WITH" {
		return false
	}

	for t := range syntax.Scan(stmt.Text) {
		if t.Kind == syntax.Word && (serverWords.Has(t.Text) || strings.HasPrefix(t.Folded(), "pg_")) {
			return true
		}
	}
	return false
}

// requireOwner lets only owners write stored forms, which bypasses the checks of types.
func (s *session) requireOwner(ctx context.Context, stmt *statement) error {
	if s.owns || s.identity.Admin || s.server.cfg.Trusted {
		return nil
	}

	d, err := s.sql.Describe(ctx, stmt.Text)
	if err != nil || d.Kind.Needs <= database.PrivilegeRead || stmt.Verb == "PRAGMA" {
		return err
	}

	rights, err := s.executorFor(ctx).rights()
	s.owns = rights[s.identity.Address] == "own"
	if err == nil && !s.owns {
		err = pgsql.Errorf("42501", "permission denied: only an owner may write with %s",
			pgsetting.Untranslated)
	}
	return err
}
