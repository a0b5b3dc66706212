package schema

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Reader runs a query in SQLite's dialect.
type Reader func(sql string, args ...any) ([][]any, error)

// Schema is one version of a database's schema. It is not safe for concurrent use. Tables are
// loaded lazily and may come from a later version, so callers must have Version checked when they
// execute a statement.
type Schema struct {
	Version int64
	// Dialect is the one that the database was created with or converted to. It is
	// [pgsql.Mixed] for the dialect "auto".
	Dialect pgsql.Dialect
	// Namespace is the main PostgreSQL schema, which stored names omit. It is public, unless CREATE SCHEMA
	// has named another in an earlier release.
	Namespace string
	// Path has all PostgreSQL schemas, and those in which names are searched.
	Path namespace.Path
	Read Reader
	// Routines caches the functions and procedures for package routine.
	Routines any
	tables   map[string]*Table
	variants map[variant]*Schema
	// Temporary is the prefix of the session's temporary objects, or empty if it has none.
	Temporary string
}

// Open reads the schema's version. Tables are loaded on demand.
func Open(read Reader) (*Schema, error) {
	rows, err := read("PRAGMA schema_version")
	if err != nil {
		return nil, err
	}
	s := &Schema{Version: types.Int(rows[0][0]), Read: read, tables: map[string]*Table{}}
	return s, s.readDeclarations()
}

// Object is a row of sqlite_schema.
type Object struct{ Kind, Name, Table, SQL string }

// Definition parses the statement that created the object. It returns nil if only SQLite can parse
// it.
func (o Object) Definition() (*syntax.Tree, *syntax.Definition) {
	tree, err := syntax.Parse(o.SQL)
	if err != nil {
		return nil, nil
	}
	d, _ := tree.Root.(*syntax.Definition)
	return tree, d
}

// Objects returns the objects that meet an SQL condition, in the order of their creation.
func (s *Schema) Objects(condition string, args ...any) ([]Object, error) {
	rows, err := s.Read("SELECT type, name, tbl_name, sql FROM sqlite_schema "+
		"WHERE sql NOT NULL AND "+condition, args...)
	objects := make([]Object, len(rows))
	for i, r := range rows {
		text := func(column int) string { return types.String(r[column]) }
		objects[i] = Object{text(0), text(1), text(2), text(3)}
	}
	return objects, err
}

// Table returns the named table or view, or nil. The caller must not modify it.
func (s *Schema) Table(name string) (*Table, error) {
	if t := s.tables[folded(name)]; t != nil {
		return t, nil
	}
	objects, err := s.Objects("tbl_name = ? COLLATE NOCASE ORDER BY type IN ('index', 'trigger')",
		name)
	if len(objects) == 0 {
		return nil, err
	}
	t := s.Describe(objects[0])
	t.Dependents = objects[1:]
	if !t.Strict && !t.Opaque {
		if err := s.sample(t); err != nil {
			return nil, err
		}
	}
	s.tables[folded(name)] = t
	return t, nil
}

// folded lower-cases only ASCII letters, as SQLite does: Ä and ä are different tables.
func folded(name string) string {
	lower := []byte(name)
	for i, c := range lower {
		if c >= 'A' && c <= 'Z' {
			lower[i] |= 0x20
		}
	}
	return string(lower)
}

// Describe builds a table or a view from its definition alone, without sampling rows.
func (s *Schema) Describe(o Object) *Table {
	t := &Table{Object: o, Exact: s.IsPostgreSQL()}
	if tree, d := o.Definition(); d != nil && d.Table != nil {
		t.Strict = strings.HasPrefix(tree.Text(d.Table), "( "+StrictMark)
		t.Define(d.Table, tree)
		t.readInfo()
		return t
	}
	t.Opaque = true

	// A sequence has fixed columns. Asking SQLite for them would make it parse the whole schema.
	var info Info
	if readComment(o.SQL, &info) && info.Sequence != nil {
		t.readInfo()
		return t
	}

	// A view of a dropped table has no columns. SQLite reports the error when it is used.
	rows, _ := s.Read("SELECT name, type, hidden FROM pragma_table_xinfo(?)", o.Name)
	for _, r := range rows {
		c := &Column{Name: types.String(r[0]), Hidden: r[2] == int64(1)}
		t.Declare(c, types.String(r[1]))
		t.Columns = append(t.Columns, c)
	}
	t.readInfo()
	return t
}

