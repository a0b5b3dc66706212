package answers

import (
	"cmp"
	"context"
	"fmt"
	"strconv"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/zoned"
	"trivet/internal/storage/question"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// Query is a view or a saved query, as both releases are asked for it.
type Query struct {
	subject  string
	database string
	reading  question.Reading // zero for a view
	user     string
	logsIn   bool // it has the user's rights and mail; otherwise it has the operator's, under the user's name

	refresh string // the statement that fills a materialized view first
	sql     string
	sorted  bool

	skipped     string // why it is not run
	onlyColumns string // why its rows are not compared
}

// List returns the views and the saved queries of a state. The store needs an SQL translator.
func List(ctx context.Context, store *storage.Store) ([]Query, error) {
	databases, err := store.Databases(ctx, false)
	if err != nil {
		return nil, err
	}

	l := &lister{store: store, definitions: map[string]definitions{}, dialects: map[string][]string{}}
	l.dialects[storage.MailDatabase] = question.Dialects(storage.Database{Name: storage.MailDatabase})
	for _, d := range databases {
		l.dialects[d.Name] = question.Dialects(d)
		if err := l.addViews(ctx, d); err != nil {
			l.queries = append(l.queries, Query{subject: "database " + d.Name, skipped: "its views cannot be listed: " + err.Error()})
		}
	}

	if err := l.addSavedQueries(ctx); err != nil {
		return nil, err
	}
	return l.queries, nil
}

type lister struct {
	store       *storage.Store
	definitions map[string]definitions // by database
	dialects    map[string][]string    // by database
	queries     []Query
}

func (l *lister) addViews(ctx context.Context, d storage.Database) (err error) {
	defer pgsql.Recover(&err)

	session, err := l.store.OpenSQL(ctx, storage.SQLUser{Operator: true}, d.Name, storage.ConsistencyLocal)
	if err != nil {
		return err
	}
	defer session.Close()

	s := schemaOf(ctx, session)
	views := viewsOf(s)
	l.definitions[d.Name] = definitionsOf(s, views)

	for _, v := range views {
		q := Query{database: d.Name, user: d.Owner, sql: "SELECT * FROM " + v.inSQL, sorted: sorts(v.source)}
		q.onlyColumns = l.definitions[d.Name].volatility(v.source)

		kind := "view"
		if v.materialized {
			kind = "the next REFRESH of materialized view"
			q.refresh = "REFRESH MATERIALIZED VIEW " + v.inSQL
		}
		q.subject = fmt.Sprintf("database %s: %s %s", d.Name, kind, label(namespace.Labels(v.name)))
		l.queries = append(l.queries, q)
	}
	return nil
}

// schemaOf fails through [pgsql.Abort].
func schemaOf(ctx context.Context, session storage.SQLSession) *schema.Schema {
	if translated, ok := session.(plpgsql.Session); ok {
		return pgsql.Must(translated.Compiler(ctx)).Env.Schema
	}
	return pgsql.Must(schema.Open(func(sql string, args ...any) ([][]any, error) {
		return session.Inspect(ctx, storage.SQLStatement{SQL: sql, Args: args})
	}))
}

type view struct {
	name, inSQL  string
	source       string
	materialized bool
}

// viewsOf returns the users' views. It fails through [pgsql.Abort].
func viewsOf(s *schema.Schema) (all []view) {
	if !s.IsPostgreSQL() {
		for _, o := range pgsql.Must(s.Objects("type = 'view' AND name <> ? AND NOT "+zoned.IsStamp, dialect.View)) {
			all = append(all, view{name: o.Name, inSQL: syntax.QuoteName(o.Name), source: o.SQL})
		}
		return all
	}

	for _, o := range pgsql.Must(s.Objects("type IN ('table', 'view')")) {
		if schema.Internal(o.Name) {
			continue
		}
		if t := s.Describe(o); t.RelKind() == "v" || t.RelKind() == "m" {
			all = append(all, view{o.Name, namespace.SQL(s.Path.Full(o.Name)), cmp.Or(t.Source, o.SQL), t.RelKind() == "m"})
		}
	}
	return all
}

// label quotes a name that has control characters or quotes.
func label(name string) string {
	if quoted := strconv.Quote(name); quoted != `"`+name+`"` {
		return quoted
	}
	return name
}

// sorts reports whether a query has ORDER BY outside of all parentheses.
func sorts(sql string) bool {
	depth := 0
	for t := range syntax.Scan(sql) {
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case t.Is("ORDER") && depth == 0:
			return true
		}
	}
	return false
}
