package planner

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/sqltree"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// addImplied adds to each WHERE and ON the conditions that follow from it and that can use an index.
func (s *statement) addImplied() {
	for _, b := range s.blocks {
		clauses := []syntax.Node{b.where}
		for _, source := range flattened(b.sources) {
			clauses = append(clauses, source.On)
		}
		for _, clause := range clauses {
			if implied := s.impliedBy(split(clause, "AND"), b); implied != nil {
				s.Wrap("(", clause, ") AND "+chain(implied, "AND"))
			}
		}
	}
}

func (s *statement) impliedBy(conjuncts []syntax.Node, b *block) []string {
	implied := s.invertedSearches(conjuncts, b)
	for _, n := range conjuncts {
		implied = append(implied, s.impliedByBranches(n, b)...)
		implied = append(implied, s.prefixBounds(n, b)...)
		implied = append(implied, s.fieldEqualities(n, b)...)
		implied = append(implied, s.truthSpellings(n)...)
	}
	return implied
}

// fieldEqualities returns the equalities of which a join by (a, b) = (c, d) consists.
func (s *statement) fieldEqualities(n syntax.Node, b *block) (tests []string) {
	test, ok := n.(*syntax.Binary)
	if !ok || test.Op != "=" {
		return nil
	}
	left, _ := sqltree.Unparenthesized(test.X).(*syntax.Row)
	right, _ := sqltree.Unparenthesized(test.Y).(*syntax.Row)
	if left == nil || right == nil || len(left.Items) != len(right.Items) || s.dependencies(n, b).fixed || s.only(n, b) != nil {
		return nil
	}
	for i, x := range left.Items {
		tests = append(tests, chain([]string{s.Text(x), s.Text(right.Items[i])}, "="))
	}
	return tests
}

// prefixBounds returns the range of the texts that begin like a pattern of LIKE.
func (s *statement) prefixBounds(n syntax.Node, b *block) []string {
	call, ok := n.(*syntax.Call)
	if !ok || call.Name.Name != "pg_like_text_text_text" || len(call.Args) != 3 {
		return nil
	}
	x, pattern, escape := call.Args[0], call.Args[1], call.Args[2]
	r := s.only(x, b)
	if r == nil || !s.independent(pattern, r) || !s.independent(escape, r) || startsWithWildcard(pattern) ||
		s.accessBy(x, r, nil) != indexed || !s.isText(x) {
		return nil
	}
	prefix := fmt.Sprintf("substr(%[1]s, 1, instr(replace(replace(%[1]s, %s, '%%'), '_', '%%') || '%%', '%%') - 1)",
		s.Text(pattern), s.Text(escape))
	return []string{s.Text(x) + " >= " + prefix, s.Text(x) + " < " + prefix + " || CAST(x'ff' AS TEXT)"}
}

// isText reports whether an expression is known to be text, and to be compared by its bytes.
func (s *statement) isText(x syntax.Node) bool {
	if call, ok := sqltree.Bare(x).(*syntax.Call); ok {
		return textFunctions.Has(call.Name.Name)
	}
	return s.storedType(x).Is(types.Text, types.Varchar)
}

var textFunctions = syntax.NewKeywords("pg_lower pg_upper pg_jsonb_object_field_text_jsonb_text")

// storedType returns the type of an expression that is a column of a table, and otherwise the zero value.
func (s *statement) storedType(x syntax.Node) types.Type {
	if name, r := s.columnOf(x); r != nil {
		if c, _ := r.column(name); c.table != nil && c.table.Column(c.stored) != nil {
			return c.table.Column(c.stored).Type
		}
	}
	return types.Type{}
}

func startsWithWildcard(pattern syntax.Node) bool {
	switch n := sqltree.Bare(pattern).(type) {
	case *syntax.Literal:
		return strings.IndexAny(n.Value(), "%_") == 0
	case *syntax.Binary:
		return startsWithWildcard(n.X)
	case *syntax.Call:
		return slices.ContainsFunc(n.Args[:min(len(n.Args), 1)], startsWithWildcard)
	}
	return false
}

// truthTest reads the tests x, NOT x, x = true, x IS false and the like. Otherwise it returns nil.
func truthTest(n syntax.Node) (x *syntax.Name, value bool) {
	switch n := sqltree.Unparenthesized(n).(type) {
	case *syntax.Name:
		return n, true
	case *syntax.Unary:
		if n.Op == "NOT" {
			x, _ = sqltree.Unparenthesized(n.X).(*syntax.Name)
		}
	case *syntax.Binary:
		if constant, ok := sqltree.TruthValue(n.Y); ok && !n.Not && (n.Op == "=" || n.Op == "IS") {
			x, _ = sqltree.Unparenthesized(n.X).(*syntax.Name)
			return x, constant
		}
	}
	return x, false
}

// truthSpellings returns a test of a boolean column as the indexes of its table need it spelled.
func (s *statement) truthSpellings(n syntax.Node) (spellings []string) {
	name, value := truthTest(n)
	if name == nil || !s.exact || !s.storedType(name).Is(types.Bool) {
		return nil
	}
	c, _ := s.owners[name.From].column(name)
	if !s.has(n, "=") && s.isIndexed(c.table, sqltree.NameForm(c.stored), nil) {
		spellings = append(spellings, fmt.Sprint(s.Text(name), " = ", count(value)))
	}
	for _, x := range s.indexesOf(c.table) {
		for _, test := range split(x.where, "AND") {
			other, wanted := truthTest(test)
			if other != nil && sqltree.Fold(other.Name) == c.stored && wanted == value && sqltree.Form(x.tree, test) != sqltree.Form(s.tree, n) {
				w := syntax.NewWriter(x.tree)
				w.Replace(other, s.Text(name))
				spellings = append(spellings, w.Text(test))
			}
		}
	}
	return spellings
}
