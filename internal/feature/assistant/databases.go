package assistant

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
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
	Dialect string `json:"dialect" jsonschema:"postgresql or sqlite"`
	URL     string `json:"url"`
}

func (c *caller) listDatabases(ctx context.Context, _ struct{}) (databaseList, error) {
	readable, err := Readable(ctx, c.Store, c.account)
	chosen := c.choice.among(readable)
	if c.choice.Mail {
		chosen = slices.Insert(chosen, 0, storage.Database{Name: storage.MailDatabase, Dialect: dialect.PostgreSQL})
	}

	out := databaseList{[]databaseEntry{}, c.account.Address, Extent{URL: c.origin + "/sql"}}
	for _, d := range chosen {
		entry := databaseEntry{d.Name, d.Dialect, c.consoleURL(d.Name, "")}
		if d.Dialect == dialect.Auto { // only PostgreSQL's protocol translates for it
			entry.Dialect = dialect.SQLite
		}

		if !out.fits(entry) {
			out.cut("There are %d databases; ask the user for the names of the others.", len(chosen))
			break
		}
		out.Databases = append(out.Databases, entry)
	}
	return out, err
}

// open opens a chosen database. All tools read through such a session, which storage confines.
func (c *caller) open(ctx context.Context, name string) (storage.SQLSession, error) {
	user := storage.SQLUser{AccountID: c.account.ID, Admin: c.account.Admin, Mail: c.choice.Mail, Confined: true}
	if name == storage.MailDatabase {
		if !c.choice.Mail {
			return nil, errNoMail
		}
		user.MailDialect = dialect.PostgreSQL
		return c.Store.OpenSQL(ctx, user, name, storage.ConsistencyLocal)
	}

	unknown := fmt.Errorf("you may read no database %.70q; list_databases has those that the user has chosen", name)
	d, err := c.Store.DatabaseByName(ctx, name)
	switch {
	case err != nil && storage.KindOf(err) != storage.KindNotFound:
		return nil, err
	case !slices.Contains(c.choice.Databases, d.ID):
		return nil, unknown
	}

	user.ConfinedTo = d.ID
	if err := c.watch.RequireDatabase(ctx, user, name); err != nil {
		return nil, err
	}

	session, err := c.Store.OpenSQL(ctx, user, name, storage.ConsistencyLocal)
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return nil, unknown
	}
	return session, err
}

// maxLinkedSQL is the length of the longest statement that a link carries, in bytes.
const maxLinkedSQL = 4000

// consoleURL returns the address of a database in the console, with a statement if there is one.
func (c *caller) consoleURL(database, sql string) string {
	page := c.origin + "/sql/" + database
	if sql == "" || len(sql) > maxLinkedSQL {
		return page
	}

	values := url.Values{"sql": {sql}}
	if database == storage.MailDatabase {
		values.Set(mailview.DialectKey, dialect.PostgreSQL)
	}
	return page + "?" + values.Encode()
}

// selectRows runs one of this package's own queries.
func selectRows(ctx context.Context, session storage.SQLSession, sql string, args ...any) ([][]any, error) {
	var rows storage.SQLRows
	_, _, err := session.Run(ctx, storage.SQLStatement{SQL: sql, Args: args}, &rows)
	return rows.Data, err
}
