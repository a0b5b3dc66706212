package types

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// OID is PostgreSQL's number of a type.
type OID uint32

// OIDs of the types that code refers to by name.
const (
	Unknown      OID = 0 // only the value tells
	Bool         OID = 16
	Bytea        OID = 17
	Byte         OID = 18 // "char"
	Name         OID = 19
	Int8         OID = 20
	Int2         OID = 21
	Int2Vector   OID = 22
	Int4         OID = 23
	RegProc      OID = 24
	Text         OID = 25
	ObjectID     OID = 26
	OIDVector    OID = 30
	JSON         OID = 114
	Float4       OID = 700
	Float8       OID = 701
	Char         OID = 1042
	Varchar      OID = 1043
	Date         OID = 1082
	Time         OID = 1083
	Timestamp    OID = 1114
	Timestamptz  OID = 1184
	Interval     OID = 1186
	Numeric      OID = 1700
	RegClass     OID = 2205
	RegType      OID = 2206
	UUID         OID = 2950
	JSONB        OID = 3802
	RegNamespace OID = 4089
	RegRole      OID = 4096
)

// Any is the type of a parameter whose context has no type, which occurs only in SQLite. It uses
// refcursor's OID: pgx sends any value for it, unlike for text, and asyncpg sends a string, unlike
// for 0 or "any".
const Any OID = 1790

// Info is a type's entry in the catalogue.
type Info struct {
	OID, Array OID
	Name, SQL  string
	Size       int16
	Category   string
}

// All lists the supported types, without their array types.
var All = []Info{
	{Bool, 1000, "bool", "boolean", 1, "B"},
	{Bytea, 1001, "bytea", "bytea", -1, "U"},
	{Byte, 1002, "char", `"char"`, 1, "Z"},
	{Name, 1003, "name", "name", 64, "S"},
	{Int8, 1016, "int8", "bigint", 8, "N"},
	{Int2, 1005, "int2", "smallint", 2, "N"},
	{Int2Vector, 1006, "int2vector", "int2vector", -1, "A"},
	{Int4, 1007, "int4", "integer", 4, "N"},
	{RegProc, 1008, "regproc", "regproc", 4, "N"},
	{Text, 1009, "text", "text", -1, "S"},
	{ObjectID, 1028, "oid", "oid", 4, "N"},
	{OIDVector, 1013, "oidvector", "oidvector", -1, "A"},
	{JSON, 199, "json", "json", -1, "U"},
	{Float4, 1021, "float4", "real", 4, "N"},
	{Float8, 1022, "float8", "double precision", 8, "N"},
	{Char, 1014, "bpchar", "character", -1, "S"},
	{Varchar, 1015, "varchar", "character varying", -1, "S"},
	{Date, 1182, "date", "date", 4, "D"},
	{Time, 1183, "time", "time without time zone", 8, "D"},
	{Timestamp, 1115, "timestamp", "timestamp without time zone", 8, "D"},
	{Timestamptz, 1185, "timestamptz", "timestamp with time zone", 8, "D"},
	{Interval, 1187, "interval", "interval", 16, "T"},
	{Numeric, 1231, "numeric", "numeric", -1, "N"},
	{RegClass, 2210, "regclass", "regclass", 4, "N"},
	{RegType, 2211, "regtype", "regtype", 4, "N"},
	{UUID, 2951, "uuid", "uuid", 16, "U"},
	{JSONB, 3807, "jsonb", "jsonb", -1, "U"},
	{RegNamespace, 4090, "regnamespace", "regnamespace", 4, "N"},
	{RegRole, 4097, "regrole", "regrole", 4, "N"},
}

var byOID, byName = func() (map[OID]Info, map[string]OID) {
	oids, names := map[OID]Info{}, map[string]OID{"int": Int4, "decimal": Numeric, "float": Float8}
	for _, t := range All {
		oids[t.OID], oids[t.Array], names[t.Name], names[t.SQL] = t, t, t.OID, t.OID
	}
	for _, t := range Additional {
		oids[t.OID], oids[t.Array] = t, t
	}
	oids[Composite], oids[compositeInfo.Array] = compositeInfo, compositeInfo
	names["char"], names["double"] = Char, Float8
	return oids, names
}()

