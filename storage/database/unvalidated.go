package database

import (
	"fmt"
	"slices"
	"strings"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/cptr"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// SQLite enforces foreign keys by counting violations. Under a key that is NOT VALID, rows may be orphans from the
// start, and UPDATE t SET parent = 10 - parent could repair one of them and make another, with a count of 0. So the
// rows in which a statement sets such a key are looked up when it ends.

// unvalidatedKeys is a connection's state for the foreign keys that are NOT VALID and not deferred.
type unvalidatedKeys struct {
	keys     []unvalidatedKey
	stamp    int64 // of the schema that has them
	watching bool  // a client's statement is running
}

type unvalidatedKey struct {
	table, name  string
	columns      []int32
	selectOrphan string   // takes a JSON array of rowids
	written      []string // the rowids in which the running statement has set the key
}

// watchUnvalidated begins to note the rows that a client's statement gives such a key.
func (c *conn) watchUnvalidated(kind StatementKind) error {
	u := &c.unvalidated
	flags := cptr.At[lib.Tsqlite3](c.db).Fflags
	if kind.ReadOnly || kind.Needs != PrivilegeWrite || flags&(lib.SQLITE_ForeignKeys|lib.SQLITE_DeferFKs) != lib.SQLITE_ForeignKeys {
		return nil
	}

	if stamp := c.SchemaStamp(); stamp != u.stamp {
		keys, err := c.readUnvalidated()
		if err != nil {
			return err
		}
		u.keys, u.stamp = keys, stamp
	}

	if u.watching = u.keys != nil; u.watching {
		c.installHook()
	}
	return nil
}

func (c *conn) readUnvalidated() (keys []unvalidatedKey, err error) {
	defer pgsql.Recover(&err)

	var tables []schema.Object
	pgsql.Abort(c.Query(`SELECT name, sql FROM sqlite_schema WHERE type = 'table' AND instr(sql, '"NotValid":true')`, func(row []Value) {
		tables = append(tables, schema.Object{Kind: "table", Name: types.String(row[0]), SQL: types.String(row[1])})
	}))

	for _, o := range tables {
		t := (&schema.Schema{Dialect: pgsql.PostgreSQL}).Describe(o)
		for _, k := range t.Constraints {
			if k.Kind == syntax.ForeignKey && k.NotValid && !k.Deferred && len(k.Columns) == len(k.ParentColumns) {
				keys = append(keys, newUnvalidatedKey(t, k))
			}
		}
	}
	return keys, nil
}

func newUnvalidatedKey(t *schema.Table, k *schema.Constraint) unvalidatedKey {
	key := unvalidatedKey{table: t.Name, name: k.Name}
	var isSet, matches []string
	for i, name := range k.Columns {
		key.columns = append(key.columns, int32(slices.Index(t.Columns, t.Column(name))))
		isSet = append(isSet, "child."+syntax.QuoteName(name)+" NOT NULL")
		matches = append(matches, "parent."+syntax.QuoteName(k.ParentColumns[i])+" = child."+syntax.QuoteName(name))
	}

	key.selectOrphan = fmt.Sprintf(`SELECT 1 FROM %s child WHERE child._rowid_ IN (SELECT value FROM json_each(?)) AND %s
		AND NOT EXISTS (SELECT 1 FROM %s parent WHERE %s) LIMIT 1`,
		syntax.QuoteName(t.Name), strings.Join(isSet, " AND "), syntax.QuoteName(k.Parent), strings.Join(matches, " AND "))
	return key
}

// noteUnvalidated records the row of the pre-update hook if it gets another value for such a key.
func (c *conn) noteUnvalidated(op int32, rowid int64) {
	if !c.unvalidated.watching || op == lib.SQLITE_DELETE {
		return
	}

	for i := range c.unvalidated.keys {
		k := &c.unvalidated.keys[i]
		if k.table == c.table && (op == lib.SQLITE_INSERT || slices.ContainsFunc(k.columns, c.mayChange)) {
			k.written = append(k.written, fmt.Sprint(rowid))
		}
	}
}

// checkUnvalidated ends the watch. It returns the statement's error, or else one if a noted row lacks its parent.
func (c *conn) checkUnvalidated(err error) error {
	c.unvalidated.watching = false
	for i := range c.unvalidated.keys {
		k := &c.unvalidated.keys[i]
		if err == nil && k.written != nil {
			err = c.findOrphan(k)
		}
		k.written = nil
	}
	return err
}

func (c *conn) findOrphan(k *unvalidatedKey) error {
	found := false
	if err := c.Query(k.selectOrphan, func([]Value) { found = true }, "["+strings.Join(k.written, ",")+"]"); err != nil || !found {
		return err
	}
	return fail(StateForeignKey, "", "insert or update on table %q violates foreign key constraint %q", schema.Visible(k.table), k.name)
}
