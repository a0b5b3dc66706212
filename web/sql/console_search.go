package sql

import (
	"cmp"
	"context"

	"trivet/internal/base/match"
	"trivet/internal/pgsql/namespace"
	"trivet/storage"
	"trivet/web"
)

// maxSearched is the number of databases that one search opens.
const maxSearched = 25

// find searches the names of databases, tables and saved queries, for the command palette.
func (c *Console) find(ctx context.Context, v *web.Visit, text string, limit int) (hits []web.SearchHit, _ error) {
	all, err := c.databaseEntries(ctx, v)
	words := match.New(text)
	for _, d := range match.Best(words, all, func(d databaseEntry) string { return d.Name }) {
		hits = append(hits, web.SearchHit{Title: d.Name, Detail: d.Owner, Path: query{Database: d.Name}.url()})
	}

	for i := 0; i < len(all) && len(hits) < limit; i++ {
		if i == maxSearched {
			return hits, &storage.Error{Op: "search all databases", Kind: storage.KindTooLarge}
		}
		inside, failed := c.findIn(ctx, v, all[i].Name, words)
		hits = append(hits, inside...)
		err = cmp.Or(err, failed)
	}
	return hits, err
}

// findIn returns the tables and saved queries of one database that match words. Words that match only
// the name of the database do not list everything in it.
func (c *Console) findIn(ctx context.Context, v *web.Visit, database string, words match.Words) (hits []web.SearchHit, _ error) {
	session, err := c.open(ctx, v, database, storage.ConsistencyLocal)
	if err != nil {
		return nil, err
	}
	defer session.Close()

	matches := func(name string) bool { return words.In(database+"."+name) && (words.In(name) || !words.In(database)) }
	tables, err := matchingTables(ctx, session, matches)
	for _, name := range tables {
		hits = append(hits, web.SearchHit{Title: namespace.Label(name), Detail: database, Path: tableURL(v, database, name)})
	}

	queries, failed := c.savedQueries(ctx, v, database)
	for _, q := range queries {
		if matches(q.Name) {
			hits = append(hits, web.SearchHit{Title: q.Name, Detail: database, Path: q.Link()})
		}
	}
	return hits, cmp.Or(err, failed)
}

// matchingTables returns the names of tables and views. It reads the schema, which is slow, only if
// a stored name matches.
func matchingTables(ctx context.Context, session storage.SQLSession, matches func(string) bool) (names []string, _ error) {
	possible := false
	err := inspectEach(ctx, session, "SELECT name FROM pragma_table_list",
		func(row []storage.SQLValue) { possible = possible || matches(namespace.Label(text(row[0]))) })
	if err != nil || !possible {
		return nil, err
	}

	s, err := readSchema(ctx, session)
	if err != nil {
		return nil, err
	}

	for _, t := range s.Tables {
		if matches(t.Label()) {
			names = append(names, t.Name)
		}
	}
	return names, nil
}