// Rigor says how far the values of a column can be relied on to be of its type.
type Rigor uint8

// The rigors, from the strictest.
const (
	Strict   Rigor = iota // as in PostgreSQL: a value of another type is refused
	Lenient               // as in SQLite: a value of another type is kept unchanged
	Verbatim              // the column uses its own format, so text is not converted
	Counted               // the column holds times as numbers, and arithmetic treats them so
)

// Type is the type of a column, a parameter or an expression.
type Type struct {
	OID   OID
	Rigor Rigor
	Sized bool  // it has a Size, as varchar(9), timestamp(3) and numeric(10,2)
	Size  int32 // for a numeric, 0 means that only the scale is known
	Scale int32

	zone       *time.Location // see [Type.In]
	exact      bool           // see [Type.Exact]
	descriptor string         // see [Type.Descriptor]
}

// Of returns a type without a size.
func Of(oid OID) Type { return Type{OID: oid} }

// OfValue returns the type that corresponds to v's storage class.
func OfValue(v any) Type {
	switch v.(type) {
	case int64:
		return Of(Int8)
	case float64:
		return Of(Float8)
	case []byte:
		return Of(Bytea)
	}
	return Of(Text)
}

// Is reports whether the type is one of these.
func (t Type) Is(oids ...OID) bool { return slices.Contains(oids, t.OID) }

// Known reports whether the type is neither Unknown nor Any.
func (t Type) Known() bool { return !t.Is(Unknown, Any) }

// Listed reports whether the type is one of [All], or an array of one.
func (t Type) Listed() bool {
	info := byOID[t.OID]
	return info.OID != Unknown && (t.exact || !slices.Contains(Additional, info))
}

// IsInteger reports whether the values are whole numbers.
func (t Type) IsInteger() bool { return t.Is(Int2, Int4, Int8, ObjectID) }

// IsNumber reports whether the values are numbers.
func (t Type) IsNumber() bool { return t.IsInteger() || t.Is(Numeric, Float4, Float8) }

// IsText reports whether the type is a character string type.
func (t Type) IsText() bool { return t.Is(Text, Varchar, Char, Name) }

// IsMoment reports whether the values are days or points in time.
func (t Type) IsMoment() bool { return t.Is(Date, Timestamp, Timestamptz) }

// IsJSON reports whether the values are documents.
func (t Type) IsJSON() bool { return t.Is(JSON, JSONB) }

// IsReference reports whether the values are OIDs that are printed as object names.
func (t Type) IsReference() bool { return t.Is(RegClass, RegType, RegNamespace, RegRole) }

// IsVector reports whether the type is one of the catalogue's zero-based array types.
func (t Type) IsVector() bool { return t.Is(Int2Vector, OIDVector) }

// IsArray reports whether the values have elements.
func (t Type) IsArray() bool { return t.Element().Known() }

// Element returns the type of an array's elements.
func (t Type) Element() Type {
	switch info := byOID[t.OID]; t.OID {
	case Int2Vector:
		return Of(Int2)
	case OIDVector:
		return Of(ObjectID)
	case info.Array:
		t.OID = info.OID
		return t
	}
	return Type{}
}

// Array returns the type of arrays of t.
func (t Type) Array() Type {
	if !t.Known() {
		t.OID = Text
	}
	t.OID = byOID[t.OID].Array
	return t
}

// Unsized returns the type without its size.
func (t Type) Unsized() Type {
	return Type{OID: t.OID, Rigor: t.Rigor, zone: t.zone, exact: t.exact, descriptor: t.descriptor}
}

// Info returns the type's entry in the catalogue.
func (t Type) Info() Info {
	info := byOID[t.OID]
	if t.Known() && info.Array == t.OID {
		return Info{t.OID, 0, "_" + info.Name, info.SQL + "[]", -1, "A"}
	}
	return info
}

// Modifier returns the size as the protocol and the catalogue encode it, or -1 if there is none.
func (t Type) Modifier() int32 {
	switch {
	case t.IsArray():
		return t.Element().Modifier()
	case t.Sized && t.Is(Time, Timestamp, Timestamptz, Bit, Varbit):
		return t.Size
	case t.Size == 0:
		return -1
	case t.Is(Numeric):
		return t.Size<<16 | t.Scale + 4
	}
	return t.Size + 4
}

