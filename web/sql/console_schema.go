package sql

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/namespace"
	"trivet/storage"
)

// schema lists a database's tables, for the sidebar and the editor's completion.
type schema struct {
	Tables []*table
	Cut    bool // there are more than MaxTables

	path  namespace.Path
	enums map[string][]field // the labels, by type
}

// MaxTables is the largest number of tables that the console lists.
const MaxTables = 300

type table struct {
	Name    string // as it is stored
	Kind    string // table, view or virtual
	Columns []column
	Indexes []index
	Rows    int64 // -1: not known

	foreignKeys []*foreignKey
}

// foreignKey says which columns of another table some columns refer to.
type foreignKey struct {
	from, to []string
	table    string
}

type column struct {
	Name, Type, Default string
	NotNull, Generated  bool
	Key                 int    // position in the primary key, from 1
	ToTable, ToColumn   string // target of its foreign key; no column if the key has several
}

type index struct {
	Name    string
	Columns string
	Unique  bool
}

// Label returns the table's name, with its schema unless that is the main one.
func (t *table) Label() string { return namespace.Label(t.Name) }

// ToLabel is like [table.Label] for the target of the column's foreign key.
func (c column) ToLabel() string { return namespace.Label(c.ToTable) }

// column returns the named column, or nil.
func (t *table) column(name string) *column {
	for i := range t.Columns {
		if strings.EqualFold(t.Columns[i].Name, name) {
			return &t.Columns[i]
		}
	}
	return nil
}

// key returns the primary key if it is a single column, or nil.
func (t *table) key() *column {
	var found *column
	for i := range t.Columns {
		if t.Columns[i].Key > 0 {
			if found != nil {
				return nil
			}
			found = &t.Columns[i]
		}
	}
	return found
}

// keyNames returns the columns of the primary key.
func (t *table) keyNames() (names []string) {
	for _, c := range t.Columns {
		if c.Key > 0 {
			names = append(names, c.Name)
		}
	}
	return names
}

// caption returns the column that best describes a row: one called name, title, label or subject,
// or the only one besides the key. It returns nil if there is none.
func (t *table) caption() *column {
	for _, name := range []string{"name", "title", "label", "subject"} {
		if c := t.column(name); c != nil {
			return c
		}
	}

	if len(t.Columns) == 2 && t.key() != nil {
		return &t.Columns[slices.IndexFunc(t.Columns, func(c column) bool { return c.Key == 0 })]
	}
	return nil
}

// RowText formats the number of rows, or returns "" if it is unknown.
func (t *table) RowText() string { return countText(t.Rows) }

// countText formats a number of rows. A negative one is unknown and gives "". One above [CountedRows],
// where counting stops, gives that limit with a "+".
func countText(n int64) string {
	if n < 0 {
		return ""
	}
	if n > CountedRows {
		return fmt.Sprintf("%d+", CountedRows)
	}
	return fmt.Sprint(n)
}

const (
	tablesSQL = `SELECT l.name, l.type, x.name, x.type, x."notnull", x.pk, x.hidden, x.dflt_value FROM pragma_table_list l, pragma_table_xinfo(l.name) x
		WHERE l.schema = 'main' AND l.type = 'table' AND l.name NOT LIKE 'sqlite\_%' ESCAPE '\' AND l.name NOT LIKE 'trivet\_%' ESCAPE '\' ORDER BY l.name, x.cid`
	viewsSQL = `SELECT name, type FROM pragma_table_list WHERE schema = 'main' AND type IN ('view', 'virtual') AND name NOT LIKE 'trivet\_%' ESCAPE '\'`
	keysSQL  = `SELECT l.name, f."from", f."table", f."to", f.seq FROM pragma_table_list l, pragma_foreign_key_list(l.name) f
		WHERE l.schema = 'main' AND l.type = 'table' ORDER BY l.name, f.id, f.seq`
	indexesSQL = `SELECT l.name, i.name, i."unique", group_concat(ifnull(c.name, 'expression'), ', ') FROM pragma_table_list l, pragma_index_list(l.name) i, pragma_index_info(i.name) c
		WHERE l.schema = 'main' AND l.type = 'table' GROUP BY l.name, i.name ORDER BY l.name, i.name`
)

