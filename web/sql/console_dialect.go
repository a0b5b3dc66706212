package sql

import (
	"cmp"
	"context"
	"slices"
	"time"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/question"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/web"
)

// asNew returns q with the dialect and the time zone in which a visitor's new queries start, unless it names them.
func (q query) asNew(v *web.Visit) query {
	if q.Database == storage.MailDatabase {
		q.Dialect = cmp.Or(q.Dialect, dialect.Mail)
	}
	q.Dialect = cmp.Or(q.Dialect, dialect.Auto)
	q.Zone = cmp.Or(q.Zone, browserZone(v))
	return q
}

// browserZone returns the visitor's time zone, or "" if that is UTC or unknown.
func browserZone(v *web.Visit) string {
	if v.Zone == time.Local || v.Zone == time.UTC {
		return ""
	}
	return v.Zone.String()
}

// in returns q without the choices that its database does not offer.
func (q query) in(d databaseEntry) query {
	if len(question.Dialects(d.Database)) == 1 {
		q.Dialect = ""
	}
	if d.Dialect == dialect.SQLite {
		q.Zone = ""
	}
	return q
}

// start returns the empty query from which further tabs begin. It has the visitor's choices, but not those of a
// saved query.
func (e *execution) start(v *web.Visit) query {
	q := query{Database: e.Database}
	if e.SavedAs == "" && !e.guessed {
		q.Reading = e.Reading
	}
	return q.asNew(v)
}

var dialectTitles = map[string]string{dialect.Mail: "PostgreSQL (LIKE = ILIKE)", dialect.PostgreSQL: "PostgreSQL", dialect.SQLite: "SQLite", dialect.Auto: "auto"}

// DialectTitle names the dialect of the page's query.
func (p page) DialectTitle() string {
	if p.postgreSQL && p.Dialect != dialect.Mail {
		return dialectTitles[dialect.PostgreSQL]
	}
	return dialectTitles[cmp.Or(p.Dialect, dialect.SQLite)]
}

// Dialects returns the titles and names of the dialects that the database offers.
func (p page) Dialects() (all []field) {
	for _, name := range question.Dialects(p.Entry.Database) {
		all = append(all, field{dialectTitles[name], name})
	}
	return all
}

// ZoneName returns the time zone in which the query runs.
func (q query) ZoneName() string {
	if q.Zone == "" || !q.hasZones() {
		return "UTC"
	}
	return q.Zone
}

func (q query) hasZones() bool { return q.postgreSQL || q.Dialect == dialect.Auto }

// zones returns the time zones that a visitor can choose for q, the present one first.
func (q query) zones(v *web.Visit) (all []string) {
	for _, name := range []string{q.Zone, "UTC", browserZone(v)} {
		if q.hasZones() && name != "" && !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

var errSetsZone = &storage.SQLError{State: "0A000", Message: "the console keeps no setting from one run to the next",
	Hint: "choose the time zone beside Run, or add &" + question.ZoneKey + "=Europe/Berlin to the URL"}

// onlySetsZone reports whether the query is one statement that sets the time zone.
func (q query) onlySetsZone() bool {
	first, rest := syntax.Next(q.lexicalDialect(), q.SQL)
	return first.Verb == "SET" && syntax.Verb(rest) == "" && slices.ContainsFunc(first.Tokens(), anyOf("TIMEZONE ZONE"))
}

// unnamedDialect stands in the links of a saved query on mail that names no dialect, as earlier releases stored them.
// Any other link without a dialect gets the default.
const unnamedDialect = "unnamed"

// inMailDialect returns a query on mail with the dialect in which it runs.
func (c *Console) inMailDialect(ctx context.Context, v *web.Visit, q query) query {
	if q.Dialect == unnamedDialect {
		q.Dialect = question.OfUnnamed(func(name string) error { return c.describeIn(ctx, v, q, name) })
	}
	q.Dialect = cmp.Or(q.Dialect, dialect.Mail)
	return q
}

// describeIn prepares the first statement of q in a dialect, and in a session of its own.
func (c *Console) describeIn(ctx context.Context, v *web.Visit, q query, name string) error {
	q.Dialect = name
	e, err := c.newExecution(ctx, v, q)
	if err != nil {
		return err
	}
	defer e.close()

	_, err = e.session.Describe(ctx, q.SQL)
	return err
}

// withDialect returns q with the dialect in which it runs, if its database offers a choice.
func (c *Console) withDialect(ctx context.Context, v *web.Visit, q query) (query, error) {
	if q.Database == storage.MailDatabase {
		return c.inMailDialect(ctx, v, q), nil
	}

	entry, err := c.databaseEntry(ctx, v, q.Database)
	if err == nil && len(question.Dialects(entry.Database)) > 1 {
		q.Dialect = cmp.Or(q.Dialect, dialect.SQLite)
	}
	return q, err
}