// Modified is the reverse of [Type.Modifier].
func Modified(oid OID, modifier int32) Type {
	switch t := Of(oid); {
	case modifier < 0:
		return t
	case t.IsArray():
		return Modified(t.Element().OID, modifier).Array()
	case t.Is(Numeric):
		return Type{OID: oid, Sized: true, Size: (modifier - 4) >> 16,
			Scale: (modifier - 4) & 0x7ff}
	case t.IsText():
		modifier -= 4
	}
	return Type{OID: oid, Sized: true, Size: modifier}
}

// String returns the type as format_type writes it.
func (t Type) String() string {
	name := t.Info().SQL
	switch {
	case t.descriptor != "":
		return cmp.Or(t.CompositeName(), "record") + strings.TrimPrefix(name, compositeInfo.SQL)
	case !t.Sized, t.Is(Float8):
		return name
	case t.IsArray():
		return t.Element().String() + "[]"
	case t.Is(Numeric):
		return fmt.Sprintf("%s(%d,%d)", name, t.Size, t.Scale)
	case t.IsText(), t.IsBits():
		return fmt.Sprintf("%s(%d)", name, t.Size)
	}
	return strings.Replace(name, " ", fmt.Sprintf("(%d) ", t.Size), 1)
}

// Named returns the type that PostgreSQL means by a name, if it is one of [All].
func Named(name string) Type {
	if strings.HasSuffix(name, "[]") {
		return Named(strings.TrimRight(name, "[] ")).Array()
	}
	before, rest, _ := strings.Cut(strings.ToLower(name), "(")
	sizes, after, _ := strings.Cut(rest, ")")
	t := Of(byName[strings.TrimSpace(before)+after])
	first, second, _ := strings.Cut(sizes, ",")
	size, err := strconv.ParseUint(strings.TrimSpace(first), 10, 24)
	scale, _ := strconv.ParseUint(strings.TrimSpace(second), 10, 10) // none: 0
	if err == nil && t.Is(Numeric, Varchar, Char, Time, Timestamp, Timestamptz) {
		t.Sized, t.Size, t.Scale = true, int32(size), int32(scale)
	}
	return t
}

// Declared returns the type of a column in a SQLite-style table. It follows the name's affinity
// (https://www.sqlite.org/datatype3.html section 3.1), unless the name is a type that SQLite lacks.
func Declared(name string) Type {
	t, upper := Named(name), strings.ToUpper(name)
	has := func(parts ...string) bool {
		return slices.ContainsFunc(parts, func(s string) bool { return strings.Contains(upper, s) })
	}
	switch {
	case name == "", upper == "ANY":
	case t.IsArray(), t.IsMoment(), t.IsJSON(), t.Is(Bool, Bytea, Time, UUID, Numeric):
	case t.Is(Varchar) && t.Sized:
	case strings.HasPrefix(upper, "DATETIME"), strings.HasPrefix(upper, "TIMESTAMP"):
		return Type{OID: Timestamp, Rigor: Verbatim}
	case strings.HasPrefix(upper, "TIME"):
		return Type{OID: Time, Rigor: Verbatim}
	case has("INT") && !has("INTERVAL"):
		t = Of(Int8)
	case has("BLOB"):
		t = Of(Bytea)
	case has("REAL", "FLOA", "DOUB"):
		t = Of(Float8)
	default:
		t = Of(Text)
	}
	t.Rigor = Lenient
	return t
}

// Holds reports whether a value is in a storage class that the type can be sent from.
func (t Type) Holds(v any) bool {
	switch v := v.(type) {
	case int64:
		return !t.Is(Bytea) && (!t.Is(Bool) || v == 0 || v == 1)
	case float64:
		return !t.Is(Bytea, Bool) && !t.IsInteger()
	case string:
		return !t.Is(Bytea, Bool) && (!t.IsNumber() || t.exact && !t.IsInteger())
	case []byte:
		return t.Is(Bytea)
	}
	return true
}
