package pgfunc

import (
	"slices"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// The first argument of these entries names a composite type.
var composites = []entry{
	define(":composite(text, any...) any", func(a Args) any {
		return pgsql.Must(a.kind(0).Pack(a[1:]))
	}).withNulls().needs(escaped),
	define(":attribute(text, any, int4) any", func(a Args) any { return a.fields()[a.position()] }),
	define(":with_attribute(text, any, int4, any) any", func(a Args) any {
		fields := a.fields()
		fields[a.position()] = a[3]
		return pgsql.Must(a.kind(0).Pack(fields))
	}).withNulls().needs(escaped),
	define(":null_attributes(text, any) int4", func(a Args) any { return countNulls(a.fields()) }).withNulls(),
}

// fields returns the fields of argument 1.
func (a Args) fields() []any { return pgsql.Must(a.kind(0).Unpack(a[1])) }

// position returns argument 2 as the index of a field.
func (a Args) position() int {
	if a.int(2) < 0 || a.int(2) >= len(a.kind(0).Fields()) {
		fail("42703", "the type has no attribute %d", a.int(2))
	}
	return a.int(2)
}

// compositeContext is [CastContext] for two composite types. Only a row without a type's name converts.
func compositeContext(from, to types.Type) Context {
	if sameLayout(from, to) || from.CompositeName() == "" && to.CompositeName() != "" {
		return Implicit
	}
	return Never
}

// sameLayout reports whether two types have the same OID and, if they are composite, the same name and
// types of fields.
func sameLayout(x, y types.Type) bool {
	return x.OID == y.OID && x.CompositeName() == y.CompositeName() &&
		slices.EqualFunc(x.Fields(), y.Fields(), func(f, g types.Field) bool { return sameLayout(f.Type, g.Type) })
}

// objectOf converts a composite value to JSON.
func objectOf(v any, t types.Type, zone *time.Location) document {
	values := pgsql.Must(t.Unpack(v))
	members := make([]member, len(values))
	for i, f := range t.Fields() {
		members[i] = member{f.Name, documentOf(values[i], f.Type, zone)}
	}
	return compact.object(members)
}

// composite is the reverse of objectOf.
func (d document) composite(t types.Type, zone *time.Location) any {
	bound(len(d)*len(t.Fields()), maxWork)
	return pgsql.Must(t.Pack(mapped(t.Fields(), func(f types.Field) any {
		return d.member(f.Name).convert(f.Type, zone)
	})))
}
