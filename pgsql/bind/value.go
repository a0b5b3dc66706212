package bind

import (
	"encoding/hex"
	"math"
	"slices"
	"strings"
	"time"

	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

var (
	text      = types.Of(types.Text)
	boolean   = types.Of(types.Bool)
	integer   = types.Of(types.Int4)
	bigint    = types.Of(types.Int8)
	float     = types.Of(types.Float8)
	numeric   = types.Of(types.Numeric)
	date      = types.Of(types.Date)
	timestamp = types.Of(types.Timestamp)
	zoned     = types.Of(types.Timestamptz)
	interval  = types.Of(types.Interval)
	jsonb     = types.Of(types.JSONB)
)

// value is what is known of an expression.
type value struct {
	types.Type
	node     syntax.Node
	name     string  // as a column of a result
	open     bool    // a string, NULL or parameter that takes the type of its place
	param    int     // its number, if it is one
	constant any     // its stored form, if it is a literal
	neutral  bool    // it is of neither dialect, as a number is: the rigor of others counts
	column   bool    // it is one, with SQLite's affinity
	required bool    // it is never NULL
	member   *member // if it is of ->>
	enum     string  // the name of its type, if that is one
	fields   []value // of a row
	width    *schema.Width
}

// shared returns a type of what both dialects have.
func (b *binder) shared(oid types.OID) types.Type {
	if b.strict() {
		return types.Of(oid)
	}
	return types.Type{OID: oid, Rigor: types.Lenient}
}

// exact reports whether a value is of PostgreSQL's, so that SQLite's meaning cannot be wanted.
func (v value) exact() bool { return v.Known() && v.Rigor == types.Strict }

// derived returns a type of what is computed of some values: PostgreSQL's, if one of them is.
func (b *binder) derived(oid types.OID, from ...value) value {
	if slices.ContainsFunc(from, func(v value) bool {
		return v.exact() && !v.neutral || slices.ContainsFunc(v.fields, value.exact)
	}) {
		return value{Type: types.Of(oid)}
	}
	return value{Type: b.shared(oid)}
}

// rewrite has a value be a function of itself; a subquery, in each of its rows.
func (b *binder) rewrite(v value, function func(sql string) string) {
	if sub, ok := v.node.(*syntax.Subquery); ok && sub.Keyword == "" && function("") != "" {
		b.Replace(sub, overRows("SELECT * FROM "+b.Text(sub), function("pg_value")))
	} else {
		b.Replace(v.node, function(b.sql(v)))
	}
}

// literal writes a stored value.
func literal(v any) string {
	switch v := v.(type) {
	case nil:
		return "NULL"
	case string:
		return syntax.QuoteText(v)
	case []byte:
		return "x'" + hex.EncodeToString(v) + "'"
	case float64:
		if s := types.String(v); math.IsInf(v, 0) {
			return strings.Replace(s, "Infinity", "9e999", 1)
		} else if !strings.ContainsAny(s, ".e") {
			return s + ".0"
		}
	}
	return types.String(v)
}

// call writes that of a function of package builtin.
func call(name string, args ...string) string {
	return builtin.Prefix + name + "(" + strings.Join(args, ", ") + ")"
}

func (b *binder) sql(v value) string { return b.Text(v.node) }

func (b *binder) sqls(values []value) []string {
	written := make([]string, len(values))
	for i, v := range values {
		written[i] = b.sql(v)
	}
	return written
}

// set has a literal be another.
func (b *binder) set(v value, constant any) value {
	if written := literal(constant); written != literal(v.constant) {
		b.Replace(v.node, written)
	}
	v.constant = constant
	return v
}

// coerce gives an open value the type of its place. Others stay what they are.
func (b *binder) coerce(v value, to types.Type) value {
	if v.member != nil && v.exact() && (to.IsNumber() || to.Is(types.Bool)) {
		b.Replace(v.node, v.member.native())
		return value{node: v.node}
	}
	if !v.open {
		return v
	}
	v.open, v.Type = false, to.Unsized()
	written, isText := v.constant.(string)
	switch {
	case v.param > 0 && b.plan.Params[v.param-1].Known():
		v.Type = b.plan.Params[v.param-1]
	case v.param > 0 && (!to.Known() || to.IsText() && to.Rigor == types.Verbatim):
		b.plan.Params[v.param-1] = types.Of(types.Any)
	case v.param > 0:
		b.plan.Params[v.param-1] = v.Type
	case !isText:
	case to.IsNumber() && to.Rigor != types.Strict: // SQLite converts it, where it does
		v.Type = types.Type{}
	case written == "now" && to.IsMoment() && to.Rigor == types.Strict:
		b.Replace(v.node, "CURRENT_TIMESTAMP")
		return b.convert(value{Type: zoned, node: v.node}, to)
	default:
		constant, err := to.In(b.Zone).Accept(written)
		b.check(v.node, err)
		if v = b.set(v, constant); !to.Holds(constant) {
			v.Type = types.Type{}
		}
	}
	if to.IsReference() {
		v.Type = text
		return b.convert(v, to)
	}
	return v
}

// ladders are the types that mix; each goes into those behind it.
var ladders = [][]types.OID{
	{types.Int2, types.Int4, types.Int8, types.ObjectID, types.RegClass, types.RegType,
		types.Numeric, types.Float4, types.Float8},
	{types.Date, types.Timestamp, types.Timestamptz},
	{types.Byte, types.RegProc, types.Char, types.Name, types.Varchar, types.Text},
	{types.JSON, types.JSONB},
}

func wider(a, b types.Type) types.Type {
	if a.IsArray() && b.IsArray() && a.OID != b.OID {
		return wider(a.Element(), b.Element()).Array()
	}
	for _, ladder := range ladders {
		if i, j := slices.Index(ladder, a.OID), slices.Index(ladder, b.OID); i >= 0 && j >= 0 {
			return types.Of(ladder[max(i, j)])
		}
	}
	if a.OID == b.OID {
		return types.Of(a.OID)
	}
	return types.Type{}
}

// scale returns how many decimal places a number has at most, if that is known.
func (v value) scale() (places int32, known bool) {
	if v.Is(types.Numeric) && v.Sized || v.IsInteger() || v.open && v.param == 0 &&
		v.constant == nil {
		return v.Scale, true
	}
	return 0, false
}

// maxScale bounds the decimal places of what is computed.
const maxScale = 300

func scaled(t types.Type, places int32) types.Type {
	return types.Type{OID: t.OID, Rigor: t.Rigor, Sized: true, Scale: places}
}

// decimals takes literals with a point for numeric, as PostgreSQL does, beside a value that is no
// float of SQLite's.
func decimals(values []value) {
	if !slices.ContainsFunc(values, func(v value) bool {
		return v.Is(types.Numeric) ||
			v.exact()
	}) {
		return
	}
	for i, v := range values {
		if v.neutral && v.Is(types.Float8) && v.Sized {
			values[i].OID = types.Numeric
		}
	}
}

// common returns the type that values have together; text, if all are open.
func (b *binder) common(values ...value) types.Type {
	decimals(values)
	t, typed := b.shared(types.Text), false
	rigor, ruled := t.Rigor, false
	places, sized := int32(0), true
	for _, v := range values {
		scale, known := v.scale()
		places, sized = max(places, scale), sized && known
		if v.open {
			continue
		}
		if !v.Known() {
			v.Rigor = b.shared(v.OID).Rigor
		}
		if !typed {
			t, typed = v.Type, true
		}
		if t = wider(t, v.Type); !v.neutral && (!ruled || v.Rigor > rigor) {
			rigor, ruled = v.Rigor, true
		}
	}
	if t.Rigor = rigor; t.Is(types.Numeric) && sized {
		return scaled(t, places)
	}
	return t
}

// unify brings values to their common type, and returns that.
func (b *binder) unify(values []value) types.Type {
	if slices.ContainsFunc(values, value.IsNumber) || slices.ContainsFunc(values, value.isBool) {
		for i, v := range values {
			if v.member != nil {
				values[i] = b.coerce(v, numeric)
			}
		}
	}
	t := b.common(values...)
	if t.Is(types.Int4) && t.Rigor != types.Strict && slices.ContainsFunc(values, value.isParam) {
		t.OID = types.Int8
	}
	result := t
	for i, v := range values {
		if t.IsZoned() && !v.open && b.zoneOf(v.Type, t) != nil {
			v = b.instant(v)
		} else if v.Is(types.Date) && t.IsMoment() && t.OID != v.OID && t.Rigor < types.Verbatim &&
			v.node != nil {
			v = b.convert(v, t)
		}
		if values[i] = b.coerce(v, t); !values[i].Known() {
			result = types.Type{}
		}
	}
	return result
}

func (v value) isBool() bool  { return v.Is(types.Bool) }
func (v value) isParam() bool { return v.param > 0 }

// assign makes a value fit for a column.
func (b *binder) assign(v value, to types.Type) {
	if v.open && v.isParam() && to.Known() && b.uses[b.tree.Text(v.node)] == 1 {
		b.plan.Params[v.param-1] = to // it is fitted when it is bound
		return
	}
	if v.open && !v.isParam() && v.constant == nil {
		return
	}
	if to.Is(types.Numeric) && to.Sized && v.constant != nil {
		v = b.number(v)
	}
	v = b.coerce(v, to)
	places, known := v.scale()
	rounds := to.Is(types.Numeric) && to.Sized && (!known || places > to.Scale)
	zone := b.zoneOf(v.Type, to)
	switch checks := to.Known() && to.Rigor == types.Strict; {
	case v.constant != nil && checks:
		constant, err := types.Assign(v.constant, v.decimal().In(zone), to.In(zone))
		b.check(v.node, err)
		b.set(v, constant)
	case v.constant != nil && rounds:
		b.set(v, types.Round(v.constant, int(to.Scale)))
	case v.IsMoment() && to.IsMoment() && (checks || v.exact() && to.Rigor == types.Lenient) &&
		(b.stored || !to.Sized):
		b.convert(v, to.Unsized())
	case checks && !b.stored && !fits(v, to):
		b.Replace(v.node, Assignment(b.sql(v), v.Type, to, zone))
	case rounds && b.stored && !checks:
		b.Wrap("round(", v.node, ", "+literal(int64(to.Scale))+")")
	case rounds:
		b.Replace(v.node, call("round", b.sql(v), literal(int64(to.Scale))))
	}
}

// Assignment writes the conversion of an expression for a column. The zone may be nil.
func Assignment(sql string, from, to types.Type, zone *time.Location) string {
	if from.IsZoned() == to.IsZoned() {
		zone = nil
	}
	return callIn(zone, "assign", sql, literal(from.String()), literal(to.String()))
}

// fits reports whether all that a value may be is of a type.
func fits(v value, to types.Type) bool {
	switch {
	case v.Type == to && (v.column || v.isParam()):
		return true
	case to.Sized, to.IsInteger():
		return false
	}
	return v.IsText() && to.IsText() || v.OID == to.OID && (v.exact() || v.neutral)
}

// decimal returns the type that PostgreSQL gives the value.
func (v value) decimal() types.Type {
	both := []value{v, {Type: numeric}}
	decimals(both)
	return both[0].Type
}

// number reads a string literal that is a number as one.
func (b *binder) number(v value) value {
	if written, ok := v.constant.(string); ok && v.open {
		if n, err := numeric.Parse(written); err == nil {
			v = b.set(v, n)
			v.open, v.neutral, v.Type = false, true, b.numberType(n, written)
		}
	}
	return v
}

// numberType returns that of a literal.
func (b *binder) numberType(n any, written string) types.Type {
	if whole, ok := n.(int64); ok && integer.CheckRange(whole) == nil {
		return b.shared(types.Int4)
	} else if ok {
		return b.shared(types.Int8)
	}
	if strings.ContainsAny(written, "eE") {
		written = numeric.Format(n)
	}
	_, places, _ := strings.Cut(written, ".")
	scale := int32(min(len(places), maxScale))
	if b.strict() {
		return scaled(numeric, scale)
	}
	return scaled(b.shared(types.Float8), scale)
}
