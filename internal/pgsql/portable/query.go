package portable

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// scope holds the names that one SELECT or WITH introduces.
type scope struct {
	outer     *scope
	common    []*relation // of WITH
	relations []*relation
	results   []*column // SQLite accepts their names in all clauses
	bare      []*column // the columns named so far outside of aggregates
	folds     bool      // it has an aggregate
}

// relation is a table, view or subquery in scope.
type relation struct {
	name    string
	columns []*column
	key     []*column // the primary key
	rowid   *column
}

// column is a column of a relation or of a result.
type column struct {
	value
	name   string
	of     *relation
	merged bool // joined by USING, so omitted from *
}

func find(columns []*column, name string) *column {
	for _, c := range columns {
		if strings.EqualFold(c.name, name) {
			return c
		}
	}
	return nil
}

// view is the result of translating a view.
type view struct {
	sql     string
	columns []*column
	err     error
}

// maxDepth limits how deeply views may be nested.
const maxDepth = 64

// View returns the query of a view.
func (d *Database) View(t *schema.Table) (string, error) {
	v := d.view(t)
	if _, ours := v.err.(unportable); ours {
		return "", &pgsql.Error{State: "0A000",
			Message: fmt.Sprintf("PostgreSQL cannot hold view %q: it has %v", t.Name, v.err),
			Hint:    "change or drop the view, or leave it out with pg_dump --exclude-table"}
	}
	return slip.RepairedSource(v.sql), v.err // SQLite takes a join without a condition
}

func (d *Database) view(t *schema.Table) *view {
	if v := d.views[t.Name]; v != nil {
		return v
	}
	v := &view{err: unportable{fmt.Errorf("views that are circular or nested too deeply")}}
	d.views[t.Name] = v
	if d.depth == maxDepth {
		return v
	}
	d.depth++
	v.err = recovered(func() { v.sql, v.columns = d.translateView(t) })
	d.depth--
	return v
}

func (d *Database) translateView(t *schema.Table) (string, []*column) {
	tree, definition := t.Definition()
	if definition == nil || slices.ContainsFunc(t.Dependents, isTrigger) {
		refuse("a trigger, or syntax that only SQLite has")
		return "", nil
	}
	x, q := d.parse(tree.Text(definition.Query))
	columns := x.query(q)
	if len(columns) != len(t.Columns) {
		refuse("columns that cannot be determined")
	}
	names, same := make([]string, len(columns)), true
	for i, c := range t.Columns {
		names[i], same = syntax.Identifier(c.Name), same && c.Name == columns[i].name
		columns[i].name = c.Name
	}
	if same {
		return x.String(), columns
	}
	return "SELECT * FROM (" + x.String() + ") q(" + strings.Join(names, ", ") + ")", columns
}

func isTrigger(o schema.Object) bool { return o.Kind == "trigger" }

// relationOf returns a table or a view as a relation.
func (d *Database) relationOf(t *schema.Table) *relation {
	r := &relation{name: t.Name}
	if t.Kind == "view" {
		v := d.view(t)
		if _, ours := v.err.(unportable); ours {
			refuse("a reference to view %q, which cannot be dumped", t.Name)
		}
		pgsql.Abort(v.err)
		return r.with(v.columns)
	}
	for _, c := range t.Columns {
		added := &column{name: c.Name, of: r, value: value{Type: d.typeOf(t, c),
			sql: syntax.Identifier(c.Name), enum: t.Marked(c, schema.EnumMark) != nil}}
		r.columns = append(r.columns, added)
		if t.PrimaryKey().Covers(c.Name) {
			r.key = append(r.key, added)
		}
		if c == rowid(t) {
			r.rowid = added
		}
	}
	return r
}

// with gives a relation copies of the columns of a query.
func (r *relation) with(columns []*column) *relation {
	r.columns = nil
	for _, c := range columns {
		r.columns = append(r.columns, &column{name: c.name, of: r,
			value: value{Type: c.Type, enum: c.enum, sql: syntax.Identifier(c.name)}})
	}
	return r
}

