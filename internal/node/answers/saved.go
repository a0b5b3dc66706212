package answers

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
	schedules "trivet/internal/feature/querymail/state"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/question"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// Saved is a saved query with its place.
type Saved struct {
	storage.TeamQuery
	Owner    storage.Account
	Database string
	Program  string // its name in `trivet level`
}

// AllSaved returns the saved queries of all accounts.
func AllSaved(ctx context.Context, store *storage.Store) (all []Saved, _ error) {
	programs, err := store.Levels.List(ctx, "saved-query")
	if err != nil {
		return nil, err
	}

	for _, p := range programs {
		in, name, _ := strings.Cut(p.Label, ": ")
		owner, err := store.Account(ctx, p.Account)
		if err != nil {
			return nil, err
		}
		queries, err := store.TeamQueries(ctx, p.Account, in)
		if err != nil {
			return nil, err
		}

		for _, q := range queries {
			if q.Account == p.Account && q.Name == name {
				all = append(all, Saved{q, owner, in, p.Name})
			}
		}
	}
	return all, nil
}

// Open opens a session with the rights of the query's owner.
func (s Saved) Open(ctx context.Context, store *storage.Store, r question.Reading) (storage.SQLSession, error) {
	user := storage.SQLUser{AccountID: s.Owner.ID, Admin: s.Owner.Admin, Mail: true}
	return question.Open(ctx, store, user, s.Database, r, storage.ConsistencyLocal)
}

func (l *lister) addSavedQueries(ctx context.Context) error {
	all, err := AllSaved(ctx, l.store)
	if err != nil {
		return err
	}

	for _, s := range all {
		schedule, err := l.store.Schedules.Get(ctx, schedules.Key{Account: s.Account, Database: s.Database, Name: s.Name})
		if err != nil && storage.KindOf(err) != storage.KindNotFound {
			return err
		}
		l.queries = append(l.queries, l.savedQuery(ctx, s, schedule))
	}
	return nil
}

var queryVerbs = syntax.NewKeywords("SELECT WITH VALUES TABLE (")

// savedQuery reads a saved query as its schedule does, or as the console does if the schedule is zero.
func (l *lister) savedQuery(ctx context.Context, s Saved, schedule schedules.Schedule) Query {
	kind, unset := "saved", "NULL"
	if schedule.Cron != "" {
		kind, unset = "scheduled", "''"
	}

	q := Query{database: s.Database, user: s.Owner.Address, logsIn: true}
	q.subject = fmt.Sprintf("database %s: %s query %q of %s", label(s.Database), kind, s.Name, s.Owner.Address)
	q.reading.Dialect = l.dialectOf(ctx, s)
	q.reading.Zone = cmp.Or(question.OfSaved(s.TeamQuery).Zone, schedule.Zone)

	lexical := pgsql.Dialect(q.reading.Dialect)
	switch q.reading.Dialect {
	case dialect.Auto:
		lexical = pgsql.Mixed
	case dialect.Mail:
		lexical = pgsql.PostgreSQL
	}

	statement, rest := syntax.Next(lexical, s.SQL)
	switch {
	case s.Owner.Disabled:
		q.skipped = "its owner is disabled"
	case q.reading.Dialect == "":
		q.skipped = "its database is gone"
	case !queryVerbs.Has(statement.Verb), syntax.Verb(strings.TrimLeft(rest, "; \t\r\n")) != "":
		q.skipped = "it writes, or is not a single query"
	}

	q.sorted = sorts(statement.Text)
	q.onlyColumns = l.definitions[s.Database].volatility(statement.Text)

	values, _ := url.ParseQuery(s.View) // it was stored encoded
	q.sql = replaceParameters(statement, func(name string) string {
		if values.Has(name) {
			return literal(statement.Dialect, values.Get(name))
		}
		if schedule.Cron == "" {
			q.onlyColumns = "its parameter " + label(name) + " has no saved value"
		}
		return unset
	})
	return q
}

// dialectOf returns the dialect in which a saved query runs, or "" if its database is gone.
func (l *lister) dialectOf(ctx context.Context, s Saved) string {
	offered := l.dialects[s.Database]
	switch named := question.OfSaved(s.TeamQuery).Dialect; {
	case len(offered) == 0:
		return ""
	case len(offered) == 1:
		return offered[0]
	case slices.Contains(offered, named):
		return named
	case s.Database == storage.MailDatabase:
		return question.OfUnnamed(func(name string) error { return l.describe(ctx, s, name) })
	}
	return dialect.SQLite
}

func (l *lister) describe(ctx context.Context, s Saved, name string) error {
	session, err := s.Open(ctx, l.store, question.Reading{Dialect: name})
	if err != nil {
		return err
	}
	defer session.Close()

	_, err = session.Describe(ctx, s.SQL)
	return err
}

// replaceParameters writes values in the places of a statement's named parameters, which the protocol lacks.
func replaceParameters(s syntax.Statement, value func(name string) string) string {
	names := map[string]string{} // by placeholder
	if s.Dialect != pgsql.SQLite {
		numbered := dialect.Number(&s)
		for i, name := range numbered.Names {
			names["$"+strconv.Itoa(numbered.Positional+i+1)] = name
		}
		s = syntax.Read(s.Dialect, numbered.SQL)
	}

	var out strings.Builder
	done := 0
	for _, t := range s.Tokens() {
		if t.Kind == syntax.Parameter && !t.Is("?") { // that is also an operator of jsonb
			out.WriteString(s.Text[done:t.Pos] + " " + value(cmp.Or(names[t.Text], strings.TrimLeft(t.Text, ":@$"))) + " ")
			done = t.End()
		}
	}
	return out.String() + s.Text[done:]
}

var plainNumber = lazyregexp.New(`^-?(0|[1-9]\d{0,17})(\.\d+)?$`)

// literal spells a typed value. Only PostgreSQL's dialect converts a text to the type that its place needs.
func literal(d pgsql.Dialect, text string) string {
	if d != pgsql.PostgreSQL && plainNumber.MatchString(text) {
		return "(" + text + ")"
	}
	return syntax.QuoteText(text)
}
