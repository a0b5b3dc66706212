package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// A set-returning function is emulated by one array for each of its columns, which json_each
// expands.

var setFunctions = syntax.NewKeywords(`unnest generate_series generate_subscripts _pg_expandarray
	json_array_elements jsonb_array_elements json_array_elements_text jsonb_array_elements_text
	jsonb_object_keys jsonb_each jsonb_each_text pg_partition_ancestors`)

// arrays returns the columns of a set-returning function, each with the SQL of its array.
func (b *binder) arrays(c invocation) (columns []column) {
	if columns = b.pgfuncArrays(c); columns != nil {
		return columns
	}

	add := func(sql string, t types.Type, name string) {
		columns = append(columns, column{value: value{Type: t, name: name}, sql: sql})
	}

	x := c.arg(0)
	switch c.name {
	case "unnest":
		for _, arg := range c.args {
			arg = b.coerce(arg, text.Array())
			add(b.elements(arg), arg.Element(), "")
		}
	case "generate_series":
		t := b.series(c)
		add(b.Text(c), t, "")
	case "generate_subscripts":
		count := call("cardinality", b.sql(x))
		if x.IsVector() {
			add(call("series", "0", count+" - 1"), integer, "")
		} else {
			add(call("series", "1", count), integer, "")
		}
	case "_pg_expandarray":
		add(b.elements(x), x.Element(), "x")
		add(call("series", "1", call("cardinality", b.sql(x))), integer, "n")
	case "jsonb_object_keys":
		add(call("jsonb_keys", b.sql(x)), text, "")
	case "jsonb_each", "jsonb_each_text":
		document := b.sql(b.coerce(x, jsonb))
		add(call("jsonb_keys", document), text, "key")
		values := call("jsonb_values", document)
		if c.name == "jsonb_each" {
			add(call("jsonb_elements", values, "0"), jsonb, "value")
		} else {
			add(call("jsonb_elements", values, "1"), text, "value")
		}
	case "pg_partition_ancestors":
		add(b.partitionAncestors(c), types.Of(types.RegClass), "relid")
	case "json_array_elements_text", "jsonb_array_elements_text":
		add(call("jsonb_elements", b.sql(b.coerce(x, jsonb)), "1"), text, "value")
	default:
		x = b.coerce(x, jsonb)
		add(call("jsonb_elements", b.sql(x), "0"), x.Type, "value")
	}

	if len(c.args) == 0 {
		b.check(c, pgsql.Errorf("42883", "function %s() needs an argument", c.name))
	}
	return columns
}

// series rewrites generate_series to an array, and returns the element type.
func (b *binder) series(c invocation) types.Type {
	if c.arg(0).IsMoment() || c.arg(1).IsMoment() || c.arg(2).Is(types.Interval) {
		if b.commonType(c.arg(0), c.arg(1)).Is(types.Timestamp) {
			b.builtin(c, "time_series")
			return timestamp
		}

		for i, arg := range c.args[:min(2, len(c.args))] {
			c.args[i] = b.toTimestamptz(b.coerce(arg, timestamptz))
		}

		b.inZone(c, "time_series", c.args[0].IsZoned())
		return timestamptz
	}

	for i, arg := range c.args {
		c.args[i] = b.coerce(arg, integer)
	}
	return b.builtin(c, "series").Element()
}

// newSet returns a new name for a table that the translation adds.
func (b *binder) newSet() string {
	b.sets++
	return fmt.Sprint("pg_set", b.sets)
}

// zipTable returns the SQL of a table whose rows zip the given arrays.
func zipTable(arrays []string, name string) string {
	return "json_each(" + call("zip", arrays...) + ") AS " + name
}

// field returns the SQL for column i of a [zipTable].
func field(table string, i int) string { return fmt.Sprintf("(%s.value ->> %d)", table, i) }

// level returns the name of the table that expands the functions with so many others nested in them.
func (s *scope) level(depth int) string { return s.set + strings.Repeat("_", depth) }

// expand adds an array to those that the SELECT list expands, and returns the SQL of its element.
// An array that uses the element of another is expanded one level after that.
func (b *binder) expand(array string) string {
	s := b.scope
	s.set = cmp.Or(s.set, b.newSet())

	depth := len(s.arrays)
	for depth > 0 && !strings.Contains(array, s.level(depth-1)+".") {
		b.spend(len(array))
		depth--
	}

	if depth == len(s.arrays) {
		s.arrays = append(s.arrays, nil)
	}

	s.arrays[depth] = append(s.arrays[depth], array)
	return field(s.level(depth), len(s.arrays[depth])-1)
}

