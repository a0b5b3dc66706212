package assistant

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/question"
	"trivet/storage"
)

var errNoMail = errors.New("the user has not chosen to let you read mail; they can connect you again and choose it")

type databaseList struct {
	Databases []databaseEntry `json:"databases"`
	Account   string          `json:"account" jsonschema:"the user's address"`
	Extent
}

type databaseEntry struct {
	Name    string `json:"name"`
	Dialect string `json:"dialect" jsonschema:"postgresql, sqlite, or auto, which takes both and follows PostgreSQL in tables with its types"`
	URL     string `json:"url"`
}

func (c *caller) listDatabases(ctx context.Context, _ struct{}) (databaseList, error) {
	readable, err := Readable(ctx, c.Store, c.account)
	chosen := c.choice.among(readable)
	if c.choice.Mail {
		chosen = slices.Insert(chosen, 0, mailDatabase)
	}

	out := databaseList{[]databaseEntry{}, c.account.Address, Extent{URL: c.origin + "/sql"}}
	for _, d := range chosen {
		entry := databaseEntry{d.Name, d.Dialect, c.consoleURL(d.Name)}
		if !out.fits(entry) {
			out.cut("There are %d databases; ask the user for the names of the others.", len(chosen))
			break
		}
		out.Databases = append(out.Databases, entry)
	}
	return out, err
}

// open opens a chosen database for this package's own queries.
func (c *caller) open(ctx context.Context, name string) (storage.SQLSession, error) {
	d, err := c.chosen(ctx, name)
	if err != nil {
		return nil, err
	}
	if d.Dialect == dialect.Auto { // it has SQLite's catalogue
		d.Dialect = dialect.SQLite
	}
	return c.openAs(ctx, d, question.Reading{Dialect: d.Dialect})
}

// mailDatabase has the dialect of this package's own queries, which is the default but for LIKE.
var mailDatabase = storage.Database{Name: storage.MailDatabase, Dialect: dialect.PostgreSQL}

func unknownDatabase(name string) error {
	return fmt.Errorf("you may read no database %.70q; list_databases has those that the user has chosen", name)
}

// chosen returns a database if the user has chosen it.
func (c *caller) chosen(ctx context.Context, name string) (storage.Database, error) {
	if question.Database(name) == storage.MailDatabase {
		if !c.choice.Mail {
			return storage.Database{}, errNoMail
		}
		return mailDatabase, nil
	}

	d, err := c.Store.DatabaseByName(ctx, name)
	switch {
	case err != nil && storage.KindOf(err) != storage.KindNotFound:
		return d, err
	case !slices.Contains(c.choice.Databases, d.ID):
		return d, unknownDatabase(name)
	}
	return d, nil
}

// openAs opens a result of [caller.chosen]. All tools read through such a session, which storage confines.
func (c *caller) openAs(ctx context.Context, d storage.Database, r question.Reading) (storage.SQLSession, error) {
	user := storage.SQLUser{AccountID: c.account.ID, Admin: c.account.Admin, Mail: c.choice.Mail, Confined: true, ConfinedTo: d.ID}
	if d.Name != storage.MailDatabase {
		if err := c.watch.RequireDatabase(ctx, user, d.Name); err != nil {
			return nil, err
		}
	}

	session, err := question.Open(ctx, c.Store, user, d.Name, r, storage.ConsistencyLocal)
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return nil, unknownDatabase(d.Name)
	}
	return session, err
}

// maxLinkedSQL is the length of the longest statement that a link carries, in bytes.
const maxLinkedSQL = 4000

func (c *caller) consoleURL(database string) string { return c.origin + "/sql/" + database }

// queryURL returns the address at which the console gives the same answer to a statement.
func (c *caller) queryURL(d storage.Database, sql string, r question.Reading) string {
	if len(sql) > maxLinkedSQL {
		return c.consoleURL(d.Name)
	}
	if len(question.Dialects(d)) == 1 {
		r.Dialect = ""
	}

	values := url.Values{"sql": {sql}}
	r.AddTo(values)
	return c.consoleURL(d.Name) + "?" + values.Encode()
}

// selectRows runs one of this package's own queries.
func selectRows(ctx context.Context, session storage.SQLSession, sql string, args ...any) ([][]any, error) {
	var rows storage.SQLRows
	_, _, err := session.Run(ctx, storage.SQLStatement{SQL: sql, Args: args}, &rows)
	return rows.Data, err
}
