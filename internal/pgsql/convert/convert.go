package convert

import (
	"context"
	"fmt"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// maxListed limits the problems and the notes of a [Report].
const maxListed = 1000

// Report is the outcome of a conversion.
type Report struct {
	Converted bool  `json:"converted"` // false after a dry run, and if there are problems
	Tables    int   `json:"tables"`    // that are rebuilt
	Rows      int64 `json:"rows"`
	// Problems names what does not fit the dialect, and Unlisted counts the problems beyond those.
	Problems []string `json:"problems"`
	Unlisted int64    `json:"unlisted"`
	Notes    []string `json:"notes"` // what behaves differently afterwards
}

func (r *Report) problem(format string, args ...any) {
	if len(r.Problems) < maxListed {
		r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
	} else {
		r.Unlisted++
	}
}

func (r *Report) note(format string, args ...any) {
	if len(r.Notes) < maxListed {
		r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
	}
}

// Database is the database to convert.
type Database struct {
	// Session is untranslated and has the owner's privilege.
	Session storage.SQLSession
	// Translate returns a session that takes PostgreSQL's SQL, and runs it in Session. It is called
	// once the open transaction has declared that dialect.
	Translate func() storage.SQLSession
}

// conversion is the state of one [Run]. Its methods fail through [pgsql.Abort].
type conversion struct {
	Database
	Report
	ctx    context.Context
	schema *schema.Schema
}

// Run converts a database to a dialect, unless the report has problems or dry is set. The caller
// must then close the session, which rolls back what is not committed.
func Run(ctx context.Context, db Database, to string, dry bool) (_ Report, err error) {
	defer pgsql.Recover(&err)
	c := &conversion{Database: db, Report: Report{Problems: []string{}, Notes: []string{}}, ctx: ctx}
	c.exec(storage.SQLStatement{SQL: "BEGIN"})
	c.exec(storage.SQLStatement{SQL: "SELECT 1", Lock: !dry})
	c.schema = pgsql.Must(schema.Open(func(sql string, args ...any) ([][]any, error) {
		var rows storage.SQLRows // as a result of the transaction, so that a change makes it fail
		_, _, err := db.Session.Run(ctx, storage.SQLStatement{SQL: sql, Args: args}, &rows)
		return rows.Data, err
	}))
	switch {
	case c.schema.IsPostgreSQL() && c.dialectIsOpen():
		for _, sql := range dialect.Settle(to) {
			c.exec(storage.SQLStatement{SQL: sql})
		}
	case c.schema.IsPostgreSQL():
		return Report{}, pgsql.Unsupported("converting a database of the dialect postgresql",
			"export its tables as CSV, and import them into a new database")
	case to == dialect.PostgreSQL:
		c.toPostgreSQL()
	default:
		c.noteUnchecked(to)
		c.declare(to)
	}
	if c.Converted = !dry && len(c.Problems) == 0; c.Converted {
		c.exec(storage.SQLStatement{SQL: "COMMIT"})
	}
	return c.Report, nil
}

func (c *conversion) exec(in storage.SQLStatement) {
	_, _, err := c.Session.Run(c.ctx, in, &storage.SQLRows{})
	pgsql.Abort(err)
}

// dialectIsOpen reports whether the database is empty, and has the default dialect only because nobody named one.
func (c *conversion) dialectIsOpen() bool {
	var rows storage.SQLRows
	_, _, err := c.Session.Run(c.ctx, storage.SQLStatement{SQL: dialect.OpenQuery}, &rows)
	pgsql.Abort(err)
	return len(rows.Data) > 0
}

// declare records the dialect.
func (c *conversion) declare(name string) {
	c.exec(storage.SQLStatement{SQL: "DROP VIEW IF EXISTS " + dialect.View, Rebuild: true})
	if name != dialect.Auto {
		c.exec(storage.SQLStatement{SQL: dialect.Declaration(name), Rebuild: true})
	}
}

// noteUnchecked names the tables whose types only the translation enforces.
func (c *conversion) noteUnchecked(to string) {
	for _, o := range pgsql.Must(c.schema.Objects("type = 'table'")) {
		if to == dialect.SQLite && strings.Contains(o.SQL, schema.StrictMark) {
			c.note("table %q has PostgreSQL's types, which are no longer checked", o.Name)
		}
	}
}

func (c *conversion) toPostgreSQL() {
	p := c.plan()
	if len(c.Problems) > 0 {
		return
	}
	for _, o := range pgsql.Must(c.schema.Objects("type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'")) {
		c.exec(storage.SQLStatement{SQL: "DROP " + o.Kind + " " + syntax.QuoteName(o.Name), Rebuild: true})
	}
	c.declare(dialect.PostgreSQL)
	for _, sql := range sqlfunc.NotificationSchema {
		c.exec(storage.SQLStatement{SQL: sql})
	}
	r := restorer{c, c.Translate()}
	r.try(p.before)
	for i := 0; len(c.Problems) == 0 && i < len(p.contents); i++ {
		r.fill(p.contents[i])
	}
	if len(c.Problems) == 0 {
		r.try(p.after)
	}
}

// restorer runs statements in PostgreSQL's SQL.
type restorer struct {
	*conversion
	translated storage.SQLSession
}

// run returns the error of a statement if it is about the schema or the data, and aborts with any
// other.
func (r restorer) run(sql string, args ...storage.SQLValue) error {
	_, _, err := r.translated.Run(r.ctx, storage.SQLStatement{SQL: sql, Args: args}, &storage.SQLRows{})
	switch state := string(database.StateOf(err)); {
	case err == nil:
	case len(state) != 5, !strings.Contains(" 0A 22 23 2B 42 ", " "+state[:2]+" "):
		pgsql.Abort(err)
	}
	return err
}

// try runs steps, and reports those that fail. Since a view may need a later one, it repeats the
// failed steps as long as some succeed.
func (r restorer) try(steps []step) {
	for len(steps) > 0 {
		var failed []step
		for _, s := range steps {
			pgsql.Abort(r.run("SAVEPOINT step"))
			if s.err = r.run(s.sql); s.err != nil {
				failed = append(failed, s)
				pgsql.Abort(r.run("ROLLBACK TO step"))
			}
			pgsql.Abort(r.run("RELEASE step"))
		}
		if len(failed) == len(steps) {
			break
		}
		steps = failed
	}
	for _, s := range steps {
		r.problem("%s: %v", s.object, s.err)
	}
}
