package schema

import (
	"cmp"
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/correction"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/partition"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// In a database of the dialect postgresql, each CREATE statement has a comment with the parts of
// the object's definition that SQLite's SQL cannot express. Expressions in it are PostgreSQL's.

const infoMark = "/*pg:"

// Info holds the properties of a table, view or sequence in a postgresql database.
type Info struct {
	Source      string           `json:",omitempty"` // the query of a view or materialized view
	Unpopulated bool             `json:",omitempty"` // a materialized view WITH NO DATA
	Sequence    *SequenceOptions `json:",omitempty"` // set if the view represents a sequence
	OnCommit    string           `json:",omitempty"` // DROP or DELETE, for a temporary table
	// Slots is the number of SQLite's columns, which includes the dropped ones.
	Slots int `json:",omitempty"`

	Partitioning *partition.Scheme `json:",omitempty"` // set for a partitioned table
	PartitionOf  string            `json:",omitempty"` // the parent of a partition
}

// ColumnInfo holds the properties of a column in a postgresql database.
type ColumnInfo struct {
	Position  int      `json:"-"`          // among SQLite's columns, from 1
	Default   string   `json:",omitempty"` // calls nextval for a serial or identity column
	Generated string   `json:",omitempty"`
	Identity  string   `json:",omitempty"` // [Always] or [ByDefault]
	Domain    string   `json:",omitempty"`
	Enum      string   `json:",omitempty"` // the type of its values or of their elements
	Composite string   `json:",omitempty"` // the [types.Type.Descriptor] of its type
	Collation string   `json:",omitempty"`
	Sequences []string `json:",omitempty"` // the sequences that it owns
	// Fallback is the SQL literal for rows that are older than the column. SQLite reads those
	// from its DEFAULT clause, so that clause does not follow changes of Default.
	Fallback string `json:",omitempty"`
}

// The kinds of identity columns, as pg_attribute has them.
const (
	Always    = "a"
	ByDefault = "d"
)

// ConstraintInfo holds the properties of a constraint in a postgresql database.
type ConstraintInfo struct {
	Source     string `json:",omitempty"` // the condition of CHECK
	NotValid   bool   `json:",omitempty"`
	Deferrable bool   `json:",omitempty"`
	MatchFull  bool   `json:",omitempty"`
}

// IndexInfo holds the definition of an index in a postgresql database.
type IndexInfo struct {
	Method           string
	Parts            []IndexKey
	Include          []string `json:",omitempty"`
	NullsNotDistinct bool     `json:",omitempty"`
	Options          string   `json:",omitempty"` // the contents of WITH (…)
	Predicate        string   `json:",omitempty"`
	Deferrable       bool     `json:",omitempty"` // it implements a DEFERRABLE unique constraint
	Deferred         bool     `json:",omitempty"`
}

// IndexKey is a column or an expression of an index.
type IndexKey struct {
	Column  string `json:",omitempty"`
	Expr    string `json:",omitempty"`
	Options string `json:",omitempty"` // collation, operator class and order
	Desc    bool   `json:",omitempty"`
}

// String returns the key as an expression.
func (k IndexKey) String() string {
	if k.Column != "" {
		return syntax.Identifier(k.Column)
	}
	return correction.Unmark(k.Expr)
}

// String returns the part of CREATE INDEX that follows the table's name.
func (x IndexInfo) String() string {
	keys := make([]string, len(x.Parts))
	for i, k := range x.Parts {
		keys[i] = strings.TrimSpace(k.String() + " " + k.Options)
	}
	sql := "USING " + x.Method + " (" + strings.Join(keys, ", ") + ")"
	if x.Include != nil {
		sql += " INCLUDE (" + syntax.Identifiers(x.Include) + ")"
	}
	if x.NullsNotDistinct {
		sql += " NULLS NOT DISTINCT"
	}
	if x.Options != "" {
		sql += " WITH (" + x.Options + ")"
	}
	if x.Predicate != "" {
		sql += " WHERE " + correction.Unmark(x.Predicate)
	}
	return sql
}

// tableInfo is the comment of a table or a view.
type tableInfo struct {
	Info
	Key         string                    `json:",omitempty"` // the type of the rowid alias
	Columns     map[int]ColumnInfo        `json:",omitempty"` // by position
	Constraints map[string]ConstraintInfo `json:",omitempty"`
}

// comment encodes info as an SQL comment.
func comment(info any) string {
	text, _ := json.Marshal(info) // it has only strings and numbers
	return infoMark + strings.ReplaceAll(string(text), "*/", `*\/`) + "*/"
}

// readComment decodes the comment of a CREATE statement, and reports whether it has one. Only the
// name, which may contain anything, precedes it.
func readComment(sql string, info any) bool {
	end := 0
	for t := range syntax.Scan(sql) {
		if _, text, ok := strings.Cut(sql[end:t.Pos], infoMark); ok {
			text, _, _ = strings.Cut(text, "*/")
			return json.Unmarshal([]byte(text), info) == nil
		} else if t.Is("AS") || t.Is("ON") || t.Is(",") {
			break
		}
		end = t.End()
	}
	return false
}

// Comment returns the SQL comment that stores the properties.
func (i Info) Comment() string { return comment(i) }

// Comment returns the SQL comment that stores the definition.
func (x IndexInfo) Comment() string { return comment(x) }

// DroppedPrefix begins the name of a dropped column, whose values remain in older rows.
const DroppedPrefix = "trivet_dropped_"

// withDropped adds dropped columns to the lines of CREATE TABLE until there are that many.
func withDropped(lines []string, count int) []string {
	for len(lines) < count {
		lines = append(lines, DroppedPrefix+strconv.Itoa(len(lines)+1))
	}
	return lines
}

// readInfo completes a table or a view from the comment in its definition.
func (t *Table) readInfo() {
	var info tableInfo
	if !readComment(t.SQL, &info) {
		return
	}
	t.Info = info.Info
	if t.Sequence != nil {
		t.Strict, t.Columns = true, nil
		for _, c := range [][2]string{{"last_value", "int8"}, {"log_cnt", "int8"}, {"is_called", "bool"}} {
			t.Columns = append(t.Columns, &Column{Name: c[0]})
			t.Declare(t.Columns[len(t.Columns)-1], c[1])
		}
	}
	for i, c := range t.Columns {
		c.ColumnInfo = info.Columns[i+1]
		if c.Composite != "" {
			c.Type = types.Described(c.Composite)
		}
		c.Position = i + 1
		if info.Key != "" && c == t.Key() {
			t.Declare(c, info.Key)
			c.Declared = "INTEGER"
		}
	}
	t.Columns = slices.DeleteFunc(t.Columns, func(c *Column) bool {
		return strings.HasPrefix(c.Name, DroppedPrefix)
	})
	for _, c := range t.Constraints {
		c.ConstraintInfo = info.Constraints[c.Name]
	}
}

// infoComment returns the comment of CREATE TABLE, or "" outside postgresql databases.
func (t *Table) infoComment() string {
	if t.Slots == 0 {
		return ""
	}
	info := tableInfo{Info: t.Info, Columns: map[int]ColumnInfo{},
		Constraints: map[string]ConstraintInfo{}}
	if key := t.RowID(); key != nil {
		info.Key = key.Type.Info().Name
	}
	for _, c := range t.Columns {
		if comment(c.ColumnInfo) != comment(ColumnInfo{}) {
			info.Columns[c.Position] = c.ColumnInfo
		}
	}
	for _, c := range t.Constraints {
		if c.ConstraintInfo != (ConstraintInfo{}) {
			info.Constraints[c.Name] = c.ConstraintInfo
		}
	}
	return " " + comment(info)
}

// RowID returns the column that is an alias of SQLite's rowid, or nil.
func (t *Table) RowID() *Column {
	key := t.Key()
	if key == nil || !strings.EqualFold(key.Declared, "integer") || !t.HasRowID() {
		return nil
	}
	return key
}

// RequireKey makes the SQL for a column's value fail if that is NULL and the column is the rowid
// of a table in a postgresql database. SQLite would choose a key instead.
func (t *Table) RequireKey(c *Column, sql string) string {
	if t.Slots == 0 || c != t.RowID() {
		return sql
	}
	return "coalesce(" + sql + ", " + Failure("23502", "null value in column "+syntax.QuoteName(c.Name)+
		" of relation "+syntax.QuoteName(Visible(t.Name))+" violates not-null constraint") + ")"
}

// Failure returns an expression in SQLite's dialect that fails when it is evaluated.
func Failure(state, message string) string {
	return "pg_fail(" + syntax.QuoteText(state) + ", " + syntax.QuoteText(message) + ")"
}

// HasRowID reports whether the table is not WITHOUT ROWID.
func (t *Table) HasRowID() bool { return !strings.Contains(strings.ToUpper(t.Options), "ROWID") }

// RelKind returns the kind of relation as pg_class has it: r, v, m or S.
func (t *Table) RelKind() string {
	switch {
	case t.Sequence != nil:
		return "S"
	case t.Kind == "view":
		return "v"
	case t.Source != "":
		return "m"
	}
	return "r"
}

// DomainMark begins the name of a CHECK that enforces the domain of a column.
const DomainMark = "domain:"

// Internal reports whether the constraint implements a part of something else, such as a type.
func (c *Constraint) Internal() bool {
	return strings.HasPrefix(c.Name, EnumMark) || strings.HasPrefix(c.Name, DomainMark) ||
		strings.HasPrefix(c.Name, MatchMark) || strings.HasPrefix(c.Name, partition.Mark)
}

// MatchMark begins the name of the CHECK that a foreign key with MATCH FULL needs.
const MatchMark = "match:"

// TemporaryPrefix begins the names of the objects that belong to one session. The session's id and
// an underscore follow it.
const TemporaryPrefix = "trivet_temp_"

// Internal reports whether a name in a postgresql database is reserved for Trivet's own objects.
func Internal(name string) bool { return namespace.IsReserved(name) }

// Visible returns a stored name without the prefix of its schema or of its session.
func Visible(name string) string {
	if rest, ok := strings.CutPrefix(name, TemporaryPrefix); ok {
		_, name, _ = strings.Cut(rest, "_")
	}
	return namespace.Bare(name)
}

// Edit changes a row of sqlite_schema without touching the object's pages. The new definition must
// describe those pages. An edit without NewName and SQL only locks its table, and must stand alone.
type Edit struct {
	Name    string `cbor:"1,keyasint"`           // of a table, view or index
	NewName string `cbor:"2,keyasint,omitempty"` // empty: it keeps its name
	Table   string `cbor:"3,keyasint"`           // the table that it belongs to afterwards
	SQL     string `cbor:"4,keyasint,omitempty"` // empty for the index of a constraint
}

// EqualNulls returns the two keys of an index with NULLS NOT DISTINCT for an expression of a type.
func EqualNulls(sql string, t types.Type) string {
	return "(" + sql + " IS NULL), ifnull(" + sql + ", 0) COLLATE " + cmp.Or(t.Collation(), "BINARY")
}
