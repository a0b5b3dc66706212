package bind

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/pgrewrite"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// maxColumns is SQLite's limit on result columns.
const maxColumns = 2000

// destination describes where the rows of a query go. The zero value is an enclosing query.
type destination struct {
	client  bool
	source  bool          // the query is in FROM, where [binder.fenceSource] shields its volatile calls
	operand bool          // it is a term in parentheses
	sorted  bool          // its reader wants its sort keys; see [binder.exposeOrder]
	table   *schema.Table // of INSERT
	columns []*schema.Column
	leading bool // the rows may leave out the last of the columns
	cte     *cte // the CTE that the query defines, and may refer to

	compared bool // on the way, the query groups or sorts its results, or removes duplicates
}

// term is one bound operand of a compound query. Its expressions can still be rewritten.
type term struct {
	node      syntax.Node
	scope     *scope
	rows      [][]column     // one, except for VALUES; nil if the columns are unknown
	items     []column       // one for each item of the SELECT list
	expanded  map[int]string // see [binder.takeExpanded]
	postponed *postponement
	order     []string // the keys that it inherits for its ORDER BY
	hidden    []string // the items that expose its sort keys
}

// query binds a query and returns its columns, or nil if they are unknown.
func (b *binder) query(q *syntax.Query, to destination) []column {
	defer b.leave(b.enter())

	b.with(q.With)
	passLocks(q)
	b.findMasks(q)

	// A reader that sorted would lock the rows beyond its LIMIT.
	to.sorted = (to.sorted || to.source || to.cte != nil) && b.tracksOrder() && q.Locking == nil

	terms := make([]term, len(q.Terms))
	var rows [][]column
	for i, n := range q.Terms {
		terms[i] = b.term(n, to.sorted && len(terms) == 1 && q.Order == nil)
		rows = append(rows, terms[i].rows...)
		if i == 0 && to.cte != nil {
			to.cte.columns = widened(b.nameCTEColumns(to.cte, rows[0]))
			to.cte.stage = recursing
		}
	}

	to.compared = to.columns != nil && b.comparesResults(q)
	columns := b.results(rows, to)
	b.checkRecursion(to.cte, columns)
	noteTerms(q, terms, to.cte)
	declaring := b.scope
	if to.cte != nil {
		to.cte.isCorrelated = to.cte.isCorrelated || declaring.repeats
	}

	if len(terms) == 1 {
		b.scope = terms[0].scope
	}

	if b.effects.calls != nil {
		for i := range columns {
			columns[i].pushdown = b.pushdownOf(q, terms, i)
		}
	}

	b.order(q, columns, terms)
	offset := b.paging(q, to, !to.recurs() && slices.ContainsFunc(terms, b.listsEffects))
	b.materializeAll(declaring)
	columns = b.assemble(q, terms, columns, to, offset)

	b.checkCopies(q)
	b.noteShape(q)
	for i, c := range columns {
		columns[i].value = value{Type: c.Type, traits: c.traits, name: c.name, column: c.column, width: c.width,
			enum: c.enum, elementEnum: c.elementEnum, numericAffinity: c.numericAffinity, base: c.base}
	}
	return columns
}

// assemble rewrites the structure of a query whose clauses are bound. It returns the columns with the hidden
// sort keys.
func (b *binder) assemble(q *syntax.Query, terms []term, columns []column, to destination, offset string) []column {
	for i := range terms {
		b.liftFences(q, terms[i], to)
		b.inheritOrder(q, &terms[i])
	}

	isExposed := true
	if to.sorted && !to.recurs() && columns != nil {
		columns, isExposed = b.exposeOrder(q, terms, columns)
	}

	postponed := b.postpone(q, terms[0], columns)
	terms[0].postponed = postponed
	for _, t := range terms {
		b.finish(t, q)
		b.writeOrder(q, t, to)
	}

	columns = b.combine(q, columns, to.cte)
	b.lockRows(q, terms, postponed.withInputs(columns))
	b.computeLast(q, postponed, columns, offset)
	b.placeKeys(q, terms)

	if b.hasExactTypes() && !to.client && q.Paging.Empty() && (!isExposed || b.sortsByVolatile(q, columns)) {
		b.Wrap("", q, " "+pgrewrite.NoLimit) // merged with an enclosing query, it would compute its keys again
	}
	if !isExposed {
		columns = b.numberRows(q, columns)
	}

	b.fenceQuery(q, terms, to)
	return columns
}

