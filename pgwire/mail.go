package pgwire

import (
	"strings"

	"trivet/internal/pgsql/mailview"
	"trivet/pgsql/schema"
	"trivet/storage"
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