// resolve returns the column that a name refers to, with its scope, or nil.
func (x *translator) resolve(n *syntax.Name) (*column, *scope) {
	for s := x.scope; s != nil; s = s.outer {
		for _, r := range s.relations {
			if n.Qualifier != "" && !strings.EqualFold(n.Qualifier, r.name) {
				continue
			} else if c := find(r.columns, n.Name); c != nil {
				return c, s
			} else if r.rowid != nil && strings.EqualFold(n.Name, "rowid") {
				return r.rowid, s
			}
		}
		if c := find(s.results, n.Name); c != nil && n.Qualifier == "" {
			return c, nil
		}
	}
	return nil, nil
}

var keywordTypes = map[string]types.OID{"true": types.Bool, "false": types.Bool,
	"CURRENT_DATE": types.Date, "CURRENT_TIMESTAMP": types.Timestamptz}

func (x *translator) column(n *syntax.Name) value {
	if c, s := x.resolve(n); c != nil {
		if s != nil {
			s.bare = append(s.bare, c)
		}
		return c.value
	}
	for word, oid := range keywordTypes {
		if strings.EqualFold(n.Name, word) && !n.Quoted {
			return value{Type: types.Of(oid), sql: word}
		}
	}
	refuse("the name %s, which is not a column in PostgreSQL", x.tree.Text(n))
	return value{}
}

func (x *translator) enter() (leave func()) {
	outer := x.scope
	x.scope = &scope{outer: outer}
	return func() { x.scope = outer }
}

// query translates a query in place, and returns its columns.
func (x *translator) query(q *syntax.Query) []*column { return x.define(q, nil, nil) }

// define is like query for the query of a common table, which may refer to itself.
func (x *translator) define(q *syntax.Query, self *relation, names []string) (columns []*column) {
	defer x.enter()()
	x.with(q)
	for i, n := range q.Terms {
		s, ok := n.(*syntax.Select)
		if !ok {
			refuse("VALUES")
		}
		var order []*syntax.Ordering
		if len(q.Terms) == 1 {
			order = q.Order
		}
		if i == 0 {
			columns = x.selection(s, nil, order)
		} else {
			x.selection(s, columns, nil)
			if i > 1 && x.tree.Tokens[s.From-1].Is("INTERSECT") {
				refuse("INTERSECT after another set operation")
			}
		}
		if i == 0 && self != nil {
			self.with(renamed(columns, names))
		}
	}
	for _, key := range q.Order {
		if len(q.Terms) > 1 {
			x.ordering(key, cmp.Or(x.position(key.X, columns), x.tree.Text(key.X)))
		}
	}
	x.paging(q)
	return columns
}

func renamed(columns []*column, names []string) (copies []*column) {
	for i, c := range columns {
		copies = append(copies, &column{value: c.value, name: c.name})
		if i < len(names) {
			copies[i].name = names[i]
		}
	}
	return copies
}

// with translates the common tables of a query. SQLite needs no RECURSIVE.
func (x *translator) with(q *syntax.Query) {
	from := q.From
	for i, t := range q.With {
		r := &relation{name: t.Name}
		x.scope.common = append(x.scope.common, r)
		x.define(t.Query, r, t.Columns)
		names, lead := make([]string, len(r.columns)), ", "
		for i, c := range r.columns {
			names[i] = c.sql
		}
		if i == 0 {
			lead = "WITH RECURSIVE "
		}
		x.Replace(syntax.Span{From: from, To: t.Query.From},
			lead+syntax.Identifier(r.name)+"("+strings.Join(names, ", ")+") AS (")
		from = t.Query.To + 1
	}
}

func (x *translator) paging(q *syntax.Query) {
	var words []string
	if q.Limit != nil {
		if limit := x.convert(x.expr(q.Limit), bigint); types.Int(limit.constant) >= 0 {
			words = append(words, "LIMIT", limit.sql)
		}
	}
	if q.Offset != nil {
		words = append(words, "OFFSET", x.convert(x.expr(q.Offset), bigint).sql)
	}
	x.Replace(q.Paging, strings.Join(words, " "))
}