// combine joins the finished terms of a query, and returns its columns. c is the CTE that it defines, or nil.
func (b *binder) combine(q *syntax.Query, columns []column, c *cte) []column {
	if step := b.recursiveStep(c); step != nil && step.Distinct && b.endsWithUnionAll(q) && columns != nil {
		return b.distinctByRound(c, step, columns)
	}

	if b.parsedAsPostgreSQL() && c != nil && c.Recursive {
		b.unenclose(q.Terms)
	}
	b.compound(q.Terms, columns)
	return columns
}

// recurs reports whether the query defines a CTE that refers to itself.
func (to destination) recurs() bool { return to.cte != nil && to.cte.recurs }

// noteTerms records how often and how far the terms of a query run. c is the CTE that it defines, or nil.
func noteTerms(q *syntax.Query, terms []term, c *cte) {
	for i, t := range terms {
		t.scope.repeats = t.scope.repeats || i > 0 && c != nil && c.recurs
		t.scope.stopsEarly = q.Limit != nil && q.Order == nil && !t.scope.hasAggregateOrWindow
	}
}

// noteShape records what an enclosing expression needs to know about a bound query.
func (b *binder) noteShape(q *syntax.Query) {
	if s, ok := q.Terms[0].(*syntax.Select); ok && len(q.Terms) == 1 && b.scope.set == "" &&
		(s.Sources == nil || b.scope.aggregated && !b.scope.hasKeys) {
		b.oneRow = q
	}
	if b.scope.hasAggregateOrWindow {
		b.lastAggregating = q
	}
}

// through returns the span from the first node to the last.
func through(first, last syntax.Node) syntax.Span {
	return syntax.Span{From: first.Extent().From, To: last.Extent().To}
}

// widened widens the lenient integer columns of a recursive CTE to int8, because their values may
// grow.
func widened(columns []column) []column {
	for i, c := range columns {
		columns[i].width = nil
		if c.IsInteger() && !c.isStrict() {
			columns[i].OID = types.Int8
		}
	}
	return columns
}

// term binds a SELECT, VALUES or a query in parentheses, in a scope of its own. [binder.finish] rewrites
// its structure later, when the types of all terms agree. sorted asks a query in parentheses for its sort keys.
func (b *binder) term(n syntax.Node, sorted bool) term {
	defer b.leave(b.enter())

	t := term{node: n, scope: b.scope}
	switch n := n.(type) {
	case *syntax.Subquery:
		t.rows = [][]column{b.operandOfUnion(n, sorted)}
	case *syntax.Values:
		b.scope.inSelectList = b.parsedAsPostgreSQL() && len(n.Rows) == 1
		b.scope.clause = "VALUES"
		for _, row := range n.Rows {
			columns := make([]column, len(row.Items))
			for i, item := range row.Items {
				columns[i].value = b.expr(item)
				if t.rows == nil {
					columns[i].name = fmt.Sprint("column", i+1)
				}
			}
			t.rows = append(t.rows, columns)
		}
	case *syntax.Select:
		if b.listsSets(n.Items) {
			b.sets++
			b.scope.listsSets = slices.ContainsFunc(n.Items, b.callsSet)
		}

		b.scope.qualifies = true
		b.sources(n.Sources)
		b.scope.selection = n
		b.noteInputOrder()
		b.scope.outputs = true
		b.scope.hasKeys = !n.Grouping.Empty()
		b.scope.results, t.items = b.items(n.Items)
		t.rows = [][]column{b.scope.results}
		b.conditions(n)

		if b.parsedAsPostgreSQL() {
			b.groupAndWindow(n)
			if n.Distinct {
				b.checkComparable(n, b.scope.results...)
			}
		} else {
			b.sqliteGroupAndWindow(n)
		}

		b.checkSets(n)
	}
	return t
}

// items binds the list of SELECT or RETURNING. It returns the columns, and one for each item.
func (b *binder) items(items []*syntax.Item) (columns, byItem []column) {
	b.scope.inSelectList = true
	defer func() { b.scope.inSelectList = false }()

	columns = slices.Grow(columns, len(items))
	byItem = slices.Grow(byItem, len(items))
	known := true
	sets := b.listsSets(items)
	for _, item := range items {
		if field := allFields(item.X); field != nil {
			columns = append(columns, b.listFields(field)...)
			byItem = append(byItem, column{})
			continue
		}

		c := column{value: b.expr(item.X)}
		if _, star := item.X.(*syntax.Star); !star {
			c.value = b.rules.packRow(c.value, types.Type{}, pgfunc.Implicit)
		}
		if b.parsedAsPostgreSQL() {
			c.origin = b.sql(c.value)
			c.hasAggregate = b.scope.hasAggregateIn(item)
			b.recordItem(item, c.name)
			b.resolveItem(item, c.name)
		}

		b.quoteReserved(item.Alias)
		if item.Alias != nil {
			c.name = item.Alias.Name
			if b.sessionIsPostgreSQL() && !item.Alias.Quoted {
				c.name = strings.ToLower(c.name)
			}
		} else if _, plain := item.X.(*syntax.Name); !plain || c.name == "" {
			c.source = b.tree.Text(item)
		}

		more := []column{c}
		if star, ok := item.X.(*syntax.Star); ok {
			more = b.star(star, sets || b.plan.System)
		}

		columns = append(columns, more...)
		byItem = append(byItem, c)
		known = known && more != nil

		if len(columns) > maxColumns {
			b.check(item, pgsql.Errorf("54011", "a result has at most %d columns", maxColumns))
		}
	}

	if !known {
		return nil, byItem
	}
	return columns, byItem
}

