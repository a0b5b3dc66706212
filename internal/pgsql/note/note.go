// Package note changes the notes of a database for the DDL of all dialects: comments, enums, domains,
// extensions and the names of sequences. Package schema reads them. Its functions fail through
// [pgsql.Abort].
package note

import (
	"fmt"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Store writes notes within a statement.
type Store struct {
	Schema func() *schema.Schema         // returns the current schema
	Exec   func(sql string, args ...any) // runs a statement in SQLite's dialect
}

func (s Store) exists() bool { return pgsql.Must(s.Schema().Table(schema.NotesTable)) != nil }

// Put adds or replaces a note.
func (s Store) Put(n schema.Note) {
	if !s.exists() {
		s.Exec(schema.CreateNotes)
	}
	s.Exec("REPLACE INTO "+schema.NotesTable+" VALUES (?, ?, ?, ?)", n.Kind, n.Name, n.Part, n.Value)
}

// change runs a statement on the notes, if there are any. format receives their table.
func (s Store) change(format string, args ...any) {
	if s.exists() {
		s.Exec(fmt.Sprintf(format, schema.NotesTable), args...)
	}
}

// Forget deletes a note.
func (s Store) Forget(n schema.Note) {
	s.change("DELETE FROM %s WHERE (kind, name, part) = (?, ?, ?)", n.Kind, n.Name, n.Part)
}

// SetComment sets the comment on an object, or on its part if that is not empty. An empty text removes it.
func (s Store) SetComment(object, part, text string) {
	n := schema.Note{Kind: schema.CommentNote, Name: object, Part: part, Value: text}
	if text == "" {
		s.Forget(n)
	} else {
		s.Put(n)
	}
}

// ofObject selects the comments on the object in the first argument, and on its parts.
const ofObject = " WHERE kind = '" + schema.CommentNote + "' AND name = ?1"

// DropComments deletes the comments on an object and its parts.
func (s Store) DropComments(object string) { s.change("DELETE FROM %s"+ofObject, object) }

// MoveComments makes the comments on an object and its parts follow its new name.
func (s Store) MoveComments(from, to string) {
	s.change("UPDATE OR REPLACE %s SET name = ?2"+ofObject, from, to)
}

// MovePartComment makes the comment on a column or a constraint follow its new name.
func (s Store) MovePartComment(object, from, to string) {
	s.change("UPDATE OR REPLACE %s SET part = ?3"+ofObject+" AND part = ?2", object, from, to)
}

// CopyPartComment copies the comment on a column to that of the same name in another table.
func (s Store) CopyPartComment(from, part, to string) {
	s.change("INSERT INTO %[1]s SELECT kind, ?3, part, value FROM %[1]s"+ofObject+" AND part = ?2", from, part, to)
}

// PutSequence records a sequence's name and the table that owns it.
func (s Store) PutSequence(q schema.Sequence) {
	s.ForgetSequence(q.Name)
	if q.Table != "" {
		s.ForgetSequenceOf(q.Table)
	}
	if q.Name != schema.SequenceName(q.Table, q.Column) {
		s.Put(schema.Note{Kind: schema.SequenceNote, Name: q.Name, Part: q.Table, Value: types.String(q.Last)})
	}
}

// ForgetSequence deletes the note of a sequence.
func (s Store) ForgetSequence(name string) {
	s.change("DELETE FROM %s WHERE kind = ? AND name = ?", schema.SequenceNote, name)
}

// ForgetSequenceOf deletes the note of the sequence that a table owns.
func (s Store) ForgetSequenceOf(table string) {
	s.change("DELETE FROM %s WHERE kind = ? AND part = ?", schema.SequenceNote, table)
}

// MoveSequenceOf makes the sequence that a table owns follow the table's new name.
func (s Store) MoveSequenceOf(from, to string) {
	s.change("UPDATE %s SET part = ? WHERE (kind, part) = (?, ?)", to, schema.SequenceNote, from)
}

// Labels returns the labels of an enum.
func Labels(enum *schema.Note) (labels []string) {
	for _, label := range pgsql.Must(types.Elements(enum.Value)) {
		labels = append(labels, types.String(label))
	}
	return labels
}

// LabelList returns the labels of an enum as a list of SQL literals.
func LabelList(enum *schema.Note) string {
	labels := Labels(enum)
	for i, label := range labels {
		labels[i] = syntax.QuoteText(label)
	}
	return strings.Join(labels, ", ")
}

// LabelIndex returns the position of a label that must exist.
func LabelIndex(labels []string, label string) int {
	at := slices.Index(labels, label)
	if at < 0 {
		pgsql.Abort(pgsql.Errorf("22023", "%q is not an existing enum label", label))
	}
	return at
}
