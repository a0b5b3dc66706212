package writeset

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/deferrable"
	"trivet/internal/pgsql/gin"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// table holds the statements that save, restore and lock the rows of one table.
type table struct {
	name string
	// opaque is true if the rows cannot be addressed by rowid, or the table does not exist.
	opaque bool
	keyed  bool // the rowid is the primary key, and so must be preserved

	rowSize      string // an expression for the bytes of a row's values
	selectRows   string // takes a span, and returns the rowid and the values
	deleteRow    string // takes a rowid
	selectFree   string // takes a span, and returns the next unused rowid if that has a row
	insertValues string // takes the values
	insertRow    string // takes the values and the rowid

	// addEntries and removeEntries take a rowid, and do the work of the triggers of GIN indexes.
	addEntries, removeEntries []string

	// selectKeys takes a span. It returns the rowid, the row's key in each of indexes or NULL, and the
	// rowid of the row that it refers to by each of references or NULL.
	selectKeys string
	indexes    []index
	references []reference

	// watched has the columns of the keys that need a lock only if they change: those of references, by
	// their ids, and then the deferrable ones.
	watched [][]int32
}

// index is a unique key. Only a deferrable one has these fields.
type index struct {
	key                              int    // in [table.watched]
	selectDeferred, selectDuplicates string // see [deferrable.Queries]
}

// reference is a foreign key.
type reference struct {
	id            int
	parent        string
	deferred      bool
	selectOrphans string // takes a span; empty if one of the tables is opaque
}

// table returns the description of a table in the connection's current schema.
func (c *Conn) table(name string) (*table, error) {
	if t := c.tables[name]; t != nil && c.stamp == c.db.SchemaStamp() {
		return t, nil
	}
	t, err := c.describe(name)
	if err != nil {
		return nil, fmt.Errorf("describe the table %q: %w", name, err)
	}
	if stamp := c.db.SchemaStamp(); stamp != c.stamp || c.tables == nil {
		c.tables, c.stamp = map[string]*table{}, stamp
	}
	c.tables[name] = t
	return t, nil
}

// hasRowid is a condition on the table with the given name. It is false for virtual tables and their shadow
// tables. It asks pragma_table_list only about a name that may be one of those, since that compiles every
// view after a change of the schema.
func hasRowid(name string) string {
	const tables = "SELECT 1 FROM sqlite_schema WHERE type = 'table' AND "
	return "CASE WHEN EXISTS (" + tables + "rootpage = 0 AND instr(lower(" + name + "), lower(name)) = 1)" +
		" THEN EXISTS (SELECT 1 FROM pragma_table_list(" + name + ") WHERE type = 'table')" +
		" ELSE EXISTS (" + tables + "name = " + name + " COLLATE NOCASE) END" +
		" AND NOT EXISTS (SELECT 1 FROM pragma_index_info(" + name + "))" + // the key of a table WITHOUT ROWID
		" AND NOT EXISTS (SELECT 1 FROM pragma_table_xinfo(" + name + ") " +
		"WHERE lower(name) = '_rowid_')"
}

func (c *Conn) describe(name string) (*table, error) {
	t, quoted := &table{name: name}, syntax.QuoteName(name)
	rows, err := c.all("SELECT name, pk AND NOT EXISTS (SELECT 1 FROM pragma_index_list(?1) "+
		"WHERE origin = 'pk') FROM pragma_table_xinfo(?1) WHERE hidden = 0 AND "+hasRowid("?1"),
		name)
	if err != nil {
		return nil, err
	}

	t.opaque = len(rows) == 0
	parents, err := c.references(t)
	if err != nil || t.opaque {
		return t, err
	}

	var columns []string
	for _, r := range rows {
		columns = append(columns, syntax.QuoteName(r[0].(string)))
		t.keyed = t.keyed || r[1] == int64(1)
	}
	list, marks := strings.Join(columns, ", "), "?"+strings.Repeat(", ?", len(columns)-1)
	from := " FROM " + quoted + " WHERE _rowid_ BETWEEN ? AND ?"
	t.rowSize = "ifnull(octet_length(" + strings.Join(columns, "), 0) + ifnull(octet_length(") + "), 0)"
	t.selectRows = "SELECT _rowid_, " + list + from
	t.deleteRow = "DELETE FROM " + quoted + " WHERE _rowid_ = ?"
	t.insertValues = "INSERT INTO " + quoted + " (" + list + ") VALUES (" + marks + ")"
	t.insertRow = "INSERT INTO " + quoted + " (" + list + ", _rowid_) VALUES (" + marks + ", ?)"
	t.selectFree = "SELECT (SELECT max(_rowid_) + 1 FROM " + quoted + ")" + from + " LIMIT 1"
	if err := c.invertedIndexes(t); err != nil {
		return nil, err
	}
	keys, err := c.uniqueKeys(t)
	t.selectKeys = "SELECT " + strings.Join(slices.Concat([]string{"_rowid_"}, keys, parents), ", ") + from
	return t, err
}

