package pgddl

import (
	"errors"
	"slices"
	"strings"

	"trivet/internal/pgsql/correction"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/slip"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file translates and edits sources: the expressions and queries that users have written.

// expression returns the only item of a SELECT that has no other clause, or nil.
func expression(tree *syntax.Tree) syntax.Node {
	if q, ok := tree.Root.(*syntax.Query); ok {
		if s, ok := q.Terms[0].(*syntax.Select); ok && len(s.Items) == 1 && s.Items[0].Alias == nil &&
			s.Items[0].Span == (syntax.Span{From: 1, To: len(tree.Tokens)}) {
			return s.Items[0].X
		}
	}
	return nil
}

// bound is a translated source.
type bound struct {
	sql        string
	tree       *syntax.Tree
	references []bind.Reference
	kind       types.Type       // of an expression
	columns    []*schema.Column // of a query
}

// bind parses a source, and has f bind it and return the node that is its translation. Positions
// of errors are dropped, because they are not those of the client's statement.
func (m *migration) bind(source string, temporary bool, f func(bind.Parts, *syntax.Tree) syntax.Node) bound {
	env := m.Env()
	env.Schema = m.schema()
	if !temporary {
		permanent := *env.Schema
		permanent.Temporary, env.Schema = "", &permanent
	}
	b, err := func() (b bound, err error) {
		defer pgsql.Recover(&err)
		b.tree = pgsql.Must(env.Schema.Parse(source))
		if correction.IsMarked(source) && len(source) == len(b.tree.Source) { // the parser blanks comments
			b.tree.Source = source
		}

		b.tree = pgsql.Must(env.ForMailViews(b.tree))
		parts := bind.NewParts(b.tree, env)
		b.sql = parts.Text(f(parts, b.tree))
		b.references = parts.References()
		if b.tree.Slips != nil && m.hasWritten(source) { // those that only names and types reveal
			return b, slip.Refuse(b.tree)
		}
		return b, nil
	}()
	if e, ok := errors.AsType[*pgsql.Error](err); ok {
		err = &pgsql.Error{State: e.State, Message: e.Message, Hint: e.Hint, Detail: e.Detail}
	}
	return pgsql.Must(b, err)
}

const selectWord = "SELECT "

// hasWritten reports whether a query, or the expression that it selects, is a part of the statement.
func (m *migration) hasWritten(query string) bool {
	return slices.Contains(m.written, correction.Unmark(query)) ||
		slices.Contains(m.written, correction.Unmark(strings.TrimPrefix(query, selectWord)))
}

func soleExpression(tree *syntax.Tree) syntax.Node {
	x := expression(tree)
	if x == nil || tree.Params > 0 {
		fail("42601", "%.60q is not a valid expression here", correction.Unmark(tree.Source[len(selectWord):]))
	}
	if slices.ContainsFunc(tree.Tokens[1:], func(t syntax.Token) bool { return t.Is("SELECT") }) {
		fail("0A000", "cannot use a subquery in a default, a check or an index")
	}
	return x
}

// bindStored translates an expression over the columns of t, for use within SQLite's schema.
func (m *migration) bindStored(source string, t *schema.Table, to types.Type) bound {
	var kind types.Type
	b := m.bind(selectWord+source, true, func(p bind.Parts, tree *syntax.Tree) syntax.Node {
		x := soleExpression(tree)
		kind = p.Expr(x, visibly(t), to)
		return x
	})
	b.kind = kind
	return b
}

// bindValue translates an expression over the columns of t, for assigning it to a column now.
func (m *migration) bindValue(source string, t *schema.Table, to types.Type) string {
	return m.bind(selectWord+source, true, func(p bind.Parts, tree *syntax.Tree) syntax.Node {
		x := soleExpression(tree)
		p.Value(x, visibly(t), to)
		return x
	}).sql
}

// visibly returns t under the name that the client uses.
func visibly(t *schema.Table) *schema.Table {
	named := *t
	named.Name = local(t.Name)
	return &named
}

// bindQuery translates a query. isNew says whether the statement has written it, so that it may read
// temporary tables, and stored whether it is that of a view.
func (m *migration) bindQuery(source string, isNew, stored bool) bound {
	if isNew {
		source = correction.Mark(source)
	}

	var columns []*schema.Column
	b := m.bind(source, isNew, func(p bind.Parts, tree *syntax.Tree) syntax.Node {
		q, ok := tree.Root.(*syntax.Query)
		if !ok {
			fail("42601", "%.60q is not a query", correction.Unmark(source))
		}
		columns = p.Result(q, stored)
		return q
	})

	b.columns = columns
	return b
}

// uses reports whether the source refers to a column of a table, or to the table if column is "".
func (b bound) uses(table, column string) bool {
	return slices.ContainsFunc(b.references, func(r bind.Reference) bool { return r.Is(table, column) })
}

// names reports whether the source has a table in FROM.
func (b bound) names(table string) bool {
	return slices.ContainsFunc(b.references, func(r bind.Reference) bool { return r.Is(table, "") && !r.Empty() })
}

// getsRowsOf reports whether a function gives the source the rows of a table.
func (b bound) getsRowsOf(table string) bool {
	return slices.ContainsFunc(b.references, func(r bind.Reference) bool { return r.Is(table, "") && r.Empty() })
}

// edited returns the source with the references replaced for which f returns a text.
func (b bound) edited(f func(r bind.Reference, text string) string) string {
	plain := *b.tree
	plain.Noise = nil
	w := syntax.NewWriter(&plain)
	for _, r := range b.references {
		if text := f(r, w.Text(r)); text != "" {
			w.Replace(r, text)
		}
	}
	return w.String()
}

// frozen returns a query with each * replaced by its columns, so that it stays the same when a
// table gets another column.
func (b bound) frozen() string {
	return correction.Unmark(b.edited(func(r bind.Reference, _ string) string { return r.Expansion }))
}

// renamed returns the source after a table or its column has got another name. The names of result
// columns and of the table within the query stay.
func (b bound) renamed(table, column, to string) string {
	hasNamesake := slices.ContainsFunc(b.references, func(r bind.Reference) bool {
		return r.Table != table && namespace.Bare(r.Table) == namespace.Bare(table)
	})
	return b.edited(func(r bind.Reference, text string) string {
		if column == "" && r.Table == table && r.Column != "" && r.Label == "" && r.To-r.From == 5 && !hasNamesake {
			return b.tree.Text(syntax.Span{From: r.From + 2, To: r.To}) // the old name becomes an alias, without a schema
		}
		if !r.Is(table, column) || r.Empty() {
			return ""
		}
		old := b.tree.Tokens[r.To-1]
		if r.Label == "" {
			return text[:len(text)-len(old.Text)] + syntax.Identifier(to)
		} else if column == "" {
			return namespace.SQL(namespace.Beside(table, to)) + " " + syntax.Identifier(r.Label)
		}
		return text + " AS " + syntax.Identifier(r.Label)
	})
}

// affects reports whether an edit changes a source.
func affects(edit func(string) string, source string) bool {
	return source != "" && edit(source) != source
}

// calls reports whether SQLite's SQL calls a function that satisfies is.
func calls(sql string, is func(name string) bool) bool {
	var last syntax.Token
	for t := range syntax.Scan(sql) {
		if t.Is("(") && is(strings.ToLower(last.Text)) {
			return true
		}
		last = t
	}
	return false
}

func isVolatile(name string) bool {
	name = strings.TrimPrefix(name, builtin.Prefix)
	return strings.Contains(name, "random") || strings.Contains(name, "uuid_generate") ||
		sqlfunc.All[name].Kind != sqlfunc.Stable || strings.HasPrefix(name, "call")
}

var sessionFunctions = syntax.NewKeywords(`pg_now pg_statement_timestamp pg_clock_timestamp
	pg_session_zone pg_styled pg_month_first pg_current_setting pg_nextval pg_currval pg_lastval
	pg_call_reading pg_call_writing pg_txid_current`)

// requireImmutable aborts if an expression's value may differ between two evaluations for a row.
func requireImmutable(sql, where string) string {
	if calls(sql, func(name string) bool {
		return sessionFunctions.Has(name) || strings.Contains(name, "random")
	}) {
		fail("42P17", "functions in %s must be marked IMMUTABLE", where)
	}
	return sql
}

// constant returns the literal that an expression consists of, or "".
func constant(sql string) string {
	tokens := slices.DeleteFunc(syntax.Tokens(sql), func(t syntax.Token) bool { return t.Is("(") || t.Is(")") })
	for len(tokens) > 2 && tokens[len(tokens)-2].Is("COLLATE") {
		tokens = tokens[:len(tokens)-2]
	}
	switch {
	case len(tokens) == 2 && tokens[0].Is("-") && tokens[1].Kind == syntax.Number:
		return "-" + tokens[1].Text
	case len(tokens) != 1:
		return ""
	case tokens[0].Is("TRUE"):
		return "1"
	case tokens[0].Is("FALSE"):
		return "0"
	case tokens[0].Kind == syntax.Word && !tokens[0].Is("NULL"):
		return ""
	}
	return tokens[0].Text
}