// position returns the number of the result column that a key names, or "".
func (x *translator) position(key syntax.Node, columns []*column) string {
	if name, ok := key.(*syntax.Name); ok && name.Qualifier == "" && find(columns, name.Name) != nil {
		return fmt.Sprint(slices.Index(columns, find(columns, name.Name)) + 1)
	}
	return ""
}

// ordering writes a sort key, for which SQLite's NULL is the lowest value.
func (x *translator) ordering(key *syntax.Ordering, sql string) {
	x.Replace(key.X, sql)
	switch {
	case key.Nulls:
	case key.Desc:
		x.Wrap("", key, " NULLS LAST")
	default:
		x.Wrap("", key, " NULLS FIRST")
	}
}

// selection translates a SELECT. first has the columns of the compound query's first term, if this
// is a later one.
func (x *translator) selection(s *syntax.Select, first []*column, order []*syntax.Ordering) []*column {
	defer x.enter()()
	x.sources(s.Sources)
	x.scope.bare = nil
	columns, bare := x.items(s.Items, first)
	x.scope.results = columns
	var groups []string
	for _, key := range s.Groups {
		v := x.expr(key)
		if at := types.Int(v.constant); at > 0 && int(at) <= len(columns) {
			v = columns[at-1].value
		}
		groups = append(groups, v.sql)
	}
	var loose []*column // the columns that PostgreSQL wants to be grouped
	for i, c := range columns {
		if !slices.Contains(groups, c.sql) {
			loose = append(loose, bare[i]...)
		}
	}
	for _, condition := range s.Conditions {
		x.scope.bare = nil
		x.Replace(condition, x.condition(condition))
		if x.tree.Tokens[condition.Extent().From-1].Is("HAVING") {
			loose = append(loose, x.scope.bare...)
		}
	}
	for _, key := range order {
		x.scope.bare = nil
		sql := x.position(key.X, columns)
		if sql == "" {
			sql = x.expr(key.X).sql
		}
		x.ordering(key, sql)
		if !slices.Contains(groups, sql) {
			loose = append(loose, x.scope.bare...)
		}
	}
	x.group(s, groups, loose)
	return columns
}

// group writes GROUP BY. It adds the columns that a grouped primary key determines, and refuses
// other ungrouped ones.
func (x *translator) group(s *syntax.Select, groups []string, loose []*column) {
	if groups == nil && !x.scope.folds {
		return
	}
	ungrouped := func(c *column) bool { return !slices.Contains(groups, c.sql) }
	for _, c := range loose {
		if !ungrouped(c) {
			continue
		} else if c.of.key == nil || slices.ContainsFunc(c.of.key, ungrouped) {
			refuse("the column %s, which is neither grouped nor aggregated", c.sql)
		}
		groups = append(groups, c.sql)
	}
	if s.Groups != nil {
		all := syntax.Span{From: s.Groups[0].Extent().From, To: s.Groups[len(s.Groups)-1].Extent().To}
		if !x.tree.Tokens[all.From-2].Is("GROUP") || strings.Contains(strings.ToUpper(x.tree.Text(all)), " WINDOW ") {
			refuse("a WINDOW clause")
		}
		x.Replace(all, strings.Join(groups, ", "))
	}
}

// items translates the list of a SELECT. It returns the columns, and what each names outside of
// aggregates.
func (x *translator) items(items []*syntax.Item, first []*column) (columns []*column, bare [][]*column) {
	for _, item := range items {
		var written []string
		add := func(name string, v value, named []*column) {
			if at := len(columns); at < len(first) && !(v.enum && first[at].enum) {
				v = x.convert(v, first[at].Type)
			} else if !v.Known() {
				v = x.convert(v, text)
			}
			v.constant = nil
			columns, bare = append(columns, &column{value: v, name: name}), append(bare, named)
			written = append(written, v.sql+" AS "+syntax.Identifier(name))
		}
		if star, ok := item.X.(*syntax.Star); ok {
			for _, c := range x.star(star) {
				add(c.name, c.value, []*column{c})
			}
		} else {
			x.scope.bare = nil
			v := x.expr(item.X)
			add(x.nameOf(item), v, x.scope.bare)
		}
		x.Replace(item, strings.Join(written, ", "))
	}
	return columns, bare
}

