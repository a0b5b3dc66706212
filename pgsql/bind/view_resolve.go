package bind

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/slip"
	"trivet/internal/pgsql/viewdef"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// A view's source is stored in a form that keeps its meaning when the schema grows: columns have their tables,
// joins have ON, arguments have their types, and times have their offsets. The binder collects the edits that
// make this form, and they are applied at the end.

// ResolveView returns the resolved source of a view or a materialized view, which must have no *. A new one has
// only its Source. coming has the names of columns that are about to be created, and those of functions with "()"
// after them. It fails through [pgsql.Abort].
func ResolveView(env Env, t *schema.Table, coming ...string) viewdef.Resolution {
	d := newDefinition(t)
	r := &resolver{coming: coming, edits: map[editKey]edit{}, aliases: map[*relation]string{},
		used: map[*column]bool{}, merged: map[*column]mergedColumn{}}
	written := newInspector(env).bindSource(d, r, &accesses{})

	resolved := *t
	resolved.Source = r.apply()
	if resolved.Source != t.Source {
		if err := requireSameColumns(env, &resolved, written.columns); err != nil {
			return viewdef.Resolution{Source: t.Source, SQL: written.translation,
				Doubt: "its names cannot be fixed (" + err.Error() + "); write each column with its table, and each join with ON"}
		}
	}

	resolution := viewdef.Resolution{Source: resolved.Source, SQL: written.translation, Differs: d.differs, Doubt: d.doubt}
	if r.tree.Slips != nil {
		resolution.Repaired = slip.Repaired(r.tree)
	}
	return resolution
}

// requireSameColumns returns the error of binding a resolved view. Other errors abort.
func requireSameColumns(env Env, resolved *schema.Table, want []column) error {
	got, err := func() (_ []column, err error) {
		defer pgsql.Recover(&err)
		return inspectView(env, resolved).columns, nil
	}()
	if _, isRefused := err.(*pgsql.Error); isRefused {
		return err
	}

	isSame := func(x, y column) bool { return x.name == y.name && x.OID == y.OID }
	if !slices.EqualFunc(pgsql.Must(got, err), want, isSame) {
		return pgsql.Errorf("42P16", "its columns would change")
	}
	return nil
}

// resolver collects the edits of a source.
type resolver struct {
	tree   *syntax.Tree
	coming []string
	edits  map[editKey]edit

	aliases map[*relation]string // of those that need another name
	used    map[*column]bool
	merged  map[*column]mergedColumn
	unnamed []int // the tokens whose edits or renaming may change the implicit name of an expression
}

// edit returns the new text of a node. It runs after all has been bound, and gets the text with the edits
// within the node.
type edit func(text string) string

type editKey struct {
	syntax.Span
	layer
}

// layer orders the edits of one span.
type layer int

const (
	ownText layer = iota
	castAround
	aliasAfter
	conditionAfter
	textSeen // an edit that only reads the text
)

// rewriteSource adds an edit, unless the meaning of the node is in doubt.
func (b *binder) rewriteSource(n syntax.Node, l layer, e edit) {
	if !b.definition.doubtful[n.Extent()] || l != ownText {
		b.resolver.edits[editKey{n.Extent(), l}] = e
	}
}

func (r *resolver) apply() string {
	plain := *r.tree
	plain.Noise = nil
	w := syntax.NewWriter(&plain)

	innerFirst := func(x, y editKey) int {
		return cmp.Or(cmp.Compare(x.To-x.From, y.To-y.From), cmp.Compare(x.layer, y.layer))
	}
	for _, key := range slices.SortedFunc(maps.Keys(r.edits), innerFirst) {
		text := w.Text(key.Span)
		if edited := r.edits[key](text); edited != text {
			w.Replace(key.Span, edited)
		}
	}
	return w.String()
}

// rename gives a relation an alias that is no word of the source.
func (r *resolver) rename(of *relation) {
	stem := namespace.Bare(of.name)
	if strings.HasPrefix(stem, "pg_") { // the binder has named it
		stem = "subquery"
	}

	for i := 1; r.aliases[of] == ""; i++ {
		alias := fmt.Sprint(stem, "_", i)
		isWord := func(t syntax.Token) bool { return strings.EqualFold(t.Folded(), alias) }
		if !slices.ContainsFunc(r.tree.Tokens, isWord) && !slices.Contains(r.coming, alias) &&
			!slices.Contains(slices.Collect(maps.Values(r.aliases)), alias) {
			r.aliases[of] = alias
		}
	}
}

