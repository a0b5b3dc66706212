// Package composite finds the composite types of a database. Its functions fail through [pgsql.Abort].
package composite

import (
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/types"
)

// NoteKind is the kind of note whose value is the [types.Type.Descriptor] of a composite type.
const NoteKind = "COMPOSITE"

// Note returns the note that stores a composite type.
func Note(t types.Type) schema.Note {
	return schema.Note{Kind: NoteKind, Name: t.CompositeName(), Value: t.Descriptor()}
}

// All returns the composite types.
func All(s *schema.Schema) (all []types.Type) {
	for _, n := range pgsql.Must(s.Notes(NoteKind)) {
		all = append(all, types.Described(n.Value))
	}
	return all
}

// Named returns the composite type of a name, or an array of it if the name ends with []. The result is
// unknown if there is none.
func Named(s *schema.Schema, name string) types.Type {
	element, isArray := strings.CutSuffix(name, "[]")
	for _, n := range pgsql.Must(s.Notes(NoteKind)) {
		if n.Name == element && isArray {
			return types.Described(n.Value).Array()
		} else if n.Name == element {
			return types.Described(n.Value)
		}
	}
	return types.Type{}
}