// readViews adds views and virtual tables. Each is described separately, so that a view of a
// dropped table does not hide the columns of the others.
func (s *schema) readViews(ctx context.Context, session storage.SQLSession) error {
	var views []*table
	err := inspectEach(ctx, session, viewsSQL, func(row []storage.SQLValue) {
		views = append(views, &table{Name: text(row[0]), Kind: text(row[1]), Rows: -1})
	})

	for _, t := range views {
		if len(s.Tables) == MaxTables {
			s.Cut = true
			break
		}

		if shape, err := session.Describe(ctx, "SELECT * FROM "+tableSQL(t.Name)); err == nil {
			for _, c := range shape.Columns {
				t.Columns = append(t.Columns, column{Name: c.Name, Type: c.Declared})
			}
		}
		s.Tables = append(s.Tables, t)
	}

	slices.SortFunc(s.Tables, func(a, b *table) int {
		return cmp.Or(strings.Compare(namespace.Beside(a.Name, ""), namespace.Beside(b.Name, "")), strings.Compare(a.Name, b.Name))
	})
	return err
}

// readSchema reads a database's tables, views, foreign keys and indexes.
func readSchema(ctx context.Context, session storage.SQLSession) (*schema, error) {
	s := &schema{path: namespace.Path{Main: "main"}}
	byName := map[string]*table{}
	err := inspectEach(ctx, session, tablesSQL, func(row []storage.SQLValue) {
		name := text(row[0])
		t := byName[name]
		if t == nil {
			if len(s.Tables) == MaxTables {
				s.Cut = true
				return
			}
			t = &table{Name: name, Kind: text(row[1]), Rows: -1}
			byName[name] = t
			s.Tables = append(s.Tables, t)
		}

		t.Columns = append(t.Columns, column{Name: text(row[2]), Type: text(row[3]), NotNull: number(row[4]) != 0, Key: int(number(row[5])),
			Generated: number(row[6]) > 1, Default: text(row[7])})
	})
	if err != nil {
		return nil, err
	}

	if err := s.readViews(ctx, session); err != nil {
		return nil, err
	}
	if dialect.Translates(session) {
		if err := s.readCatalogue(ctx, session); err != nil {
			return nil, err
		}
	}
	if err := s.readForeignKeys(ctx, session); err != nil {
		return nil, err
	}

	err = inspectEach(ctx, session, indexesSQL, func(row []storage.SQLValue) {
		if t := byName[text(row[0])]; t != nil {
			t.Indexes = append(t.Indexes, index{text(row[1]), text(row[3]), number(row[2]) != 0})
		}
	})
	return s, err
}

const catalogueSQL = `SELECT c.relname, a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull,
		a.attgenerated <> '' OR a.attidentity = 'a', coalesce(pg_get_expr(d.adbin, d.adrelid), ''), n.nspname
	FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid
	LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum
	WHERE n.nspname <> 'information_schema' AND left(n.nspname, 3) <> 'pg_'
	AND c.relkind IN ('r', 'v', 'm') AND a.attnum > 0 AND NOT a.attisdropped
	ORDER BY c.relname, a.attnum`

// readCatalogue replaces the stored forms of a postgresql database by what its users see.
func (s *schema) readCatalogue(ctx context.Context, session storage.SQLSession) error {
	s.path = namespace.Declared("")
	if slices.ContainsFunc(s.Tables, func(t *table) bool { return t.Kind == "virtual" }) {
		return nil // the database mail, whose views are described already
	}

	err := inspectEach(ctx, session, schemasSQL, func(row []storage.SQLValue) { s.path = namespace.Declared(text(row[0])) })
	if err != nil {
		return err
	}

	columns := map[string][]column{}
	err = forEachRow(ctx, session, catalogueSQL, func(row []storage.SQLValue) {
		name := s.path.Stored(namespace.Join(text(row[6]), text(row[0])))
		columns[name] = append(columns[name], column{Name: text(row[1]), Type: text(row[2]),
			NotNull: row[3] == true, Generated: row[4] == true, Default: text(row[5])})
	})

	s.Tables = slices.DeleteFunc(s.Tables, func(t *table) bool { return columns[t.Name] == nil })
	for _, t := range s.Tables {
		for i, c := range columns[t.Name] {
			if stored := t.column(c.Name); stored != nil {
				columns[t.Name][i].Key = stored.Key
			}
		}
		t.Columns = columns[t.Name]
	}

	if err != nil {
		return err
	}

	s.enums = map[string][]field{}
	return forEachRow(ctx, session, enumsSQL, func(row []storage.SQLValue) {
		name, label := text(row[0]), text(row[1])
		s.enums[name] = append(s.enums[name], field{label, label})
	})
}

const schemasSQL = "SELECT sql FROM sqlite_schema WHERE name = 'trivet_namespace'"

const enumsSQL = "SELECT format_type(enumtypid, NULL), enumlabel FROM pg_enum ORDER BY enumsortorder"