// sample finds the columns whose first rows are not in their type's stored form. Converting values
// that are compared with or stored in such a column would miss rows that match without conversion.
func (s *Schema) sample(t *Table) error {
	for _, c := range t.Columns {
		if narrowTypes.Has(c.Declared) {
			c.Width = &Width{read: s.Read, table: t, column: c.Name}
		}
		if c.Type.IsJSON() && t.indexes("->>") { // only the same expression uses the index
			c.Type.Rigor = types.Verbatim
		}
		spelled := c.Type.IsMoment() || c.Type.Is(types.Time, types.Bool, types.UUID)
		if !spelled || t.Clause(c, syntax.Generated) != nil {
			continue
		}
		if t.unsampled = t.unsampled || !s.hasRows(t); t.unsampled {
			continue
		}
		name := syntax.QuoteName(c.Name)
		rows, err := s.Read("SELECT * FROM (SELECT " + name + " FROM " + syntax.QuoteName(t.Name) +
			" NOT INDEXED LIMIT 1000) WHERE octet_length(" + name + ") < 64 LIMIT 16")
		if err != nil {
			return err
		}
		for _, r := range rows {
			c.Type.Rigor = max(c.Type.Rigor, rigorOf(r[0], c.Type))
		}
	}
	return nil
}

func (s *Schema) hasRows(t *Table) bool {
	rows, _ := s.Read("SELECT 1 FROM " + syntax.QuoteName(t.Name) + " LIMIT 1") // an error means it was dropped
	return len(rows) > 0
}

// Filled reports whether one of tables was empty when it was loaded and now has rows, which reveal
// more about its types. The caller must then reload the schema.
func (s *Schema) Filled(tables []*Table) bool {
	return slices.ContainsFunc(tables, func(t *Table) bool { return t.unsampled && s.hasRows(t) })
}

func rigorOf(v any, t types.Type) types.Rigor {
	if text, ok := v.(string); ok {
		if stored, err := t.Parse(text); err == nil && stored != v {
			return types.Verbatim
		}
	} else if !t.Is(types.Bool) {
		return types.Counted
	}
	return types.Lenient
}

// NotesTable stores the metadata that SQLite's schema has no place for. It is created with the
// first note.
const NotesTable = "trivet_schema"

// CreateNotes creates the [NotesTable] if there is none.
const CreateNotes = "CREATE TABLE IF NOT EXISTS " + NotesTable + " (kind TEXT, " +
	"name TEXT COLLATE NOCASE, part TEXT COLLATE NOCASE, value TEXT, " +
	"PRIMARY KEY (kind, name, part))"

// Note is a comment, an enum with its labels, a sequence, or the name of an extension.
type Note struct{ Kind, Name, Part, Value string }

// The kinds of notes.
const (
	CommentNote   = "COMMENT" // Part is the column, if any
	EnumNote      = "TYPE"    // Value is an array
	ExtensionNote = "EXTENSION"
	SequenceNote  = "SEQUENCE" // Part is the owning table; without one, Value is the counter
)

// Notes returns all notes of a kind.
func (s *Schema) Notes(kind string) ([]Note, error) {
	if t, err := s.Table(NotesTable); t == nil {
		return nil, err
	}
	rows, err := s.Read("SELECT name, part, value FROM "+NotesTable+" WHERE kind = ?", kind)
	notes := make([]Note, len(rows))
	for i, r := range rows {
		notes[i] = Note{kind, types.String(r[0]), types.String(r[1]), types.String(r[2])}
	}
	return notes, err
}

// Enum returns the note of the named enum, or nil.
func (s *Schema) Enum(name string) (*Note, error) {
	notes, err := s.Notes(EnumNote)
	for _, note := range notes {
		if strings.EqualFold(note.Name, name) {
			return &note, nil
		}
	}
	return nil, err
}
