package routine

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/composite"
	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// This file finds functions and types on the search path. Its functions fail through [pgsql.Abort].

// OnPath returns the routines that a written name may mean. One hides those in later schemas that
// have the same inputs.
func OnPath(s *schema.Schema, written string) (found []*Routine) {
	if !s.IsPostgreSQL() {
		return nil
	}
	for _, stored := range s.Path.Candidates(Permanent(written)) {
		earlier := found
		for _, r := range Of(s).Named(stored) {
			if !slices.ContainsFunc(earlier, r.HasInputsOf) {
				found = append(found, r)
			}
		}
	}
	return found
}

// Permanent removes pg_temp from the written name of a routine or a type, which is never temporary.
func Permanent(written string) string {
	if space, bare := namespace.Split(written); space == namespace.Temporary {
		return bare
	}
	return written
}

// HasInputsOf reports whether two routines take the same types.
func (r *Routine) HasInputsOf(other *Routine) bool {
	return slices.EqualFunc(r.Inputs(), other.Inputs(), func(a, b Param) bool { return a.Type == b.Type })
}

// StoredType returns the stored name of a written type, which may be an array. A built-in type is in
// every schema, as that of an extension may be.
func StoredType(s *schema.Schema, written string) string {
	written = ownBit(s, written)
	space, bare := namespace.Split(written)
	if !s.IsPostgreSQL() || space == "" && s.Path.IsHome() {
		return written
	}
	if namespace.IsSystem(space) || builtinType(bare).Known() {
		return bare
	}
	element := strings.TrimRight(written, "[]")
	return resolveName(s, namespace.Type, Permanent(element)) + written[len(element):]
}

func resolveName(s *schema.Schema, kind namespace.Kind, written string) string {
	return s.Path.Resolve(written, func(stored string) bool { return exists(s, kind, stored) })
}

// exists reports whether there is an object with a stored name. Each relation is also a type.
func exists(s *schema.Schema, kind namespace.Kind, stored string) bool {
	if kind == namespace.Function {
		return Of(s).Named(stored) != nil
	}
	if t := pgsql.Must(s.Table(stored)); t != nil && t.Name == stored {
		return true
	}
	return kind == namespace.Type && slices.Contains(UserTypes(s), stored)
}

// UserTypes returns the stored names of the types that users have created.
func UserTypes(s *schema.Schema) (names []string) {
	for _, kind := range []string{composite.NoteKind, schema.EnumNote, schema.DomainNote} {
		for _, n := range pgsql.Must(s.Notes(kind)) {
			names = append(names, n.Name)
		}
	}
	return names
}

// ToHome returns a source that means on the home path what the given one means on that of s.
func ToHome(s *schema.Schema, source string) string {
	if !s.IsPostgreSQL() {
		return source
	}

	source = qualifyBuiltIns(s, source)
	if s.Path.IsHome() {
		return source
	}
	return namespace.Rewrite(source, func(kind namespace.Kind, written string) string {
		if namespace.Bare(written) != written || s.Temporary != "" && exists(s, kind, s.Temporary+written) {
			return written
		}
		if kind == namespace.Function {
			requireOneSchema(s, written)
		}
		return resolveName(s, kind, written)
	})
}

// InOneSchema reports whether routines of one name are all in the same schema.
func InOneSchema(found []*Routine) bool {
	return !slices.ContainsFunc(found, func(r *Routine) bool { return r.Name != found[0].Name })
}

// requireOneSchema refuses the name of a function if its arguments would decide between schemas.
func requireOneSchema(s *schema.Schema, written string) {
	if !InOneSchema(OnPath(s, written)) {
		pgsql.Abort(pgsql.Unsupported("a definition that calls "+written+"(), which several schemas of the search path have,",
			"write the function's schema before its name"))
	}
}

// FromHome returns a source that means on every path what the given one means on the home path.
func FromHome(s *schema.Schema, source string) string {
	if len(s.Path.All) <= 1 {
		return source
	}
	return namespace.Rewrite(source, func(kind namespace.Kind, written string) string {
		if exists(s, kind, written) {
			return s.Path.Full(written)
		}
		return written
	})
}

// FullType returns a name that means a canonical type on the path of s.
func FullType(s *schema.Schema, canonical string) string {
	if s.Path.IsHome() || !isUserType(canonical) {
		return canonical
	}
	return renamedType(canonical, s.Path.Full)
}

// Drop returns a statement that drops the routine and its dependents, on the path of s.
func (r *Routine) Drop(s *schema.Schema) string {
	var inputs []string
	for _, p := range r.Inputs() {
		inputs = append(inputs, FullType(s, p.Type))
	}
	return "DROP ROUTINE IF EXISTS " + namespace.SQL(s.Path.Full(r.Name)) + "(" + strings.Join(inputs, ", ") + ") CASCADE"
}

// renamedType applies rename to the stored name in the canonical name of a user's type.
func renamedType(canonical string, rename func(string) string) string {
	name := syntax.Tokens(canonical)[0]
	return syntax.Identifier(rename(name.Value())) + canonical[name.End():]
}

// WithSources returns a copy of the routine in which edit has changed the defaults and an inline body.
// PostgreSQL resolves their names when the routine is created.
func (r *Routine) WithSources(edit func(string) string) *Routine {
	edited := *r
	edited.Params = slices.Clone(r.Params)
	for i, p := range r.Params {
		if p.Default != "" {
			edited.Params[i].Default = edit(p.Default)
		}
	}
	if r.Inline {
		edited.Body = edit(r.Body)
	}
	return &edited
}

// RenameTypes applies rename to the stored names of the users' types in the routine's signature.
func (r *Routine) RenameTypes(rename func(string) string) {
	for i, p := range r.Params {
		if isUserType(p.Type) {
			r.Params[i].Type = renamedType(p.Type, rename)
		}
	}
	if a := r.Aggregate; a != nil && isUserType(a.State) {
		r.Aggregate = &Aggregate{State: renamedType(a.State, rename), Initial: a.Initial}
	}
	if isUserType(r.Returns) {
		r.Returns = renamedType(r.Returns, rename)
	}
}
