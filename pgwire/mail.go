package pgwire

import (
	"errors"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/storage"
	"trivet/storage/database"
)

// mailTypes maps the types of the mail views' columns to those in a postgresql database.
var mailTypes = map[string]string{"integer": "bigint", "real": "double precision", "text": "text",
	"boolean": "boolean", "timestamp": "timestamptz"}

// mailViews returns the binder's lookup of mail views. It is nil while a routine runs.
func (e *executor) mailViews() func(string) *schema.Table {
	if e.procedure != nil {
		return nil
	}
	return e.mailView
}

// helpView describes the view that lists the others.
var helpView = storage.MailView{Name: "help", Columns: []storage.MailViewColumn{{Name: "view", Type: "text"},
	{Name: "name", Type: "text"}, {Name: "type", Type: "text"}, {Name: "meaning", Type: "text"}}}

// mailTable describes a mail view as a table for the binder. exact gives it the types of a postgresql
// database.
func mailTable(view storage.MailView, exact bool) *schema.Table {
	t := &schema.Table{Object: schema.Object{Kind: mailview.Schema, Name: view.Name}, Opaque: true,
		Strict: exact, Exact: exact}
	for _, c := range view.Columns {
		column := &schema.Column{Name: c.Name}
		if exact {
			c.Type = mailTypes[c.Type]
		}
		t.Declare(column, c.Type)
		t.Columns = append(t.Columns, column)
	}
	return t
}

// listedMailView implements [catalog.Session.Mail].
// The catalogue lists the views only for the mail database in PostgreSQL's dialect.
func (e *executor) listedMailView(name string) *schema.Table {
	if e.session.database != storage.MailDatabase || !e.session.databaseIsPostgreSQL() {
		return nil
	}
	return e.mailView(name)
}

func (e *executor) mailView(name string) *schema.Table {
	for _, view := range append(storage.MailViews(), helpView) {
		if strings.EqualFold(view.Name, name) {
			return mailTable(view, e.session.databaseIsPostgreSQL())
		}
	}
	return nil
}

// mailDialect returns the dialect that a client asks of the database mail, or "". The setting trivet.dialect
// chooses among the readings of auto.
func (s *session) mailDialect() string {
	asked, reading := s.settings[mailview.DialectSetting], pgsql.Dialect(s.settings["trivet.dialect"])
	if asked == "" && (reading == pgsql.Mixed || reading == pgsql.SQLite) {
		return dialect.Auto
	}
	return asked
}

// inMailDefault reports whether the session is on the database mail, and nobody has named another dialect.
func (s *session) inMailDefault() bool {
	if s.database != storage.MailDatabase {
		return false
	}

	asked := s.settings[mailview.DialectSetting]
	return (asked == "" || asked == dialect.Mail) && s.settings["trivet.dialect"] == ""
}

// withDialectHint adds the way to SQLite's dialect to an error that a statement in it may get in mail's default.
func (s *session) withDialectHint(err error) error {
	if err == nil || !s.inMailDefault() {
		return err
	}

	e, ok := errors.AsType[*storage.SQLError](database.Translated(err))
	if !ok || !isOfDialect(e) {
		return err
	}

	hinted := *e
	hinted.Hint = strings.TrimPrefix(e.Hint+"; "+mailview.DialectHint, "; ")
	return &hinted
}

// isOfDialect reports whether an error can come from a difference between the dialects.
func isOfDialect(e *storage.SQLError) bool {
	state := string(e.State)
	if state == "42P01" {
		return strings.Contains(e.Message, "sqlite_") || strings.Contains(e.Message, "pragma_")
	}
	return state == "55P02" || state == "21000" || strings.HasPrefix(state, "22") ||
		strings.HasPrefix(state, "42") && state != "42501"
}
