package types

import (
	"errors"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"trivet/internal/pgsql/decimal"
	"trivet/internal/pgsql/hstore"
	"trivet/pgsql"
)

// OIDs of the types that only databases of the dialect postgresql have. PostgreSQL numbers citext
// and hstore when their extensions are created.
const (
	CIDR    OID = 650
	MacAddr OID = 829
	Inet    OID = 869
	CIText  OID = 16000
	Hstore  OID = 16004
)

// Additional lists the types that databases of the dialect postgresql have besides [All].
var Additional = []Info{
	{CIDR, 651, "cidr", "cidr", -1, "I"},
	{MacAddr, 1040, "macaddr", "macaddr", 6, "U"},
	{Inet, 1041, "inet", "inet", -1, "I"},
	{Bit, 1561, "bit", "bit", -1, "V"},
	{Varbit, 1563, "varbit", "bit varying", -1, "V"},
	{TSVector, 3643, "tsvector", "tsvector", -1, "U"},
	{TSQuery, 3645, "tsquery", "tsquery", -1, "U"},
	{RegConfig, 3735, "regconfig", "regconfig", 4, "N"},
	{CIText, 16001, "citext", "citext", -1, "S"},
	{Hstore, 16005, "hstore", "hstore", -1, "U"},
}

// Exact returns the type as a database of the dialect postgresql has it. Its stored forms lose
// nothing: a numeric is decimal text, a jsonb is normalised, and a float may be the text NaN. A
// char(n) is padded when it is printed or loses its size. Values of some types must be compared by
// their [Type.Collation].
func (t Type) Exact() Type {
	if t.Known() {
		t.exact, t.Rigor = true, Strict
	}
	return t
}

// IsExact reports whether the type is the result of [Type.Exact].
func (t Type) IsExact() bool { return t.exact }

// textAffinity precedes the names of types whose values SQLite would otherwise convert to numbers.
const textAffinity = "text_"

var (
	exactAliases = map[string]string{"dec": "numeric", "nchar": "char", "char varying": "varchar",
		"bit varying": "varbit"}
	floatBits = regexp.MustCompile(`^float\((1?\d|2[0-4])\)$`)
)

// NamedExactly is like [Named] for a database of the dialect postgresql. It also accepts the result
// of [Type.Declaration].
func NamedExactly(name string) Type {
	if strings.HasSuffix(name, "[]") {
		if element := NamedExactly(strings.TrimRight(name, "[] ")); element.Known() {
			return element.Array()
		}
		return Type{}
	}
	name = strings.TrimPrefix(strings.ToLower(name), textAffinity)
	stem, _, _ := strings.Cut(name, "(")
	if other, ok := exactAliases[stem]; ok {
		name = other + name[len(stem):]
	}
	for _, info := range Additional {
		t := Of(info.OID).Exact()
		if suffix, ok := strings.CutPrefix(name, info.Name); ok && suffix == "" {
			return t
		} else if ok && t.IsBits() && suffix[0] == '(' {
			return t.withLength(suffix)
		}
	}
	switch t := Named(name); {
	case name == compositeInfo.Name:
		return Of(Composite).Exact()
	case name == "interval(6)":
		return Of(Interval).Exact()
	case name == "char", name == "character":
		return Named("char(1)").Exact()
	case t.Is(Float8) && floatBits.MatchString(name):
		return Of(Float4).Exact()
	case t.Is(Numeric) && strings.Contains(name, "-"): // a negative scale
		return Type{}
	default:
		return t.Exact()
	}
}

// Declaration returns the name to give SQLite for a column of an exact type, or "" if any name of
// the type will do.
func (t Type) Declaration() string {
	if t.descriptor != "" {
		return textAffinity + t.Info().SQL
	}
	if t.Is(Numeric, JSON, JSONB, Name, Byte, Inet, CIDR, Bit, Varbit) {
		return textAffinity + strings.Trim(t.String(), `"`)
	}
	return ""
}

// parseExact is [Type.Parse] for an exact type.
func (t Type) parseExact(text string) (v any, err error) {
	defer pgsql.Recover(&err)
	switch {
	case t.IsInteger():
		return t.parseNumber(text)
	case t.IsText(), t.Is(CIText):
		return text, checkEncoding(text)
	case t.Is(Numeric):
		return pgsql.Must(decimal.Parse(text)).String(), nil
	case t.Is(Float4, Float8):
		return t.parseFloat(text)
	case t.Is(Bool):
		return parseBoolPrefix(text)
	case t.Is(TSVector, TSQuery, RegConfig):
		return t.normalSearch(text), checkEncoding(text)
	case t.IsBits():
		return parseBits(text)
	case t.Is(Composite):
		return t.parseComposite(text)
	case t.Is(Hstore):
		return hstore.Parse(text).String(), checkEncoding(text)
	case t.Is(JSONB):
		return normalJSON(text)
	case t.Is(Inet, CIDR, MacAddr):
		return t.parseAddress(text)
	case t.IsMoment(), t.Is(Time):
		return t.parseAnyTime(text)
	case t.Is(Interval):
		return parseAnySpan(text)
	case t.IsArray() && !strings.HasPrefix(strings.TrimSpace(text), "{"):
		return nil, pgsql.Errorf("22P02", "malformed array literal: %.60q", text)
	case t.IsArray():
		return convertArray(text, Type{}, t.Element().Unsized(), Cast)
	}
	t.exact = false
	return t.Parse(text)
}

func checkEncoding(text string) error {
	if !utf8.ValidString(text) || strings.IndexByte(text, 0) >= 0 {
		return pgsql.Errorf("22021", `invalid byte sequence for encoding "UTF8"`)
	}
	return nil
}