// nameOf returns the name of a relation in the resolved source.
func (r *resolver) nameOf(of *relation) string {
	return syntax.Identifier(cmp.Or(r.aliases[of], namespace.Bare(of.name)))
}

// namesakes returns the visible relations with a name, up to those of the scope last, or of all if that is nil.
func (b *binder) namesakes(name string, last *scope) (found []*relation) {
	for s := b.scope; s != nil; s = s.outer {
		b.spend(len(s.relations))
		for _, r := range s.relations[s.first:] {
			if namespace.Bare(r.name) == name {
				found = append(found, r)
			}
		}
		if s == last {
			break
		}
	}
	return found
}

// qualified returns a function that writes a column with its table, for the place that is being bound.
func (b *binder) qualified(m match) func() string {
	if join, isMerged := b.resolver.merged[m.column]; isMerged {
		return b.qualifiedMerged(join, m.scope)
	}

	r := b.resolver
	r.used[m.column] = true
	if len(b.namesakes(namespace.Bare(m.relation.name), m.scope)) > 1 || strings.HasPrefix(m.relation.name, "pg_set") {
		r.rename(m.relation)
	}
	return func() string { return r.nameOf(m.relation) + "." + syntax.Identifier(m.name) }
}

// resolveColumn gives a column its table, unless it is the only one in sight.
func (b *binder) resolveColumn(n *syntax.Name, m match) {
	r := b.resolver
	if r == nil {
		return
	}

	r.used[m.column] = true
	switch {
	case m.hidden && n.Qualifier == "": // the name of a function's rows
		b.resolveRow(n, m.relation)
	case b.tree.Tokens[n.From].Is("("), n.Qualifier == "" && b.needsTable(n):
		text := b.qualified(m)
		b.rewriteSource(n, ownText, func(string) string {
			if strings.HasPrefix(text(), coalesce) {
				r.unnamed = append(r.unnamed, n.From)
			}
			return text()
		})
	case n.Qualifier != "":
		b.rewriteSource(n, ownText, func(text string) string {
			if r.aliases[m.relation] == "" {
				return text
			}
			return r.nameOf(m.relation) + "." + syntax.Identifier(m.name)
		})
	}
}

// needsTable reports whether a new or renamed column could take over a name without a table.
func (b *binder) needsTable(n *syntax.Name) bool {
	visible := 0
	for s := b.scope; s != nil; s = s.outer {
		visible += len(s.relations[s.first:])
	}

	_, isContested := b.meanings(n)
	return visible > 1 || isContested || b.scope.sortKey == syntax.Node(n)
}

// resolveRow records a reference to the whole row of a relation. That gets another name if a column has its
// name, or is about to.
func (b *binder) resolveRow(n syntax.Node, of *relation) {
	r := b.resolver
	if r == nil {
		return
	}

	for i := range of.columns {
		r.used[&of.columns[i]] = true
	}

	suffix := ".*"
	if name, isName := n.(*syntax.Name); isName {
		suffix = ""
		if columns, _ := b.meanings(name); columns != nil || slices.Contains(r.coming, name.Name) {
			r.rename(of)
		}
	}

	b.rewriteSource(n, ownText, func(text string) string {
		if r.aliases[of] == "" {
			return text
		}
		r.unnamed = append(r.unnamed, n.Extent().From)
		return r.nameOf(of) + suffix
	})
}

// resolveFields lists the columns of table.* within ROW(…).
func (b *binder) resolveFields(n *syntax.Star, members []match) {
	if b.resolver == nil {
		return
	}

	var list []func() string
	for _, m := range members {
		m.scope = b.scope
		list = append(list, b.qualified(m))
	}
	b.rewriteSource(n, ownText, func(string) string { return joinTexts(list, ", ") })
}

func joinTexts(list []func() string, separator string) string {
	texts := make([]string, len(list))
	for i, text := range list {
		texts[i] = text()
	}
	return strings.Join(texts, separator)
}

