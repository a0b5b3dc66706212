// Package question opens the sessions in which people's queries run: those of the console with its dashboards
// and exports, of schedules and of assistants. They get the translator that the shell gets
// over its connection, so one query has one answer.
//
// Programs do not come here. The HTTP API and applications send SQLite's SQL to an auto database.
package question

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"trivet/internal/base/tz"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/textdate"
	"trivet/storage"
	"trivet/storage/database"
)

// Reading says how the text of a query is read.
type Reading struct {
	// Dialect is empty in the saved queries of earlier releases, which means SQLite's. It has no effect
	// in a postgresql or sqlite database, which may have been converted since the query was saved.
	Dialect string
	// Zone is the time zone, or empty for UTC. SQLite's dialect has none.
	Zone string
}

// ZoneKey names the time zone in links and saved queries, as [mailview.DialectKey] names the dialect.
const ZoneKey = "_zone"

// InLink returns the reading in the parameters of a link.
func InLink(form url.Values) Reading {
	r := Reading{Dialect: form.Get(mailview.DialectKey), Zone: form.Get(ZoneKey)}
	if r.Dialect == dialect.PostgreSQL && form.Has(mailview.DefaultKey) { // a new text with LIKE must ignore case too
		r.Dialect = dialect.Mail
	}
	return r
}

// AddTo stores r in the parameters of a link.
func (r Reading) AddTo(form url.Values) {
	form.Del(mailview.DefaultKey)
	for key, value := range map[string]string{mailview.DialectKey: r.Dialect, ZoneKey: r.Zone} {
		form.Del(key)
		if value != "" {
			form.Set(key, value)
		}
	}
}

// OfSaved returns the reading of a saved query.
func OfSaved(q storage.TeamQuery) Reading { return InLink(viewOf(q)) }

// Saved returns a saved query with the reading r.
func Saved(q storage.TeamQuery, r Reading) storage.TeamQuery {
	view := viewOf(q)
	r.AddTo(view)
	q.View = view.Encode()
	return q
}

func viewOf(q storage.TeamQuery) url.Values {
	view, _ := url.ParseQuery(q.View) // it was stored encoded
	return view
}

// Resolve returns the database and the dialect that a user has named. The name mail.postgresql gives both.
func Resolve(name, asked string) (database, chosen string, _ error) {
	if name != mailview.PostgreSQLDatabase {
		return name, asked, nil
	}
	if asked != "" && asked != dialect.PostgreSQL {
		return "", "", invalid("%s has the dialect postgresql; for another, name the database mail", name)
	}
	return storage.MailDatabase, dialect.PostgreSQL, nil
}

// Database is like [Resolve] where no dialect matters.
func Database(name string) string {
	database, _, _ := Resolve(name, "") // only a dialect can fail
	return database
}

// Dialects returns the dialects in which a database can be asked. The first is that of the shell.
func Dialects(d storage.Database) []string {
	switch {
	case d.Name == storage.MailDatabase:
		return []string{dialect.Mail, dialect.PostgreSQL, dialect.SQLite, dialect.Auto}
	case d.Dialect == dialect.PostgreSQL, d.Dialect == dialect.SQLite:
		return []string{d.Dialect}
	}
	return []string{dialect.Auto, dialect.SQLite}
}

// CheckDialect refuses a dialect that is named, and in which a database cannot be asked.
func CheckDialect(d storage.Database, name string) error {
	if all := Dialects(d); name != "" && !slices.Contains(all, name) {
		return invalid("%s does not take the dialect %.40q; choose %s", d.Name, name, strings.Join(all, " or "))
	}
	return nil
}

// CheckZone refuses a time zone that is named and unknown.
func CheckZone(name string) error {
	if _, err := tz.Load(name); err != nil || name == "Local" {
		return invalid("unknown time zone %.60q; give one such as Europe/Berlin", name)
	}
	return nil
}

func invalid(format string, args ...any) error {
	return &storage.Error{Op: "query", Kind: storage.KindInvalid, Err: fmt.Errorf(format, args...)}
}

// Databases opens sessions. [storage.Store] implements it.
type Databases interface {
	OpenSQL(ctx context.Context, user storage.SQLUser, name string, consistency storage.Consistency) (storage.SQLSession, error)
}

// Open opens a session that reads queries as r says.
func Open(
	ctx context.Context, in Databases, user storage.SQLUser, database string, r Reading, consistency storage.Consistency,
) (storage.SQLSession, error) {
	if err := CheckZone(r.Zone); err != nil {
		return nil, err
	}

	user.TimeZone = r.Zone
	user.Translated = r.Dialect == dialect.Auto
	user.MailDialect = cmp.Or(r.Dialect, dialect.SQLite)
	return in.OpenSQL(ctx, user, database, consistency)
}

// OfUnnamed returns the dialect in which the console runs a saved query on mail that names none: SQLite's, or
// PostgreSQL's if only that takes it. describe prepares the query in a dialect.
func OfUnnamed(describe func(dialect string) error) string {
	err := describe(dialect.SQLite)
	if err != nil && database.StateOf(err) != textdate.State && describe(dialect.PostgreSQL) == nil {
		return dialect.PostgreSQL
	}
	return dialect.SQLite
}

// WarnedSink is a sink that wants the warning of its query.
type WarnedSink struct {
	storage.SQLSink
	Warning string
}
