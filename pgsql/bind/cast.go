package bind

import (
	"cmp"
	"slices"

	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// affinities are the types whose names have their own meaning in SQLite's CAST.
var affinities = []types.OID{types.Unknown, types.Int2, types.Int4, types.Int8, types.Float4,
	types.Float8, types.Numeric, types.Text, types.Varchar, types.Char}

// cast binds CAST(x AS t) or x::t. The special forms come first, because each binds the operand in its own
// way.
func (b *binder) cast(n *syntax.Cast) value {
	b.checkSchema(syntax.Span{From: n.Type.From, To: min(n.Type.From+3, n.Type.To)}, 2)
	if v, ok := b.nestedArray(n); ok {
		return v
	}
	if v, ok := b.referenceSet(n); ok {
		return v
	}
	if v, ok := b.routineOID(n); ok {
		return v
	}
	if v, ok := b.domainCast(n); ok {
		return v
	}

	return b.rulesFor(types.Named(n.Type.Name)).plainCast(n)
}

// plainCast binds a cast that is none of the special forms of [binder.cast]. A CAST that is valid in both
// dialects keeps SQLite's meaning, unless the session, the operand or the type calls for PostgreSQL's.
func (b looseTyping) plainCast(n *syntax.Cast) value {
	v := b.expr(n.X)
	to := types.Named(n.Type.Name)
	if bits := routine.Builtin(b.Schema, n.Type.Name); bits.IsBits() && b.databaseIsPostgreSQL() {
		return b.bitCast(n, v, bits)
	} else if v.IsBits() && to.IsInteger() {
		return b.bitCast(n, v, to)
	}

	enum := ""
	if b.isEnum(n.Type.Name, to) {
		enum = n.Type.Name
	}

	kept := traits{fractional: (!n.Standard || v.fractional) && to.Is(types.Numeric, types.Float4, types.Float8),
		mailTime: v.mailTime && to.Is(types.Timestamp)}
	asPostgreSQL := !n.Standard || b.sessionIsPostgreSQL() || !slices.Contains(affinities, to.OID) ||
		v.isStrict() && to.Known() || enum != "" || v.fractional && v.Is(types.Numeric) && to.Is(types.Numeric) ||
		to.Is(types.Numeric) && (to.Sized || b.untypedIsPostgreSQL())
	if !asPostgreSQL {
		if to = types.Declared(n.Type.Name); v.isParam() && (to.IsNumber() || to.IsText()) {
			b.coerce(v, to)
		} else {
			b.coerce(v, types.Type{})
		}
		return value{Type: to.Unsized(), name: v.name, traits: kept}
	}

	if !to.Known() { // an enum, or another type that is stored as text
		to = text
		b.checkCatalogType(n)
	}

	if to.IsMoment() && !to.Is(types.Date) {
		v = v.asTime()
	}

	v = b.convert(v, to)
	if n.Standard {
		b.Replace(n, "("+b.sql(v)+")")
	} else {
		b.Replace(n, b.sql(v))
	}

	if v.name == "" {
		v.name = to.Info().Name
	}
	return value{Type: v.Type, name: v.name, constant: v.constant, enum: enum, traits: kept}
}

// bitCast binds a cast to or from a bit string in a query on the catalogue. Programs make the keys of
// advisory locks in this way.
func (b looseTyping) bitCast(n *syntax.Cast, v value, to types.Type) value {
	if v.open {
		v = b.coerce(v, text)
	}
	b.Replace(n, pgfunc.CastSQL(b.sql(v), cmp.Or(v.Type, text).Exact(), to.Exact(), pgfunc.Explicit, pgfunc.UTC))
	return value{Type: to, name: cmp.Or(v.name, to.Info().Name)}
}

// isEnum reports whether a name means a user's enum. t is the built-in type of that name, which comes
// first if it is known.
func (b *binder) isEnum(name string, t types.Type) bool {
	return !t.Known() && pgsql.Must(b.Schema.Enum(name)) != nil
}

// convert casts a value.
func (b *binder) convert(v value, to types.Type) value { return b.rulesFor(to).castValue(v, to) }

// castValue rewrites a bound value as an explicit cast does. It converts a constant at once, and uses
// plain SQLite expressions where they give the same result.
func (b looseTyping) castValue(v value, to types.Type) value {
	if to.Is(types.Numeric) {
		v = b.number(v)
	}
	if v.open {
		v = b.coerce(v, to)
	}
	if v.looseMember() && !to.IsNumber() {
		b.Replace(v.node, v.member.text())
	}
	if v.IsReference() && to.IsText() {
		v = b.referenceName(v)
	}

	from := v.decimal()
	x := b.sql(v)
	if to.Is(types.Numeric) && !to.Sized && from.Is(types.Numeric) && from.Sized {
		to = scaled(to, from.Scale)
	}

	switch zone := b.zoneOf(from, to); {
	case to.IsReference() && !from.IsReference():
		b.useCatalog()
		b.Replace(v.node, call("reference", x, literal(to.String())))
		v.constant = nil
	case from.Is(types.RegProc) && to.Is(types.ObjectID) && b.plan.System:
		b.Replace(v.node, call("to_regproc", x))
		v.constant = nil
	case to.Is(types.RegProc):
		b.Wrap("replace(", v.node, ", 'pg_catalog.', '')")
	case v.constant != nil:
		constant, err := types.Cast(v.constant, from.In(zone), to.In(zone))
		b.check(v.node, err)
		v = b.set(v, constant)
	case zone != nil:
		b.rewrite(v, func(x string) string {
			return callIn(zone, "cast", x, literal(from.String()), literal(to.String()))
		})
	case x != "NULL":
		b.rewrite(v, func(x string) string { return conversion(x, from, to) })
	}

	v.Type = to
	v.member = nil
	v.neutral = false
	return v
}

// conversion returns the SQL for casting x.
func conversion(x string, from, to types.Type) string {
	plain := from.IsText() || from.IsInteger() || from.Is(types.Unknown, types.UUID, types.JSON)
	switch same := from.OID == to.OID; {
	case to.Sized && (!same || to.Size != 0 || !to.Is(types.Numeric)):
	case same && from.Rigor == types.Strict, from.IsJSON() && to.IsJSON(),
		from.IsInteger() && to.Is(types.Int8, types.Numeric, types.ObjectID),
		from.Is(types.Timestamp, types.Timestamptz) && to.Is(types.Timestamp, types.Timestamptz) &&
			from.Rigor < types.Verbatim,
		from.IsText() && to.IsText() && from.Rigor == types.Strict, same &&
			to.Rigor != types.Strict:
		return x
	case to.IsText() && plain:
		return "CAST(" + x + " AS TEXT)"
	case to.IsText() && from.Is(types.JSONB):
		return call("jsonb", x)
	case to.Is(types.Float4, types.Float8) && from.IsNumber():
		return "CAST(" + x + " AS REAL)"
	case to.Is(types.Date) && from.IsMoment() && from.Rigor == types.Strict:
		return "substr(" + x + ", 1, 10)"
	case to.Is(types.Date) && (from.IsMoment() || from.Rigor != types.Strict || !from.Known()):
		return "date(" + x + ", 'auto')"
	case to.IsMoment() && from.Is(types.Date):
		return "datetime(" + x + ", 'auto')"
	}

	return call("cast", x, literal(from.String()), literal(to.String()))
}

// referenceName converts a regclass, regtype or regproc to its printed name.
func (b *binder) referenceName(v value) value {
	b.Replace(v.node, call("reference_name", b.sql(v), literal(v.String())))
	v.Type = text
	return v
}