func (x *translator) star(n *syntax.Star) (columns []*column) {
	for _, r := range x.scope.relations {
		for _, c := range r.columns {
			if n.Table == "" && !c.merged || strings.EqualFold(n.Table, r.name) {
				columns = append(columns, c)
			}
		}
	}
	return columns
}

// nameOf returns the name that SQLite gives a result column.
func (x *translator) nameOf(item *syntax.Item) string {
	if item.Alias != nil {
		return item.Alias.Name
	} else if name, ok := item.X.(*syntax.Name); ok {
		if c, _ := x.resolve(name); c != nil {
			return c.name
		}
	}
	return x.tree.Text(item)
}

// sources translates FROM. PostgreSQL wants a name for each subquery and a condition for each join.
func (x *translator) sources(sources []*syntax.Source) {
	for i, s := range sources {
		before := x.scope.relations
		r, sql := x.source(s)
		x.scope.relations = append(x.scope.relations, r)
		joiner, to := x.tree.Tokens[s.From-1], s.To
		switch {
		case s.Natural, s.Using != nil && s.Right:
			refuse("a NATURAL join, or a RIGHT JOIN with USING")
		case s.Using != nil:
			sql, to = sql+" ON "+x.using(before, r, s.Using), s.To+2+2*len(s.Using)
		case s.On != nil && (joiner.Is(",") || x.tree.Tokens[s.From-2].Is("CROSS")):
			refuse("ON after a comma or CROSS JOIN")
		case s.On != nil:
			x.Replace(s.On, x.condition(s.On))
		case i > 0 && joiner.Is(","): // it binds as tightly as JOIN in SQLite
			x.Replace(syntax.Span{From: s.From - 1, To: s.From}, " CROSS JOIN")
		case i > 0 && !x.tree.Tokens[s.From-2].Is("CROSS"):
			sql += " ON true"
		}
		if to < len(x.tree.Tokens) && (x.tree.Tokens[to].Is("INDEXED") || x.tree.Tokens[to].Is("NOT")) {
			refuse("INDEXED BY")
		}
		x.Replace(syntax.Span{From: s.From, To: to}, sql)
	}
}

func (x *translator) using(before []*relation, r *relation, names []string) string {
	var tests []string
	for _, name := range names {
		right := find(r.columns, name)
		at := slices.IndexFunc(before, func(r *relation) bool { return find(r.columns, name) != nil })
		if right == nil || at < 0 {
			refuse("the missing column %q", name)
			return ""
		}
		both := []value{find(before[at].columns, name).value, right.value}
		x.compare(both)
		tests, right.merged = append(tests, both[0].sql+" = "+both[1].sql), true
	}
	return strings.Join(tests, " AND ")
}

// source returns a table of FROM, whose columns' SQL is qualified, and its own SQL.
func (x *translator) source(s *syntax.Source) (r *relation, sql string) {
	switch n := s.Table.(type) {
	case *syntax.Name:
		r = x.table(n.Name)
		sql = syntax.Identifier(r.name)
	case *syntax.Subquery:
		r = (&relation{name: fmt.Sprint("q", s.From)}).with(x.query(n.Query))
		sql = x.Text(n)
	default:
		refuse("%.80q in FROM", x.tree.Text(s))
		return nil, ""
	}
	if s.Alias != nil {
		r.name = s.Alias.Name
	}
	for _, c := range r.columns {
		c.sql = syntax.Identifier(r.name) + "." + c.sql
	}
	if sql != syntax.Identifier(r.name) {
		sql += " " + syntax.Identifier(r.name)
	}
	return r, sql
}

func (x *translator) table(name string) *relation {
	for s := x.scope; s != nil; s = s.outer {
		for _, r := range s.common {
			if strings.EqualFold(r.name, name) {
				return (&relation{name: r.name}).with(r.columns)
			}
		}
	}
	t := pgsql.Must(x.schema.Table(name))
	if t == nil {
		refuse("a reference to the missing table %q", name)
	}
	return x.relationOf(t)
}