// star returns the columns of *, and expands it where SQLite would produce other columns.
func (b *binder) star(n *syntax.Star, expand bool) (columns []column) {
	if b.parsedAsPostgreSQL() {
		return b.postgreSQLStar(n)
	}

	owner := b.scopeOfTable(n.Table)
	b.correlate(owner)
	expand = expand || owner != b.scope

	var list []string
	for _, r := range owner.relations {
		if n.Table != "" && !strings.EqualFold(r.name, n.Table) {
			continue
		}
		if r.columns == nil {
			return nil
		}

		for _, c := range r.columns {
			b.spend(copyWork + len(r.name) + len(c.name))
			if !c.hidden && (!c.merged || n.Table != "") {
				list = append(list, r.reference(c)+" AS "+syntax.QuoteName(c.name))
				v := value{Type: c.Type, name: c.name, column: true, width: c.width, enum: c.enum,
					notNull: c.notNull && !r.optional, traits: c.traits}
				columns = append(columns, column{value: v, source: c.source})
				expand = expand || c.sql != ""
			}
		}
	}

	if expand {
		b.Replace(n, strings.Join(list, ", "))
	}
	return columns
}

// scopeOfTable returns the nearest scope that has a table of this name, or else the current one.
func (b *binder) scopeOfTable(name string) *scope {
	isNamed := func(r *relation) bool { return strings.EqualFold(r.name, name) }
	for s := b.scope; s != nil && name != ""; s = s.outer {
		b.spend(len(s.relations))
		if slices.ContainsFunc(s.relations, isNamed) {
			return s
		}
	}
	return b.scope
}

// results unifies the type of each column across all rows, or converts it to the destination's
// type.
func (b *binder) results(rows [][]column, to destination) []column {
	if slices.ContainsFunc(rows, func(row []column) bool { return len(row) != len(rows[0]) }) {
		if b.parsedAsPostgreSQL() && !slices.ContainsFunc(rows, func(row []column) bool { return row == nil }) {
			pgsql.Abort(pgsql.Errorf("42601", "the rows of a UNION or VALUES differ in their length"))
		}
		return nil
	}

	columns := slices.Clone(rows[0])
	values := make([]value, len(rows))
	for i := range columns {
		for j, row := range rows {
			values[j] = row[i].value
			columns[i].numericAffinity = columns[i].numericAffinity || values[j].numericAffinity
			if to.client && values[j].looseMember() {
				b.Replace(values[j].node, values[j].member.printed())
			}
		}

		columns[i].traits = traitsOf(values...)
		isStored := len(to.columns) == len(columns) || to.leading && len(to.columns) > len(columns)
		if isStored && to.compared && b.convertsLast(values, to.columns[i]) {
			columns[i].Type = b.unify(values)
			columns[i].unconverted = true
		} else if isStored {
			b.store(values, to.table, to.columns[i])
			columns[i].unconverted = slices.ContainsFunc(values, func(v value) bool {
				return v.node == nil
			})
		} else {
			columns[i].Type = values[0].Type
			if len(values) > 1 || values[0].open {
				if len(values) > 1 && b.hasExactTypes() {
					columns[i].enum = enumOf(values)
					columns[i].elementEnum = labelsOf(values)
					columns[i].base = baseColumn{}
				}
				columns[i].Type = b.unify(values)
				columns[i].width = nil
			}
		}

		if to.client && columns[i].IsReference() {
			for _, v := range values {
				if v.node != nil && v.IsReference() {
					columns[i].Type = b.referenceName(v).Type
				}
			}
		}
	}
	return columns
}

