package routine

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// PostgreSQL searches pg_catalog first, unless the search path lists it later. So a built-in function hides
// a user's one with the same parameters. Stored sources of earlier releases rely on the opposite, and keep
// it. A new source therefore names pg_catalog where it means the built-in function.

// outsideCatalog lists the built-in functions that PostgreSQL does not have in pg_catalog, apart from uuid-ossp's.
var outsideCatalog = syntax.NewKeywords(`crypt digest gen_random_bytes gen_salt hmac levenshtein similarity unaccent
	ilike like trim partition_hash partition_remainder`)

// IsHidden reports whether a call without a schema means a built-in function in place of the routine.
func (r *Routine) IsHidden(s *schema.Schema) bool {
	name := namespace.Bare(r.Name)
	if s.Path.PrecedesCatalog(r.Name) || outsideCatalog.Has(name) || strings.HasPrefix(name, "uuid_") {
		return false
	}

	isSame := func(p Param, builtIn pgfunc.Param) bool {
		return p.Default == "" && !isUserType(p.Type) && builtIn.Type.Known() && builtinType(p.Type).OID == builtIn.Type.OID
	}
	return r.Aggregate == nil && slices.ContainsFunc(pgfunc.Overloads(name), func(o pgfunc.Overload) bool {
		return o.Kind == pgfunc.Scalar && !o.Late && slices.EqualFunc(r.Inputs(), o.Params, isSame)
	})
}

// qualifyBuiltIns writes pg_catalog before the functions in a source that hide all users' ones of their names.
func qualifyBuiltIns(s *schema.Schema, source string) string {
	hides := func(name string) bool {
		if !pgfunc.Exists(name) {
			return false
		}
		own := OnPath(s, name)
		return own != nil && !slices.ContainsFunc(own, func(r *Routine) bool { return !r.IsHidden(s) })
	}

	tokens := NewCursor(source).Tokens
	hasNamedArgument := slices.ContainsFunc(tokens, func(t syntax.Token) bool { return t.Is("=>") || t.Is(":=") })
	if hasNamedArgument || !slices.ContainsFunc(tokens, func(t syntax.Token) bool { return hides(t.Folded()) }) {
		return source
	}

	return namespace.Rewrite(source, func(kind namespace.Kind, written string) string {
		if kind == namespace.Function && hides(written) {
			return namespace.Join("pg_catalog", written)
		}
		return written
	})
}