// expansion returns the SQL of the tables that expand the arrays of the SELECT list.
func (s *scope) expansion() string {
	tables := make([]string, len(s.arrays))
	for depth, arrays := range s.arrays {
		tables[depth] = zipTable(arrays, s.level(depth))
	}
	return strings.Join(tables, " CROSS JOIN ")
}

// setInList binds a set-returning function in a SELECT list.
func (b *binder) setInList(c invocation) (value, bool) {
	if !b.returnsRows(c.name) {
		return value{}, false
	}

	s := b.scope
	s.lastSet = c.From
	columns := b.arrays(c)
	if c.field != "" {
		columns = slices.DeleteFunc(columns, func(k column) bool { return k.name != c.field })
	}
	if len(columns) != 1 || c.Over {
		b.rules.reject(c, pgsql.Unsupported("this use of "+c.name+"()", "move it into FROM"))
	}
	if !s.inSelectList {
		b.check(c, pgsql.Unsupported(c.name+"() in this place", "move it into FROM"))
	}

	var pairs []string
	for _, column := range columns {
		pairs = append(pairs, literal(column.name), b.rules.element(b.expand(column.sql), column.Type))
	}

	if len(columns) > 1 {
		return b.replaceTyped(c, "json_object("+strings.Join(pairs, ", ")+")", text), true
	}

	b.Replace(c, pairs[1])
	return columns[0].value, true
}

var aggregates = syntax.NewKeywords(`count sum avg min max total group_concat string_agg array_agg
	json_agg jsonb_agg bool_and bool_or every row_number`)

var errSetAndAggregate = pgsql.Unsupported("a function that returns rows beside an aggregate", "move it into FROM")

// checkSets looks for a set-returning function beside an aggregate. PostgreSQL expands it after
// grouping, but the emulating join would do so before.
// It sets scope.expandsLast for such a query, or refuses it where that rewriting does not apply.
func (b *binder) checkSets(n *syntax.Select) {
	s := b.scope
	if s.set == "" {
		return
	}

	var grouped []string
	for _, key := range n.Groups {
		if c := b.groupedResult(key); c != nil {
			grouped = append(grouped, b.arraysIn(*c)...)
		}
	}

	s.expandsLast = (s.hasAggregateOrWindow || n.Groups != nil) && grouped == nil
	if s.expandsLast && (!b.hasExactTypes() || len(s.arrays) > 1) {
		b.check(n, errSetAndAggregate)
	}
	if grouped != nil && (b.isNew() || !b.hasExactTypes()) {
		b.refuseUngroupedSets(n, grouped)
	}
}

// groupedResult returns the result column that a key of GROUP BY means, or nil. A name is first that of a
// table's column.
func (b *binder) groupedResult(key syntax.Node) *column {
	s := b.scope
	key = unparenthesized(key)
	if name, ok := key.(*syntax.Name); ok && b.isInput(name.Name) && b.newerColumns(name) == nil {
		return nil
	}

	if i := b.listedAt(key, s.results); b.parsedAsPostgreSQL() && i >= 0 {
		return &s.results[i]
	}
	return b.result(key, s.results)
}

// isInput reports whether a table of the query has a column of this name.
func (b *binder) isInput(name string) bool {
	return slices.ContainsFunc(b.scope.relations, func(r *relation) bool { return b.find(r.columns, name) != nil })
}

// arraysIn returns the arrays of the SELECT list whose elements a result column uses.
func (b *binder) arraysIn(c column) (used []string) {
	if c.node == nil {
		return nil
	}

	sql := b.sql(c.value)
	for depth, arrays := range b.scope.arrays {
		for i, array := range arrays {
			b.spend(len(sql))
			if strings.Contains(sql, field(b.scope.level(depth), i)) {
				used = append(used, array)
			}
		}
	}
	return used
}

// refuseUngroupedSets refuses a query that groups by the elements of some arrays, and lists those of another.
func (b *binder) refuseUngroupedSets(n *syntax.Select, grouped []string) {
	isOther := func(array string) bool { return !slices.Contains(grouped, array) }
	for i := range b.scope.results {
		c := &b.scope.results[i]
		if slices.ContainsFunc(b.arraysIn(*c), isOther) && (b.parsedAsPostgreSQL() || !b.isGroupedInSQLite(n, c)) {
			b.check(c.node, errSetAndAggregate)
		}
	}
}

// noteAggregatedSet records a call, whose arguments have just been bound, if SQLite aggregates a set in it.
func (s *scope) noteAggregatedSet(c invocation) {
	if s.set == "" || !within(s.lastSet, c) {
		return
	}

	isScalar := (c.name == "min" || c.name == "max") && len(c.args) > 1
	if aggregates.Has(c.name) && !isScalar || strings.Contains(c.name, "_group_") { // json_group_array
		s.aggregatedSets = append(s.aggregatedSets, s.lastSet)
	}
}

