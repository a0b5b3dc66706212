// Package gin implements GIN indexes on jsonb, arrays and tsvector.
//
// An index is a table with an entry for each key of each row, which three triggers keep current. It
// exists as long as those triggers do. Keys are lossy, so a search returns candidates, and the
// statement still tests its own condition.
//
// The entries have no rowids, and transactions do not record or lock those that the triggers write.
// Whoever writes a row without triggers must use [Index.Add] and [Index.Remove].
package gin

import (
	"fmt"
	"strings"

	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

const (
	prefix          = "trivet_inverted_"
	keysFunction    = "pg_inverted_keys_text_any"
	clausesFunction = "pg_inverted_clauses_text_any"
)

// Owns reports whether a table or a trigger is a part of an index.
func Owns(name string) bool { return strings.HasPrefix(name, prefix) }

// Index is an index on one expression.
type Index struct {
	Name  string // of the table that has the entries
	Table string
	Kind  Kind
	Value string // the SQL of the expression, without a table's name before its columns
}

// NameOf returns the name for a new index with a unique number.
func NameOf(id int64) string { return fmt.Sprintf("%s%x", prefix, id) }

// Of returns the indexes that a table's triggers maintain. It reads the expressions from their SQL, in
// which SQLite renames columns.
func Of(triggers []schema.Object) (all []Index) {
	for _, o := range triggers {
		name, inserts := strings.CutSuffix(o.Name, "_insert")
		if !inserts || !Owns(name) {
			continue
		}
		_, call, _ := strings.Cut(o.SQL, "json_each("+keysFunction+"('")
		kind, rest, _ := strings.Cut(call, "', ")
		if end := strings.LastIndex(rest, ")) AS pg_key"); end >= 0 {
			all = append(all, Index{name, o.Table, Kind(kind), qualified(rest[:end], "")})
		}
	}
	return all
}

// Covers reports whether an expression over the table is the indexed one.
func (x Index) Covers(sql string) bool { return form(sql) == form(x.Value) }

// Create returns the statements that build the index.
func (x Index) Create() []string {
	trigger := func(event, when, body string) string {
		return fmt.Sprintf("CREATE TRIGGER %s_%s AFTER %[2]s ON %s %s BEGIN %s; END",
			x.Name, event, syntax.QuoteName(x.Table), when, body)
	}
	changes := "WHEN OLD._rowid_ <> NEW._rowid_"
	for _, name := range columnsIn(x.Value) {
		changes += fmt.Sprintf(" OR OLD.%s IS NOT NEW.%[1]s COLLATE BINARY", name)
	}
	insert := x.insertion(x.entries("NEW", "", "true"))
	remove := x.deletion("OLD._rowid_", "SELECT pg_key.value FROM "+x.keys("OLD"))
	return []string{
		"CREATE TABLE " + x.Name + " (key TEXT, id INTEGER, PRIMARY KEY (key, id)) WITHOUT ROWID",
		trigger("insert", "", insert),
		trigger("update", changes, remove+"; "+insert),
		trigger("delete", "", remove),
		x.insertion(x.entries("pg_row", x.rows(), "true ORDER BY 1, 2")),
	}
}

// Drop returns the statements that remove the index, or what has outlasted its table.
func (x Index) Drop() (statements []string) {
	for _, event := range []string{"insert", "update", "delete"} {
		statements = append(statements, "DROP TRIGGER IF EXISTS "+x.Name+"_"+event)
	}
	return append(statements, "DROP TABLE IF EXISTS "+x.Name)
}

// Add returns the statement that adds the entries of a stored row. It takes the rowid.
func (x Index) Add() string { return x.insertion(x.entries("pg_row", x.rows(), "pg_row._rowid_ = ?1")) }

// Remove is the reverse of [Index.Add], for a row that is still stored.
func (x Index) Remove() string {
	return x.deletion("?1", "SELECT pg_key.value FROM "+x.rows()+x.keys("pg_row")+" WHERE pg_row._rowid_ = ?1")
}

func (x Index) rows() string { return syntax.QuoteName(x.Table) + " AS pg_row, " }

func (x Index) keys(row string) string {
	return fmt.Sprintf("json_each(%s('%s', %s)) AS pg_key", keysFunction, x.Kind, qualified(x.Value, row+"."))
}

func (x Index) entries(row, from, where string) string {
	return "SELECT pg_key.value, " + row + "._rowid_ FROM " + from + x.keys(row) + " WHERE " + where
}

func (x Index) insertion(entries string) string {
	return "INSERT INTO " + x.Name + " " + entries + " ON CONFLICT DO NOTHING"
}

func (x Index) deletion(id, keys string) string {
	return "DELETE FROM " + x.Name + " WHERE id = " + id + " AND key IN (" + keys + ")"
}

// probed is the number of entries up to which the clauses of a search are compared.
const probed = 500

// Search returns a query for the rowids of the rows that may match. It reads the entries of the
// clause that has the fewest.
func (x Index) Search(op Operator, operand string) string {
	entries := func(clause string) string {
		return "SELECT pg_entry.id FROM json_each(" + clause + ") AS pg_range CROSS JOIN " + x.Name +
			" AS pg_entry ON pg_entry.key BETWEEN pg_range.value ->> 0 AND pg_range.value ->> 1"
	}
	return entries(fmt.Sprintf("(SELECT pg_clause.value FROM json_each(%s('%s', %s)) AS pg_clause "+
		"ORDER BY (SELECT count(*) FROM (%s LIMIT %d)) LIMIT 1)",
		clausesFunction, op, operand, entries("pg_clause.value"), probed))
}

// FirstShort returns a query for the rowids of the first search that has few, or else of the last.
func FirstShort(searches []string) string {
	if len(searches) == 1 {
		return searches[0]
	}
	isShort := fmt.Sprintf("(SELECT count(*) FROM (%s LIMIT %d)) < %[2]d", searches[0], probed)
	return fmt.Sprintf("SELECT * FROM (%s) WHERE %s UNION ALL SELECT * FROM (%s) WHERE NOT %[2]s",
		searches[0], isShort, FirstShort(searches[1:]))
}