// result returns the result column that an ORDER BY key refers to by name or position, or nil.
func (b *binder) result(key syntax.Node, columns []column) *column {
	switch key := key.(type) {
	case *syntax.Name:
		if key.Qualifier == "" {
			return b.find(columns, key.Name)
		}
	case *syntax.Literal:
		if n := types.Int(key.Text); n >= 1 && n <= int64(len(columns)) {
			return &columns[n-1]
		}
	}
	return nil
}

// order binds the keys of ORDER BY and DISTINCT ON. columns are the query's results, which a key may name
// or number.
func (b *binder) order(q *syntax.Query, columns []column, terms []term) {
	s, _ := q.Terms[0].(*syntax.Select)
	single := len(terms) == 1 && s != nil
	if single && b.parsedAsPostgreSQL() {
		b.postgreSQLOrder(q, s, columns)
		return
	}

	if b.parsedAsPostgreSQL() {
		b.distinctTerms(terms)
	}

	for _, key := range q.Order {
		c := b.result(key.X, columns)
		if b.parsedAsPostgreSQL() {
			c = b.compoundKey(key.X, columns)
		}

		if single {
			b.ordering(key, b.sortValue(key.X, c, s.DistinctOn != nil))
		} else if c != nil && c.ranked() && (c.elementEnum == "" || b.isNew()) {
			b.check(key, pgsql.Unsupported("sorting a UNION by a column of this type",
				"move the UNION into a subquery in FROM"))
		} else if c != nil {
			b.ordering(key, value{Type: c.Type})
		} else if len(terms) == 1 {
			b.keyExpression(key.X)
		} else {
			b.expr(key.X)
		}
	}

	if single {
		for _, key := range s.DistinctOn {
			b.sortValue(key, b.result(key, columns), true)
		}
	}
}

// sortValue binds a sort key, which may refer to the result column c. If expand is set, the key is
// replaced by the column's expression, because it is moved to where SQLite does not know result
// names.
func (b *binder) sortValue(key syntax.Node, c *column, expand bool) value {
	name, named := key.(*syntax.Name)
	switch {
	case c == nil, c.node == nil && named:
		v, _ := b.keyExpression(key)
		return v
	case c.node == nil && (expand || c.ranked()):
		b.check(key, pgsql.Unsupported("the position of this column of *", "write its name"))
	}

	if named {
		if _, source, _ := b.resolve(name); c.source != "" && !b.sessionIsPostgreSQL() && source != nil &&
			source.node == nil && !b.Changed(c.node) {
			return b.expr(key) // SQLite does not name count(*) "count"
		}
		b.quoteReserved(name)
	}

	// In SQLite, only an explicit alias hides a table's column.
	if expand || c.ranked() || named && c.constant == nil &&
		(c.source != "" || c.column && (b.sessionIsPostgreSQL() || b.isUniqueOnlyInResults(name.Name))) {
		b.Replace(key, b.sql(c.value))
		b.avoidPosition(key, c.value)
	}

	v := c.value
	v.node = key
	return v
}

// isUniqueOnlyInResults reports whether a name belongs to several tables, but to one result column.
func (b *binder) isUniqueOnlyInResults(name string) bool {
	count := func(columns []column) (n int) {
		b.spend(len(columns))
		for _, c := range columns {
			if !c.merged && strings.EqualFold(c.name, name) {
				n++
			}
		}
		return n
	}

	inTables := 0
	for _, r := range b.scope.relations {
		inTables += count(r.columns)
	}
	return inTables > 1 && count(b.scope.results) == 1
}

// ordering makes a key sort as its type does in PostgreSQL.
func (b *binder) ordering(key *syntax.Ordering, v value) {
	b.checkComparable(key, column{value: v})
	checkSortable(v.Type)

	_, isRow := v.node.(*syntax.Row)
	listsFields := isRow && len(v.fields) > 1 && v.fields[0].node != nil // those of a subquery have no node
	if listsFields && b.parsedAsPostgreSQL() {
		b.Replace(key, b.sortedFields(v, key.Desc))
		return
	}

	direction := "ASC"
	if key.Desc {
		direction = "DESC"
	}
	b.Replace(key.Using, direction)
	if v.ranked() {
		b.Replace(key.X, b.rank(v)(b.sql(v)))
	}

	switch {
	case key.Nulls || v.notNull || !b.sessionIsPostgreSQL() && !v.isStrict():
	case key.Desc:
		b.Wrap("", key, " NULLS FIRST")
	default:
		b.Wrap("", key, " NULLS LAST")
	}
}