// invertedIndexes fills t.addEntries and t.removeEntries.
func (c *Conn) invertedIndexes(t *table) (err error) {
	defer pgsql.Recover(&err)
	var triggers []schema.Object
	for _, r := range pgsql.Must(c.all("SELECT name, sql FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = ?", t.name)) {
		triggers = append(triggers, schema.Object{Name: r[0].(string), Table: t.name, SQL: r[1].(string)})
	}
	for _, x := range gin.Of(triggers) {
		t.addEntries = append(t.addEntries, x.Add())
		t.removeEntries = append(t.removeEntries, x.Remove())
	}
	return nil
}

// uniqueKeys fills t.indexes, and returns an expression for a row's key in each.
func (c *Conn) uniqueKeys(t *table) (keys []string, err error) {
	if t.keyed {
		t.indexes, keys = []index{{}}, []string{"_rowid_"}
	}
	indexes, err := c.all(`SELECT name, ifnull((SELECT sql FROM sqlite_schema s
		WHERE s.name = i.name), '') AS definition FROM pragma_index_list(?) i
		WHERE "unique" OR instr(definition, ?) ORDER BY name`, t.name, deferrable.Mark)
	for _, found := range indexes {
		name, definition := found[0].(string), found[1].(string)
		columns, err := c.all("SELECT name, coll FROM pragma_index_xinfo(?) WHERE key", name)
		if err != nil {
			return nil, err
		}

		x, err := c.index(t, name, definition)
		if err != nil {
			return nil, err
		}
		t.indexes = append(t.indexes, x)
		keys = append(keys, keyOf(columns, definition))
	}
	return keys, err
}

func (c *Conn) index(t *table, name, definition string) (x index, err error) {
	if !strings.Contains(definition, deferrable.Mark) {
		return x, nil
	}

	trigger, err := c.one("SELECT sql FROM sqlite_schema WHERE name = ?", deferrable.TriggerName("INSERT", name))
	if trigger == nil {
		return x, err
	}

	x.key = len(t.watched)
	x.selectDeferred, x.selectDuplicates = deferrable.Queries(t.name, trigger[0].(string))
	return x, c.watch(t, "SELECT cid FROM pragma_index_info(?)", name)
}

// watch appends to t.watched the key whose columns a query selects.
func (c *Conn) watch(t *table, sql string, args ...any) error {
	var columns []int32
	err := c.db.Query(sql, func(r []any) { columns = append(columns, int32(r[0].(int64))) }, args...)

	t.watched = append(t.watched, columns)
	return err
}

const selectReferring = `SELECT cid FROM pragma_foreign_key_list(?1) JOIN pragma_table_xinfo(?1) ON name = "from" WHERE id = ?2`

// normalForms map collations to expressions that give equal values the same text.
var normalForms = map[string]string{
	"NOCASE": "lower(%s)", "RTRIM": "rtrim(%s, ' ')",
	"PG_NUMERIC": "iif(instr(%[1]s, '.'), rtrim(rtrim(%[1]s, '0'), '.'), %[1]s)",
	"PG_CITEXT":  "pg_lower(%s)",
}