// readForeignKeys adds the foreign keys to the tables.
func (s *schema) readForeignKeys(ctx context.Context, session storage.SQLSession) error {
	err := inspectEach(ctx, session, keysSQL, func(row []storage.SQLValue) {
		t := s.named(text(row[0]))
		position := int(number(row[4])) + 1
		if t == nil {
			return
		}

		if position == 1 {
			t.foreignKeys = append(t.foreignKeys, &foreignKey{table: text(row[2])})
		}

		key := t.foreignKeys[len(t.foreignKeys)-1]
		key.from = append(key.from, text(row[1]))
		key.to = append(key.to, keyOf(s.named(key.table), text(row[3]), position))
	})

	for _, t := range s.Tables {
		t.markForeignKeys()
	}
	return err
}

// markForeignKeys gives each column the target of the shortest foreign key that it is in.
func (t *table) markForeignKeys() {
	slices.SortStableFunc(t.foreignKeys, func(a, b *foreignKey) int { return len(a.from) - len(b.from) })
	for _, key := range t.foreignKeys {
		for _, name := range key.from {
			c := t.column(name)
			if c == nil || c.ToTable != "" {
				continue
			}
			c.ToTable = key.table
			if len(key.to) == 1 {
				c.ToColumn = key.to[0]
			}
		}
	}
}

// keyOf returns the column that a foreign key refers to: the named one, or else the one at a
// position of the primary key.
func keyOf(t *table, named string, position int) string {
	if named != "" || t == nil {
		return named
	}

	for _, c := range t.Columns {
		if c.Key == position {
			return c.Name
		}
	}
	return "rowid"
}

// count counts the rows of as many tables as countTime allows.
func (s *schema) count(ctx context.Context, session storage.SQLSession) {
	ctx, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()

	for _, t := range s.Tables {
		if t.Kind != "table" {
			continue
		}
		sql := fmt.Sprintf("SELECT count(*) FROM (SELECT 1 FROM %s LIMIT %d) AS q", tableSQL(t.Name), CountedRows+1)
		if forEachRow(ctx, session, sql, func(row []storage.SQLValue) { t.Rows = number(row[0]) }) != nil {
			return
		}
	}
}

// listFirst moves a table to the top of the list.
func (s *schema) listFirst(name string) {
	if i := slices.Index(s.Tables, s.named(name)); i > 0 {
		s.Tables = slices.Concat(s.Tables[i:i+1], s.Tables[:i], s.Tables[i+1:])
	}
}

// named returns the table with that name, or nil.
func (s *schema) named(name string) *table {
	if i := slices.IndexFunc(s.Tables, func(t *table) bool { return strings.EqualFold(t.Name, name) }); i >= 0 {
		return s.Tables[i]
	}
	return nil
}

// table returns the only table that a statement mentions, or nil. Its foreign keys are then assumed
// to apply to the result's columns.
func (s *schema) table(sql string) *table {
	var found *table
	for word := range strings.FieldsFuncSeq(strings.ToLower(sql), func(r rune) bool { return strings.ContainsRune(" \t\r\n,;()[]\"`'=<>!+-*/.", r) }) {
		for _, t := range s.Tables {
			if strings.ToLower(namespace.Bare(t.Name)) == word && t != found {
				if found != nil {
					return nil
				}
				found = t
			}
		}
	}
	return found
}

// forEachRow runs an internal statement and calls f for each row.
func forEachRow(ctx context.Context, session storage.SQLSession, sql string, f func(row []storage.SQLValue)) error {
	_, _, err := session.Run(ctx, storage.SQLStatement{SQL: sql}, rowFunc(f))
	return err
}

// inspectEach is like forEachRow for a query about the schema, which is in SQLite's SQL in any database.
func inspectEach(ctx context.Context, session storage.SQLSession, sql string, f func(row []storage.SQLValue)) error {
	rows, err := session.Inspect(ctx, storage.SQLStatement{SQL: sql})
	for _, row := range rows {
		f(row)
	}
	return err
}

type rowFunc func(row []storage.SQLValue)

// Columns implements [storage.SQLSink].
func (rowFunc) Columns([]storage.SQLColumn) error { return nil }

// Row implements [storage.SQLSink].
func (f rowFunc) Row(row []storage.SQLValue) error { f(row); return nil }

func text(v storage.SQLValue) string {
	if s, ok := v.(string); ok {
		return s
	}
	return ""
}

func number(v storage.SQLValue) int64 {
	n, _ := v.(int64) // 0 for any other type
	return n
}