// isGroupedInSQLite reports whether a result aggregates a set, or is named within a key. PostgreSQL allows
// neither.
func (b *binder) isGroupedInSQLite(n *syntax.Select, c *column) bool {
	b.spend(len(b.scope.aggregatedSets) + n.Grouping.To - n.Grouping.From)
	isWithin := func(token int) bool { return within(token, c.node) }
	isCollated := func(key syntax.Node) bool {
		outer, ok := unparenthesized(key).(*syntax.Unary)
		return ok && outer.Op == "COLLATE" && b.groupedResult(outer.X) == c
	}
	return slices.ContainsFunc(b.scope.aggregatedSets, isWithin) || slices.ContainsFunc(n.Groups, isCollated) ||
		!b.isInput(c.name) && b.namesColumn(n.Grouping, c.name)
}

// namesColumn reports whether a clause has a name other than as that of a table or a function.
func (b *binder) namesColumn(clause syntax.Span, name string) bool {
	tokens := b.tree.Tokens[clause.From:clause.To]
	for i, t := range tokens {
		next := tokens[min(i+1, len(tokens)-1)]
		if t.Kind != syntax.String && b.same(t.Value(), name) && !next.Is(".") && !next.Is("(") {
			return true
		}
	}
	return false
}

// isHiddenResult reports whether n means the result column c, but SQLite would take a column of the
// emulating json_each.
func (b *binder) isHiddenResult(n *syntax.Name, c *column) bool {
	s := b.scope
	return b.sets > 0 && eachColumns.Has(n.Name) && c.node != nil && c == b.find(s.results, n.Name) &&
		(s.set != "" || slices.ContainsFunc(s.relations, (*relation).isEmulated))
}

// listsSets reports whether a SELECT list may call a set-returning function.
func (b *binder) listsSets(items []*syntax.Item) bool {
	return slices.ContainsFunc(items, func(item *syntax.Item) bool {
		b.spend(item.To - item.From)
		return slices.ContainsFunc(b.tree.Tokens[item.From:item.To], func(t syntax.Token) bool {
			return t.Kind == syntax.Word && b.returnsRows(t.Text)
		})
	})
}

// setInFrom binds a PostgreSQL function in FROM.
func (b *binder) setInFrom(s *syntax.Source, n *syntax.Call, name string) (columns []column) {
	table := b.newSet()
	if recordFunctions.Has(n.Name.Name) {
		columns = b.records(s, n)
	} else if b.returnsRows(n.Name.Name) {
		columns = b.arrays(b.invocation(n))
	} else {
		v := b.expr(n)
		columns = []column{{value: value{Type: v.Type}, sql: "json_array(" + b.sql(v) + ")"}}
	}

	var arrays []string
	for i, c := range columns {
		arrays = append(arrays, b.onceForArguments(n, c.sql))
		columns[i].sql = b.rules.element(field(table, i), c.Type)
		columns[i].name = cmp.Or(c.name, name)
	}

	whole := columns[0] // the table's name also refers to its column
	whole.name = name
	whole.hidden = true

	if len(columns) == 1 && whole.isComposite() && !recordFunctions.Has(n.Name.Name) {
		columns = b.attributes(whole.sql, whole.Type)
	}
	if s.Ordinality {
		place := value{Type: bigint, name: "ordinality"}
		columns = append(columns, column{value: place, sql: "(" + table + ".key + 1)"})
	}

	b.Replace(s, zipTable(arrays, table))
	return append(renamed(columns, s.Columns), whole)
}

// lateral emulates LATERAL by collecting the query's rows in an array. In SQLite, only the argument
// of a table-valued function may refer to earlier tables.
func (b *binder) lateral(s *syntax.Source, q *syntax.Query, columns []column) []column {
	b.checkMerged(q)
	table := b.newSet()
	names := make([]string, len(columns))
	values := make([]string, len(columns))

	for i, c := range columns {
		names[i] = fmt.Sprint("c", i)
		values[i] = names[i]
		columns[i].sql = field(table, i)
		switch {
		case c.Is(types.Bytea):
			values[i] = "quote(" + names[i] + ")"
			columns[i].sql = "unhex(" + columns[i].sql + ", 'X''')"
		case c.IsJSON():
			values[i] += " || ''"
		}
	}

	b.Replace(s, fmt.Sprintf("json_each((WITH pg_rows(%s) AS (%s) "+
		"SELECT json_group_array(json_array(%s)) FROM pg_rows)) AS %s",
		strings.Join(names, ", "), b.Text(q), strings.Join(values, ", "), table))
	return columns
}
