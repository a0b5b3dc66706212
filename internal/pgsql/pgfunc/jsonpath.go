package pgfunc

import (
	"slices"
	"strings"

	"trivet/pgsql"
)

// A jsonpath is text here. Each call compiles it to a tree of functions, which work on the text of the
// document, so numbers stay exact and members keep their order.

var jsonPaths = []entry{
	querying("jsonb_path_exists", "bool", pathResult.exists),
	querying("jsonb_path_match", "bool", pathResult.matches),
	querying("jsonb_path_query", "jsonb", func(r pathResult) any { return mapped(r.all(), document.value) }).as(Set),
	querying("jsonb_path_query_array", "jsonb", func(r pathResult) any { return normal.array(r.all()).value() }),
	querying("jsonb_path_query_first", "jsonb", func(r pathResult) any { return append(r.all(), "")[0].value() }),
	inline("@?(jsonb, text) bool", "pg_jsonb_path_exists_jsonb_text_jsonb_bool($*, '{}', 1)"),
	inline("@@(jsonb, text) bool", "pg_jsonb_path_match_jsonb_text_jsonb_bool($*, '{}', 1)"),
}

// querying defines a function of a document, a path, its variables, and whether to suppress errors.
func querying(name, result string, answer func(pathResult) any) entry {
	return define(name+"(jsonb, text, jsonb='{}', bool=0) "+result, func(a Args) any {
		path, lax := compilePath(a.text(1))
		run := &pathRun{root: a.document(0), variables: a.document(2).expect('{'), lax: lax, room: pathRoom(a)}
		items, err := pathScope{pathRun: run, tolerant: lax}.try(path)
		return answer(pathResult{items: items, err: err, lax: lax, silent: a.bool(3)})
	}).needs(func(a Args) int { return 2 * built(pathRoom(a)) })
}

// pathRoom returns the bytes that the items of a path may take at a time.
func pathRoom(a Args) int { return min(64<<10+16*(len(a.text(0))+len(a.text(2))), maxResult) }

// pathResult holds the items that a path gave before it ended or failed.
type pathResult struct {
	items       []document
	err         error
	lax, silent bool
}

func (r pathResult) all() []document {
	if !r.silent {
		pgsql.Abort(r.err)
	}
	return r.items
}

func (r pathResult) exists() any {
	if r.lax && r.items != nil { // it stops at the first item
		return true
	}
	items := r.all()
	if r.err == nil {
		return items != nil
	}
	return nil
}

func (r pathResult) matches() any {
	switch items := r.all(); {
	case len(items) == 1 && items[0].kind() == "boolean":
		return items[0] == isTrue
	case !r.silent && !slices.Equal(items, []document{isUnknown}):
		fail("22038", "single boolean result is expected")
	}
	return nil
}

// pathRun is one evaluation of a path.
type pathRun struct {
	root, variables document
	lax             bool // it wraps and unwraps arrays as needed
	work, room      int
}

// pathScope is the context of an expression within a path.
type pathScope struct {
	*pathRun
	current  document // the value of @
	last     int      // the value of last
	tolerant bool     // a missing member or element is no error
}

// pathExpr passes each item of an expression to emit. It fails through [pgsql.Abort].
type pathExpr func(s pathScope, emit func(document))

// itemSize is the memory of an item besides its text, and the least work of a step.
const itemSize = 32

func (r *pathRun) spend(work int) {
	r.work += itemSize + work
	bound(r.work, maxWork)
}

// try returns the items of an expression, and the data exception that ended it, if any.
func (s pathScope) try(x pathExpr) (items []document, err error) {
	defer func(room int) {
		s.room = room
		if e, ok := err.(*pgsql.Error); ok && !strings.HasPrefix(e.State, "22") {
			pgsql.Abort(err)
		}
	}(s.room)
	defer pgsql.Recover(&err)
	x(s, func(d document) {
		s.spend(len(d))
		bound(itemSize+len(d), s.room)
		s.room -= itemSize + len(d)
		items = append(items, d)
	})
	return items, nil
}

// mismatch reports that a document lacks the structure that a path expects.
func (s pathScope) mismatch(state, format string, args ...any) {
	if !s.tolerant {
		fail(state, format, args...)
	}
}
