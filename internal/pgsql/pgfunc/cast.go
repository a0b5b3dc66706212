package pgfunc

import (
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Context says where PostgreSQL applies a cast.
type Context uint8

// The contexts, each of which also allows the casts of the earlier ones.
const (
	Implicit   Context = iota // in any expression
	Assignment                // to a column or a variable
	Explicit
	Never
)

// ladders lists types that convert implicitly to later ones, and by assignment to earlier ones.
var ladders = [][]types.OID{
	{types.Int2, types.Int4, types.Int8, types.Numeric, types.Float4, types.Float8},
	{types.Int2, types.Int4, types.Int8, types.ObjectID},
	{types.Date, types.Timestamp, types.Timestamptz},
	{types.Time, types.Interval},
	{types.CIDR, types.Inet},
}

// CastContext returns where a value of one type converts to another.
func CastContext(from, to types.Type) Context {
	if from.OID == to.OID && from.Descriptor() != to.Descriptor() {
		return compositeContext(from, to)
	} else if from.OID == to.OID || !from.Known() {
		return Implicit
	} else if from.IsArray() && to.IsArray() {
		return CastContext(from.Element(), to.Element())
	}
	for _, ladder := range ladders {
		if i, j := slices.Index(ladder, from.OID), slices.Index(ladder, to.OID); i >= 0 && j > i {
			return Implicit
		} else if i >= 0 && j >= 0 {
			return Assignment
		}
	}
	switch {
	case to.IsText() && (from.IsText() || from.Is(types.CIText, types.Byte)), from.IsBits() && to.IsBits():
		return Implicit
	case category(to) == "S", from.IsJSON() && to.IsJSON(), from.IsText() && to.Is(types.Byte),
		from.Is(types.Timestamp, types.Timestamptz) && to.Is(types.Time):
		return Assignment
	case category(from) == "S", from.Is(types.JSONB) && (to.IsNumber() || to.Is(types.Bool)),
		from.Is(types.Bit, types.Int4, types.Int8) && to.Is(types.Bit, types.Int4, types.Int8),
		from.Is(types.Hstore) && to.IsJSON(),
		from.Is(types.Bool, types.Int4) && to.Is(types.Bool, types.Int4):
		return Explicit
	}
	return Never
}

// CastSQL returns the SQL that converts x. An assignment refuses a text that a cast would cut. zone
// is the SQL of the session's time zone.
func CastSQL(x string, from, to types.Type, context Context, zone string) string {
	printed := from.IsText() && !from.Is(types.Char) || from.Is(types.Numeric, types.UUID,
		types.JSON, types.JSONB, types.Date, types.Time, types.Timestamp, types.CIText, types.CIDR)
	switch sized := from.Size == to.Size && from.Scale == to.Scale && from.Sized == to.Sized; {
	case x == "NULL", sameLayout(from, to) && (sized || !to.Sized && !to.Is(types.Char)):
		return x
	case to.Sized:
	case from.Is(types.Hstore) && to.IsJSON():
		return asJSONB(EncodedSQL(x, from, UTC))
	case from.IsInteger() && to.Is(types.Int2, types.Int4) && CastContext(from, to) != Implicit:
		return checked(to.Info().Name, x)
	case from.IsInteger() && to.IsInteger(), from.IsBits() && to.IsBits(), printed && category(to) == "S",
		from.Is(types.Float4) && to.Is(types.Float8), from.Is(types.JSONB) && to.Is(types.JSON),
		from.Is(types.Timestamp, types.Timestamptz) && to.Is(types.Timestamp, types.Timestamptz) &&
			zone == UTC:
		return x
	case from.IsInteger() && (to.Is(types.Numeric) || to.IsText()):
		return "CAST(" + x + " AS TEXT)"
	case (from.Is(types.Interval, types.Bytea) || from.Element().Is(types.Interval)) && to.IsText():
		return "pg_styled(" + x + ", " + TypeName(from) + ")"
	case from.IsInteger() && to.Is(types.Float8):
		return "CAST(" + x + " AS REAL)"
	case from.Is(types.Char) && to.IsText() && !to.Is(types.Char):
		return "rtrim(" + x + ")"
	case to.Is(types.Date) && (from.Is(types.Timestamp) || from.Is(types.Timestamptz) && zone == UTC):
		return "substr(" + x + ", 1, 10)"
	}
	if from.IsText() && (to.IsMoment() || to.Element().IsMoment()) {
		x = "pg_month_first(" + x + ")"
	}
	function := "pg_cast_any_text_text_text("
	if context == Assignment {
		function = "pg_assign_any_text_text_text("
	}
	if from.IsZoned() == to.IsZoned() && (!to.IsZoned() || to.Fields() == nil) {
		zone = UTC
	}
	return function + x + ", " + TypeName(from) + ", " + TypeName(to) + ", " + zone + ")"
}

// UTC is the SQL of that time zone.
const UTC = "'UTC'"

// TypeName returns the SQL that names a type to a body.
func TypeName(t types.Type) string { return syntax.QuoteText(nameOf(t)) }

func nameOf(t types.Type) string {
	if t.Descriptor() != "" {
		return t.Descriptor()
	} else if t.IsArray() && !t.IsVector() {
		return nameOf(t.Element()) + "[]"
	} else if t.Sized || t.Is(types.Byte) {
		return t.String()
	}
	return t.Info().Name
}

// plainTypes spares most calls the parsing of a type's name.
var plainTypes = func() map[string]types.Type {
	all := map[string]types.Type{}
	for _, info := range slices.Concat(types.All, types.Additional) {
		all[nameOf(types.Of(info.OID))] = types.Of(info.OID).Exact()
	}
	return all
}()

func typeNamed(name string) types.Type {
	if t, ok := plainTypes[name]; ok {
		return t
	} else if strings.HasPrefix(name, "{") {
		return types.Described(name)
	}
	return types.NamedExactly(name)
}

// The names of these entries begin with a character that no call can have.
var conversions = []entry{
	define(":cast(any, text, text, text) any", convertBy(types.Cast)).needs(conversionSize),
	define(":assign(any, text, text, text) any", convertBy(types.Assign)).needs(conversionSize),
	define(":print(any, text, text) text", func(a Args) any {
		return a.kind(1).In(a.zone(2)).Format(a[0])
	}).needs(func(a Args) int { return built(a.kind(1).FormatSize(a[0])) }),
	inline("num_nulls(any...) int4", "pg_count_nulls_any($*)"),
	define(":count_nulls(any...) int4", countNulls).withNulls(),
	define("num_nonnulls(any...) int4", func(a Args) any {
		return len(a) - countNulls(a).(int)
	}).withNulls(),
}

// inputsAndOutputs returns the functions that read and print a type, such as uuid_in. Their cstring
// is text here.
func inputsAndOutputs() (all []entry) {
	for prefix := range strings.FieldsSeq("uuid_ json_ jsonb_ inet_ text bool int2 int4 int8") {
		name := strings.TrimSuffix(prefix, "_")
		t := types.NamedExactly(name)
		all = append(all,
			inline(prefix+"in(text) "+name, "("+CastSQL("$1", types.Of(types.Text), t, Explicit, UTC)+")"),
			inline(prefix+"out("+name+") text", "("+PrintSQL("$1", t, UTC)+")"))
	}
	return all
}

// PrintSQL returns the SQL that applies a type's output function to x.
func PrintSQL(x string, t types.Type, zone string) string {
	if t.Is(types.Bool, types.Char, types.Inet) {
		return "pg_print_any_text_text(" + x + ", " + TypeName(t) + ", " + UTC + ")"
	}
	return CastSQL(x, t, types.Of(types.Text), Explicit, zone)
}

func countNulls(a Args) any {
	return len(a) - len(slices.DeleteFunc(slices.Clone(a), func(v any) bool { return v == nil }))
}

func convertBy(convert func(v any, from, to types.Type) (any, error)) func(Args) any {
	return func(a Args) any {
		zone := a.zone(3)
		return pgsql.Must(convert(a[0], a.kind(1).In(zone), a.kind(2).In(zone)))
	}
}

func conversionSize(a Args) int {
	text, from, to := a.text(0), a.kind(1), a.kind(2)
	switch {
	case to.IsArray() || from.IsArray() || to.Is(types.Composite):
		return built(from.Array().FormatSize(a[0])+to.Array().FormatSize(a[0])) + normalSize(text)
	case to.IsBits():
		return built(4*len(text) + int(to.Size))
	case to.Is(types.Hstore):
		return built(2*len(text)) + pairsSize(text)
	case to.Is(types.JSONB):
		return normalSize(text)
	}
	return built(from.FormatSize(a[0]))
}

// normalSize returns the memory needed to normalise a document, whose exponents become zeros.
func normalSize(text string) int {
	size := len(text)
	for i := 1; i < len(text); i++ {
		if text[i]|0x20 == 'e' && isDigit(text[i-1]) {
			rest := strings.TrimLeft(text[i+1:min(i+8, len(text))], "+-")
			zeros, _ := strconv.Atoi(rest[:len(rest)-len(strings.TrimLeft(rest, "0123456789"))])
			size += zeros
		}
	}
	return built(size) + 160*min(strings.Count(text, ":"), types.MaxElements)
}

func isDigit(c byte) bool { return c >= '0' && c <= '9' }