// paging binds LIMIT and OFFSET. If the rows that OFFSET skips must be computed, it makes the query
// return them too, and returns the SQL of their number.
func (b *binder) paging(q *syntax.Query, to destination, computesSkipped bool) (skipped string) {
	count := func(n syntax.Node, clause, otherwise string) string {
		if n == nil {
			return otherwise
		}

		v := b.coerce(b.expr(n), b.sharedType(types.Int8))
		literal, _ := n.(*syntax.Literal)
		isNumber := literal != nil && literal.Kind == syntax.Number
		if b.parsedAsPostgreSQL() {
			b.rowCount(v, clause)
		} else if v.isParam() || !isNumber && b.untypedIsPostgreSQL() && !b.databaseIsPostgreSQL() {
			b.Wrap("coalesce(", n, ", "+otherwise+")")
		}
		return b.Text(n)
	}

	limit := count(q.Limit, "LIMIT", "-1")
	offset := count(q.Offset, "OFFSET", "0")
	if computesSkipped && q.Offset != nil {
		b.Replace(q.Paging, fmt.Sprintf("LIMIT iif((%s) > 0, min((%[1]s) + (%s), %d), %[1]s)", limit, offset, int64(math.MaxInt64)))
		return offset
	}

	// Without an OFFSET, SQLite may apply the LIMIT after the ORDER BY of an enclosing query.
	isRelation := to.source || to.operand || to.cte != nil
	if !q.PlainPaging || b.hasExactTypes() && (isRelation && q.Order == nil || b.isVolatile(q)) {
		b.Replace(q.Paging, "LIMIT "+limit+" OFFSET "+offset)
	}
	return ""
}

// finish rewrites the structure of a term, after its expressions are bound.
func (b *binder) finish(t term, q *syntax.Query) {
	switch n := t.node.(type) {
	case *syntax.Subquery:
		b.Wrap("SELECT * FROM ", n, "")
	case *syntax.Values:
		row := n.Rows[0]
		if t.scope.set != "" {
			b.Replace(n, "SELECT "+b.Text(syntax.Span{From: row.From + 1, To: row.To - 1})+" FROM "+
				t.scope.expansion()+" WHERE true")
		} else if len(q.Order) > 0 || !q.Paging.Empty() {
			b.Wrap("SELECT * FROM (", n, ")")
		}
	case *syntax.Select:
		b.checkKeys(n, q.Order, t.scope.results)
		b.checkRandomKeys(n, t.scope.results)
		b.checkBorrowedKeys(n, t.scope)
		b.checkGroups(n, t.scope)
		if b.hasExactTypes() {
			b.aggregateAll(n, t)
		}

		t.expanded = b.takeExpanded(n, t)
		b.label(n.Items, t.items)
		if t.hidden != nil {
			b.Wrap("", n.Items[len(n.Items)-1], ", "+strings.Join(t.hidden, ", "))
		}
		if p := t.postponed; p != nil && p.inputs != nil {
			b.Wrap("", n.Items[len(n.Items)-1], ", "+strings.Join(p.inputs, ", "))
		}

		switch {
		case b.tree.Tokens[n.From].Is("TABLE"):
			b.Wrap("SELECT ", n.Items[0], " FROM ")
		case n.Sets != nil:
			b.groupingSets(n, q, t)
		case n.DistinctOn != nil:
			b.distinctOn(n, q, t)
		case t.scope.expandsLast:
			b.expandLast(n, q, t)
		case n.Items == nil:
			b.Replace(syntax.Span{From: n.From, To: n.From + 1}, "SELECT 1")
		case t.scope.set != "" && n.Sources == nil:
			b.Wrap("", syntax.Span{From: n.From, To: n.SourcesEnd}, " FROM "+t.scope.expansion())
		case t.scope.set != "": // the list stays open for [binder.distinctByRound]
			b.Wrap("", syntax.Span{From: n.Items[len(n.Items)-1].To, To: n.SourcesEnd}, " CROSS JOIN "+t.scope.expansion())
		}
	}
}

// label adds aliases to items that SQLite would otherwise name after rewritten SQL.
func (b *binder) label(items []*syntax.Item, columns []column) {
	for i, item := range items {
		_, star := item.X.(*syntax.Star)
		star = star || allFields(item.X) != nil
		c := columns[i]
		if !star && item.Alias == nil && (b.Changed(item) || b.sessionIsPostgreSQL() || b.usesImplicitName(c)) {
			b.Wrap("", item, " AS "+syntax.QuoteName(cmp.Or(c.name, c.source)))
		}
	}
}

// usesImplicitName reports whether the statement refers to an expression by PostgreSQL's implicit name, as in
// q.count.
func (b *binder) usesImplicitName(c column) bool {
	return c.source != "" && !b.stored && b.fields[c.name]
}