// keyOf returns an expression for a row's key in an index, which is NULL if the row cannot conflict
// with another. columns has the name, or nil, and the collation of each part.
func keyOf(columns [][]any, definition string) string {
	expressions, condition := splitIndex(definition)
	var parts []string
	for i, column := range columns {
		part := ""
		if name, plain := column[0].(string); plain {
			part = syntax.QuoteName(name)
		} else {
			part = "(" + expressions[i] + ")"
		}
		condition += " AND " + part + " NOT NULL"
		form := cmp.Or(normalForms[strings.ToUpper(column[1].(string))], "%s")
		parts = append(parts, "quote("+fmt.Sprintf(form, part)+")")
	}
	return "CASE WHEN " + condition + " THEN " + strings.Join(parts, " || ',' || ") + " END"
}

// splitIndex returns the keys and the condition of CREATE INDEX.
func splitIndex(definition string) (keys []string, condition string) {
	depth, from, to := 0, 0, 0
	for t := range syntax.Scan(definition) {
		if t.Is(")") {
			depth--
		}
		switch {
		case depth == 0 && t.Is("WHERE"):
			return keys, "(" + definition[t.End():] + "\n)"
		case depth == 0 && t.Is(")"), depth == 1 && t.Is(","):
			keys, from = append(keys, definition[from:to]), t.End()
		case depth == 0:
			from = t.End()
		case depth > 1 || !t.Is("ASC") && !t.Is("DESC"):
			to = t.End()
		}
		if t.Is("(") {
			depth++
		}
	}
	return keys, "true"
}

// references fills t.references, and returns an expression for the rowid of each parent row.
func (c *Conn) references(t *table) (rowids []string, err error) {
	keys, err := c.all(`SELECT id, "table", `+hasRowid(`k."table"`)+`,
			group_concat(format('pg_parent."%w" = "%w"."%w"', coalesce("to",
				(SELECT name FROM pragma_table_info(k."table") WHERE pk = seq + 1), '_rowid_'), ?1, "from"), ' AND '),
			group_concat(format('"%w" NOT NULL', "from"), ' AND ')
		FROM pragma_foreign_key_list(?1) k GROUP BY id ORDER BY id`, t.name)
	if keys == nil {
		return nil, err
	}

	deferred := c.db.DeferredKeys(t.name)
	for _, key := range keys {
		r := reference{id: int(key[0].(int64)), parent: key[1].(string)}
		r.deferred = slices.Contains(deferred, r.id)
		if err := c.watch(t, selectReferring, t.name, key[0]); err != nil {
			return nil, err
		}

		rowid := "NULL"
		if key[2] == int64(1) && !t.opaque {
			rowid = fmt.Sprintf("(SELECT _rowid_ FROM %s pg_parent WHERE %s)", syntax.QuoteName(r.parent), key[3])
			r.selectOrphans = fmt.Sprintf("SELECT _rowid_ FROM %s WHERE _rowid_ BETWEEN ? AND ? AND %s AND %s IS NULL LIMIT 1",
				syntax.QuoteName(t.name), key[4], rowid)
		}

		t.references = append(t.references, r)
		rowids = append(rowids, rowid)
	}
	return rowids, err
}

// Schema is a digest of the rows of sqlite_schema from some rowid on.
type Schema struct {
	after  int64
	tables map[string]string // the table of each definition, by its text
}

// Schema returns the connection's current schema, to find out later what a statement has changed.
// If that statement only adds definitions, the existing ones are not read.
func (c *Conn) Schema(appends bool) (s Schema, err error) {
	if !appends {
		return c.schemaAfter(0)
	}
	err = c.db.Query("SELECT ifnull(max(rowid), 0) FROM sqlite_schema", func(r []any) { s.after = r[0].(int64) })
	return s, err
}

func (c *Conn) schemaAfter(rowid int64) (Schema, error) {
	s := Schema{rowid, map[string]string{}}
	return s, c.db.Query("SELECT sql, tbl_name FROM sqlite_schema WHERE rowid > ? AND sql NOT NULL",
		func(r []any) { s.tables[r[0].(string)] = r[1].(string) }, rowid)
}

// changedTables returns the tables whose definitions, indexes or triggers differ from before.
func (c *Conn) changedTables(before Schema) (tables []string, err error) {
	now, err := c.schemaAfter(before.after)
	for _, pair := range [][2]Schema{{before, now}, {now, before}} {
		for definition, table := range pair[0].tables {
			if _, same := pair[1].tables[definition]; !same {
				tables = append(tables, table)
			}
		}
	}
	return tables, err
}
