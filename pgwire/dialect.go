package pgwire

import (
	"context"
	"slices"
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
func (n *session) databaseIsPostgreSQL() bool { return n.executor.declared == pgsql.PostgreSQL }

// adoptDialect reads the dialect of a new session's database, and checks the settings of the
// StartupMessage against it.
func (n *session) adoptDialect(ctx context.Context) error {
	// Unlike reading the schema, this needs no quorum in a linearizable session.
	_, err := n.sql.Describe(ctx, "SELECT 1 FROM "+dialect.View)
	if err != nil {
		return nil
	}
	if _, err := n.in(ctx).Schema(); err != nil {
		return err
	}
	if err := n.checkDialect(n.settings["trivet.dialect"]); err != nil || !n.databaseIsPostgreSQL() {
		return err
	}

	if n.database == storage.MailDatabase || n.confined {
		return n.adoptSettings()
	}

	if err := n.provideNotifications(ctx); err != nil { // reading must work without a quorum
		n.log.Debug("cannot create the table of notifications", "error", err)
	}
	return n.adoptSettings()
}

// checkDialect refuses a value of trivet.dialect that contradicts the database's dialect.
func (n *session) checkDialect(value string) error {
	declared := string(n.executor.declared)
	if value == "" || value == declared || declared == "" || declared == string(pgsql.Mixed) {
		return nil
	}
	return &pgsql.Error{State: "55P02", Hint: "use a database of that dialect",
		Message: "trivet.dialect cannot be changed: the database has the dialect " + declared}
}

// untranslated reports whether the session works on the stored forms of a postgresql database.
func (n *session) untranslated() bool { return n.settings[pgsetting.Untranslated] == "on" }

// refuseSQLite returns the error for a parsed statement that a postgresql database does not take.
func (n *session) refuseSQLite(t *translation) error {
	if !n.databaseIsPostgreSQL() {
		return nil
	} else if t.parseErr != nil {
		return t.parseErr
	}
	return dialect.RefuseSQLite(t.tree)
}

// withoutTranslation returns the translation of a statement in the dialect sqlite: the statement itself. In a
// database of that dialect, drivers must still be able to begin transactions and read the
// catalogue.
func (e *executor) withoutTranslation(s *statement, t *translation) (*translation, error) {
	if e.n.databaseIsPostgreSQL() {
		return t, e.n.requireOwner(e.ctx, s)
	}
	if e.declared != pgsql.SQLite || !transactionVerbs.Has(s.Verb) && !asksAboutServer(s) {
		return t, nil
	}

	tree, err := s.Parse(e.namespace)
	if err != nil || tree.Root == nil {
		return t, nil
	}

	env := bind.Env{Schema: t.schema, Dialect: pgsql.Mixed, Zone: t.zone, Constants: e.n.constants,
		System: e.catalog}
	if plan, err := bind.Statement(tree, env, s.given); err == nil && len(plan.Tables) == 0 {
		t.tree = tree
		t.Plan = *plan
	}
	return t, nil
}

var serverWords = syntax.NewKeywords(`information_schema version current_setting set_config
	current_schema current_schemas current_database current_catalog current_user session_user`)

// asksAboutServer reports whether a query has a name of PostgreSQL's catalogue.
func asksAboutServer(s *statement) bool {
	if s.Verb != "SELECT" && s.Verb != "WITH" {
		return false
	}

	for t := range syntax.Scan(s.Text) {
		if t.Kind == syntax.Word && (serverWords.Has(t.Text) || strings.HasPrefix(t.Folded(), "pg_")) {
			return true
		}
	}
	return false
}

// requireOwner lets only owners write stored forms, which bypasses the checks of types.
func (n *session) requireOwner(ctx context.Context, s *statement) error {
	if n.owns || n.identity.Admin || n.server.cfg.Trusted {
		return nil
	}

	d, err := n.sql.Describe(ctx, s.Text)
	if err != nil || d.Kind.Needs <= database.PrivilegeRead || s.Verb == "PRAGMA" {
		return err
	}

	all, err := n.server.cfg.Databases.Databases(ctx, false)
	owner := storage.DatabaseGrant{Address: n.identity.Address, Privilege: "own"}
	n.owns = slices.ContainsFunc(all, func(d storage.Database) bool {
		return d.Name == n.database && (d.Owner == owner.Address || slices.Contains(d.Grants, owner))
	})
	if err == nil && !n.owns {
		err = pgsql.Errorf("42501", "permission denied: only an owner may write with %s",
			pgsetting.Untranslated)
	}
	return err
}