// resolveItem keeps the name of a result column.
func (b *binder) resolveItem(item *syntax.Item, name string) {
	r := b.resolver
	if r == nil || item.Alias != nil || name == "" {
		return
	}

	b.rewriteSource(item, aliasAfter, func(text string) string {
		if !slices.ContainsFunc(r.unnamed, func(token int) bool { return within(token, item) }) {
			return text
		}
		return text + " AS " + syntax.Identifier(name)
	})
}

// resolveResult replaces the name of a result in GROUP BY by its position, since a column would hide it.
func (b *binder) resolveResult(key syntax.Node, result *column) {
	name, isName := unparenthesized(key).(*syntax.Name)
	if b.resolver == nil || !isName {
		return
	}

	for i := range b.scope.results {
		if &b.scope.results[i] == result {
			b.rewriteSource(name, ownText, func(string) string { return strconv.Itoa(i + 1) })
		}
	}
}

// resolveRepeated gives a key the edits of the result that is spelled like it.
func (b *binder) resolveRepeated(key, result syntax.Node) {
	if b.resolver == nil {
		return
	}

	b.spend(len(b.resolver.edits))
	for at, e := range maps.Clone(b.resolver.edits) {
		isLabel := at.layer == aliasAfter && at.Span == result.Extent()
		if span, isInside := moved(at.Span, result, key); isInside && !isLabel {
			b.resolver.edits[editKey{span, at.layer}] = e
		}
	}
}

// resolveTime writes a literal that depends on the time zone with its offset. value is its stored form.
func (b *binder) resolveTime(n syntax.Node, t types.Type, value string) {
	if literal, isLiteral := unparenthesized(n).(*syntax.Literal); b.resolver != nil && isLiteral {
		b.rewriteSource(literal, ownText, func(string) string { return syntax.QuoteText(t.Format(value)) })
	}
}

// resolveCall casts the arguments of a call that lack the types of their parameters, so that no later routine
// fits better. A result that is named after the routine keeps that name.
func (b *binder) resolveCall(c invocation, o *overload) {
	if b.resolver == nil {
		return
	}

	b.resolver.unnamed = append(b.resolver.unnamed, c.From)
	for i, p := range o.params {
		t, name := b.typeOf(p), namespace.Spell(routine.FullType(b.Schema, p.Type))
		switch {
		case o.args[i] == nil:
		case p.Mode == "VARIADIC":
			t.Type = t.Element()
			for _, v := range o.rest {
				b.resolveArgument(v, t, strings.TrimSuffix(name, "[]"))
			}
		default:
			b.resolveArgument(*o.args[i], t, name)
		}
	}
}

func (b *binder) resolveArgument(v value, to routine.Type, typeName string) {
	cost, _ := conversionCost(v, to)
	isBits := to.IsBits() || to.Element().IsBits() // a cast to bit keeps one
	if cost == 0 && !v.open || v.node == nil || to.IsRow() || to.IsReference() || isBits {
		return
	}

	if to.Is(types.Char) { // as does one to char
		typeName = "bpchar"
	} else if to.Element().Is(types.Char) {
		typeName = "bpchar[]"
	}
	b.rewriteSource(v.node, castAround, func(text string) string { return "CAST(" + text + " AS " + typeName + ")" })
}

// resolveDistinctOrder gives the sort key of an aggregate with DISTINCT the cast of its argument, since PostgreSQL
// requires them to be equal.
func (b *binder) resolveDistinctOrder(c invocation) {
	if b.resolver == nil || !c.Distinct {
		return
	}

	for _, key := range c.Order {
		if b.listedAt(key.X, []column{{value: value{node: c.Args[0]}}}) == 0 {
			b.resolveRepeated(key.X, c.Args[0])
		}
	}
}

// resolveBuiltIn names the schema of a built-in function if a user's function has its name, or is about to.
func (b *binder) resolveBuiltIn(c invocation) {
	if b.resolver == nil || c.Name.To-c.Name.From != 1 || b.tree.Tokens[c.Name.From].Folded() != c.name {
		return
	}

	if b.routines(c.Call) != nil || slices.Contains(b.resolver.coming, c.name+"()") {
		b.rewriteSource(c.Name, ownText, func(text string) string { return "pg_catalog." + text })
	}
}
