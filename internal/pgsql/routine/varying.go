package routine

import (
	"slices"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Randoms lists PostgreSQL's functions that return a random value.
var Randoms = syntax.NewKeywords("random gen_random_uuid gen_random_bytes gen_salt uuid_generate_v1 uuid_generate_v1mc uuid_generate_v4 uuidv4 uuidv7")

var gauges = syntax.NewKeywords("currval lastval clock_timestamp timeofday")

// IsVolatileBuiltin reports whether one of PostgreSQL's functions has an effect, or may return another value at each call.
func IsVolatileBuiltin(name string) bool {
	return BuiltinsWithEffects.Has(name) || Randoms.Has(name) || gauges.Has(name)
}

// Varies reports whether a call may reach a write or a volatile built-in function, through routines and views.
// Otherwise repeating it gives the same result, unless another call has written what it reads.
// It fails through [pgsql.Abort].
func (r *Routine) Varies(s *schema.Schema) bool {
	e := Of(s).Effects(r)
	return e.varies || e.Lasts || HasVaryingView(s, r.Footprint(s).Reads)
}

// spellsVolatileCall reports whether a literal of a body, which EXECUTE may run, calls a volatile function.
func (s *Set) spellsVolatileCall(body string) bool {
	isVolatile := func(r *Routine) bool { return r.Volatility == "VOLATILE" }
	for _, t := range NewCursor(body).Tokens {
		if t.Kind != syntax.String {
			continue
		}

		for c := NewCursor(t.Value()); !c.Done(); c.At++ {
			if c.Peek(1).Is("(") && (IsVolatileBuiltin(c.Peek(0).Text) || slices.ContainsFunc(s.callable(namespace.At(c.Tokens, c.At)), isVolatile)) {
				return true
			}
		}
	}
	return false
}

// HasVaryingView is like [Routine.Varies] for the queries of the views among some relations.
func HasVaryingView(s *schema.Schema, relations Tables) bool {
	var e Effects
	seen := map[*Routine]bool{}
	for name := range relations {
		if t := pgsql.Must(s.Table(name)); t != nil && t.RelKind() == "v" {
			Of(s).addText(t.Source, &e, seen)
		}
	}
	return e.varies || e.Lasts
}
