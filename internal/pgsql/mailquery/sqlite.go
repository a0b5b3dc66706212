package mailquery

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/textdate"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// This file has the rules that only SQLite's SQL needs.

// ignoreCase makes a test of an address ignore case. A view declares that collation, but SQLite prefers that of the
// left column, as in c.email = m.from_address.
func (r *rewriter) ignoreCase(t test, values []value) {
	left := t.operands[0]
	if t.op == "GLOB" && values[0].kind == address {
		r.Wrap("pg_lower(", left, ")")
		r.Wrap("pg_lower(", t.operands[1], ")")
	}
	if !comparisons.Has(t.op) {
		return
	}

	row, isRow := left.(*syntax.Row)
	if !isRow || len(row.Items) == 1 {
		r.collate(left, values)
		return
	}

	for i, item := range row.Items {
		var fields []value
		for _, v := range values {
			if i < len(v.fields) {
				fields = append(fields, v.fields[i])
			}
		}
		r.collate(item, fields)
	}
}

// collate gives the first of some compared values the collation of addresses, if one of them is an address.
func (r *rewriter) collate(first syntax.Node, values []value) {
	isAddress := func(v value) bool { return v.kind == address }
	if !slices.ContainsFunc(values, isAddress) || isAddress(values[0]) && values[0].isViewColumn() {
		return
	}

	tokens := r.tree.Tokens[first.Extent().From:first.Extent().To]
	if !slices.ContainsFunc(tokens, func(t syntax.Token) bool { return t.Is("COLLATE") }) {
		r.Wrap("(", first, ") COLLATE "+mailview.AddressCollation)
	}
}

var errUsingAddress = &pgsql.Error{State: "0A000", Hint: "join with ON, or name the mail view first",
	Message: "in SQLite's dialect, this USING would miss the addresses that have capitals in your table"}

// using examines the USING of a join whose right side begins at the relation first.
func (r *rewriter) using(n *syntax.Source, s *scope, first int) {
	heedsCase := false
	for _, name := range n.Using {
		left, right := r.joinColumn(name, s.relations[:first]), r.joinColumn(name, s.relations[first:])
		if !namesCopy(left, right) {
			r.refuse(n, errOneMailbox)
		}
		heedsCase = heedsCase || right.kind == address && (left.kind != address || s.merged[strings.ToLower(name)] != nil)
	}

	if heedsCase && !r.tree.PostgreSQL {
		r.joinOn(n, s, first)
	}
}

func (r *rewriter) joinColumn(name string, side []*relation) value {
	v, _ := r.lookUpIn(&syntax.Name{Name: name}, &scope{relations: side})
	return v
}

// joinOn replaces the USING between two tables by an ON that ignores the case of addresses.
func (r *rewriter) joinOn(n *syntax.Source, s *scope, first int) {
	if first != 1 || len(s.relations) != 2 || n.Right || s.hasStar || s.relations[0].name == "" {
		r.refuse(n, errUsingAddress)
	}

	left, right := s.relations[0], s.relations[1]
	if right.name == "" {
		right.name = "joined by using"
		r.Wrap("", n, " AS "+syntax.QuoteName(right.name))
	}

	var tests []string
	s.merged = map[string]*relation{}
	for _, name := range n.Using {
		test := left.qualified(name) + " = " + right.qualified(name)
		if v, _ := find(right.columns, name); v.kind == address {
			test += " COLLATE " + mailview.AddressCollation
		}
		tests = append(tests, test)
		s.merged[strings.ToLower(name)] = left
	}
	r.Replace(n.Condition, "ON "+strings.Join(tests, " AND "))
}

func (r *rewriter) checkArithmetic(n syntax.Node, v value) {
	if !r.tree.PostgreSQL && v.isDate() {
		r.refuse(n, textdate.ErrArithmetic(r.tree.Text(n)))
	}
}

func (r *rewriter) checkCast(n *syntax.Cast, v value) {
	if !r.tree.PostgreSQL && textdate.Types.Has(n.Type.Name) && v.isDate() {
		r.refuse(n, textdate.ErrCast(r.tree.Text(n.X)))
	}
}

// checkTimes refuses to compare a column of times with a constant that is no time.
func (r *rewriter) checkTimes(t test, values []value) {
	i := slices.IndexFunc(values, func(v value) bool { return v.converts })
	if i < 0 || !comparisons.Has(t.op) {
		return
	}

	for _, operand := range t.operands {
		if shown, misread := r.misread(operand, t); misread && values[i].isDate() {
			r.refuse(operand, textdate.ErrComparison(shown))
		}
	}
}

// misread reports whether [textdate.IsMisread] holds for an operand of a test, and returns how an error shows it.
func (r *rewriter) misread(operand syntax.Node, t test) (shown any, _ bool) {
	first := r.tree.Tokens[operand.Extent().From]
	switch n := operand.(type) {
	case *syntax.Literal:
		return first.Text, textdate.IsMisread(first.Value())
	case *syntax.Binary: // as 2026-01-31 without quotes
		return r.tree.Text(n), n.Op != "||" && first.Kind == syntax.Number && textdate.IsMisread(first.Text)
	case *syntax.Param:
		if r.Argument != nil && textdate.Orderings.Has(t.op) { // a search form may try its text on each column
			shown = r.Argument(first.Text, n.Number)
		}
	}
	return shown, textdate.IsMisread(shown)
}