func parseBoolPrefix(text string) (any, error) {
	if start := strings.ToLower(strings.TrimSpace(text)); start != "" && start != "o" {
		for _, word := range []string{"true", "false", "yes", "no", "off"} {
			if strings.HasPrefix(word, start) {
				return parseBool(word)
			}
		}
	}
	return parseBool(text)
}

func (t Type) parseFloat(text string) (any, error) {
	f, err := strconv.ParseFloat(strings.TrimSpace(text), 8*int(t.Info().Size))
	mantissa, _, _ := strings.Cut(strings.ToLower(text), "e")
	switch {
	case errors.Is(err, strconv.ErrRange),
		err == nil && f == 0 && strings.ContainsAny(mantissa, "123456789"):
		return nil, t.outOfRange()
	case err != nil, strings.Contains(text, "_"):
		return nil, t.invalid(text)
	}
	return t.storedFloat(f)
}

// storedFloat returns the stored form of a float. SQLite has no NaN, but sorts text as PostgreSQL
// sorts NaN: after all numbers, and equal to itself.
func (t Type) storedFloat(f float64) (any, error) {
	switch narrow := float64(float32(f)); {
	case math.IsNaN(f):
		return "NaN", nil
	case !t.Is(Float4):
		return f, nil
	case math.IsInf(narrow, 0) && !math.IsInf(f, 0), narrow == 0 && f != 0:
		return nil, t.outOfRange()
	default:
		return narrow, nil
	}
}

// appendReal writes a float4 with the fewest digits that identify it.
func appendReal(into []byte, f float64) []byte {
	if size := math.Abs(f); size >= 1e6 || size < 1e-4 && size != 0 {
		return strconv.AppendFloat(into, f, 'e', -1, 32)
	}
	return strconv.AppendFloat(into, f, 'f', -1, 32)
}

// convertExact is like convert, for a cast to an exact type.
func convertExact(v any, from, to Type) (_ any, err error) {
	defer pgsql.Recover(&err)
	if !from.Known() {
		from = OfValue(v)
	}
	switch from = from.Exact(); {
	case from.Is(Char) && to.Is(Char):
		return from.padded(String(v)), nil
	case from.Is(Composite) && to.Is(Composite) && from.descriptor != to.descriptor:
		return convertComposite(v, from, to)
	case from.OID == to.OID && !to.IsArray():
		return v, nil
	case to.IsArray() && from.IsArray():
		return convertArray(v, from.Element(), to.Element(), Cast)
	case from.Is(Char) && !to.Is(Char):
		return to.Parse(strings.TrimRight(String(v), " "))
	case from.Is(Inet) && to.IsText() && !strings.Contains(String(v), "/"):
		return pgsql.Must(Network(String(v))).String(), nil
	case from.Is(Inet) && to.Is(CIDR):
		return pgsql.Must(Network(String(v))).Masked().String(), nil
	case from.Is(JSONB) && (to.IsNumber() || to.Is(Bool)):
		return convertScalar(String(v), to)
	case from.IsNumber() && to.IsNumber():
		return convertNumber(v, from, to)
	case from.IsInteger() && to.Is(Bit):
		return integerToBits(Int(v), max(int(to.Size), 1)), nil
	case from.Is(Bit) && to.IsInteger():
		return bitsToInteger(String(v), to)
	case from.Is(Bool) && to.IsInteger():
		return v, nil
	case from.Is(Interval) && to.Is(Time):
		micros := pgsql.Must(ParseSpan(String(v))).Micros
		return to.Parse(Span{Micros: (micros%Day + Day) % Day}.String())
	case from.IsText():
		return to.Parse(String(v))
	}
	return convertLoosely(v, from, to)
}

func convertScalar(document string, to Type) (any, error) {
	switch isBool := document == "true" || document == "false"; {
	case isBool && to.Is(Bool):
		return parseBool(document)
	case to.IsNumber() && strings.IndexAny(document, "-0123456789") == 0:
		return convertNumber(document, Of(Numeric), to)
	}
	return nil, pgsql.Errorf("22023", "cannot cast jsonb %.40s to type %s", document, to)
}

func convertNumber(v any, from, to Type) (any, error) {
	switch {
	case from.Is(Numeric) && to.IsInteger():
		x := pgsql.Must(decimal.Parse(String(v)))
		if n, fits := x.Int(); fits {
			return n, to.CheckRange(n)
		} else if !x.Finite() {
			return nil, pgsql.Errorf("0A000", "cannot convert %s to %s", x, to)
		}
		return nil, to.outOfRange()
	case from.Is(Float4, Float8) && to.IsInteger():
		if f := math.RoundToEven(Float(v)); f >= -(1<<63) && f < 1<<63 {
			return int64(f), to.CheckRange(int64(f))
		}
		return nil, to.outOfRange()
	case from.Is(Float4) && to.Is(Numeric):
		return decimal.FromFloat(Float(v), 6).String(), nil
	case from.Is(Float8) && to.Is(Numeric):
		return decimal.FromFloat(Float(v), 15).String(), nil
	case from.Is(Float4, Float8):
		return to.storedFloat(Float(v))
	}
	return to.Parse(String(v))
}

// fitNumeric rounds a numeric to the scale of its type.
func (t Type) fitNumeric(v any) (_ any, err error) {
	defer pgsql.Recover(&err)
	x := pgsql.Must(decimal.Parse(String(v))).Round(int(t.Scale))
	if !x.IsNaN() && (!x.Finite() || x.Sign() != 0 && x.Magnitude() > int(t.Size-t.Scale)) {
		return nil, pgsql.Errorf("22003", "numeric field overflow: %.60s is too large for %s", x, t)
	}
	return x.String(), nil
}

func (t Type) padded(text string) string {
	return text + strings.Repeat(" ", max(int(t.Size)-utf8.RuneCountInString(text), 0))
}
