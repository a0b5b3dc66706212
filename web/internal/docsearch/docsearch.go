// Package docsearch ranks the sections of an English manual for a question. SQLite's FTS5 stems the words and
// computes BM25, both for each section and for each whole page.
package docsearch

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"
)

// Section is the text under one heading.
type Section struct {
	Path        string // of its page, with the heading's anchor
	Page, Title string // the titles of the page and of the section
	Keywords    string // other words for its subject
	Text        string
	IsReference bool
}

// referenceWeight ranks a reference below a guide that fits nearly as well.
const referenceWeight = 0.7

func (s Section) pagePath() string {
	path, _, _ := strings.Cut(s.Path, "#")
	return path
}

// Hit is a section that has some words of a question.
type Hit struct {
	Section
	Complete              bool   // it has all of them
	Before, Match, Behind string // an excerpt around one of them
}

// Index is safe for concurrent use. It lives as long as the process.
type Index struct {
	sections []Section // by rowid

	mu   sync.Mutex // guards conn
	conn *sqlite.Conn
}

// A page has the rowid of its first section.
const (
	createTables = `
		CREATE VIRTUAL TABLE section USING fts5(page, title, keywords, text, path UNINDEXED, tokenize = porter);
		CREATE VIRTUAL TABLE whole USING fts5(page, title, keywords, text, tokenize = porter, content = '')`
	insertSection = `INSERT INTO section (rowid, page, title, keywords, text, path) VALUES (?, ?, ?, ?, ?, ?)`
	insertPages   = `INSERT INTO whole (rowid, page, title, keywords, text)
		SELECT min(rowid), page, group_concat(title), group_concat(keywords), group_concat(text) FROM section GROUP BY path`

	rankSections  = `SELECT rowid, -bm25(section, 3, 8, 8, 1) FROM section(?)`
	rankPages     = `SELECT rowid, -bm25(whole, 20, 8, 8, 1) FROM whole(?)`
	selectExcerpt = `SELECT snippet(section, 3, char(1), char(1), '', 32) FROM section(?) WHERE rowid = ?`
)

// New indexes the sections in memory.
func New(sections []Section) (*Index, error) {
	conn, err := sqlite.OpenConn(":memory:")
	if err != nil {
		return nil, err
	}

	x := &Index{sections: sections, conn: conn}
	if err := x.fill(); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return x, nil
}

func (x *Index) fill() (err error) {
	defer sqlitex.Save(x.conn)(&err)

	if err := sqlitex.ExecuteScript(x.conn, createTables, nil); err != nil {
		return err
	}
	for id, s := range x.sections {
		if err := x.query(insertSection, nil, id, s.Page, s.Title, s.Keywords, s.Text, s.pagePath()); err != nil {
			return err
		}
	}
	return x.query(insertPages, nil)
}

func (x *Index) query(sql string, row func(*sqlite.Stmt), args ...any) error {
	return sqlitex.Execute(x.conn, sql, &sqlitex.ExecOptions{Args: args, ResultFunc: func(st *sqlite.Stmt) error {
		row(st)
		return nil
	}})
}

// candidate is a section during a search.
type candidate struct {
	id    int
	terms int // how many it has
	score float64
}

// Search returns up to limit sections, the best first.
func (x *Index) Search(question string, limit int) (hits []Hit, err error) {
	x.mu.Lock()
	defer x.mu.Unlock()

	terms := termsOf(question)
	ranked, err := x.rank(terms)
	if err == nil && ranked == nil && terms != nil { // the last word may be incomplete
		terms[len(terms)-1] += "*"
		ranked, err = x.rank(terms)
	}
	if err != nil {
		return nil, err
	}

	for _, c := range ranked[:min(len(ranked), limit)] {
		var excerpt string
		err := x.query(selectExcerpt, func(st *sqlite.Stmt) { excerpt = st.ColumnText(0) }, strings.Join(terms, " OR "), c.id)
		if err != nil {
			return nil, err
		}

		hit := Hit{Section: x.sections[c.id], Complete: c.terms == len(terms)}
		hit.setExcerpt(excerpt)
		hits = append(hits, hit)
	}
	return hits, nil
}

// setExcerpt splits a result of [selectExcerpt] at its first match.
func (h *Hit) setExcerpt(excerpt string) {
	const mark = "\x01"
	h.Before, excerpt, _ = strings.Cut(excerpt, mark)
	h.Match, excerpt, _ = strings.Cut(excerpt, mark)
	h.Behind = strings.ReplaceAll(excerpt, mark, "")
}

// rank returns the sections that have one of the terms, the best first.
func (x *Index) rank(terms []string) ([]candidate, error) {
	found := map[int]candidate{}
	pages := map[string]float64{}
	addSection := func(st *sqlite.Stmt) {
		id := st.ColumnInt(0)
		found[id] = candidate{id: id, terms: found[id].terms + 1, score: found[id].score + st.ColumnFloat(1)}
	}
	addPage := func(st *sqlite.Stmt) { pages[x.sections[st.ColumnInt(0)].pagePath()] += st.ColumnFloat(1) }

	for _, term := range terms {
		if err := errors.Join(x.query(rankSections, addSection, term), x.query(rankPages, addPage, term)); err != nil {
			return nil, err
		}
	}

	ranked := slices.Collect(maps.Values(found))
	for i, c := range ranked {
		coverage := float64(c.terms) / float64(len(terms))
		ranked[i].score = (c.score + pages[x.sections[c.id].pagePath()]) * (1 + coverage)
		if x.sections[c.id].IsReference {
			ranked[i].score *= referenceWeight
		}
	}
	slices.SortFunc(ranked, byScore)

	// Each further section of a page counts less, so that the first results offer several pages.
	listed := map[string]float64{}
	for i, c := range ranked {
		page := x.sections[c.id].pagePath()
		ranked[i].score /= 1 + listed[page]/2
		listed[page]++
	}
	slices.SortFunc(ranked, byScore)
	return ranked, nil
}

func byScore(a, b candidate) int { return cmp.Or(cmp.Compare(b.score, a.score), a.id-b.id) }
