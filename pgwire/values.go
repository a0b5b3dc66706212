package pgwire

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"trivet/internal/pgsql/decimal"
	"trivet/internal/pgsql/hstore"
	"trivet/pgsql"
	"trivet/pgsql/types"
	"trivet/storage"
)

// The formats of values.
const (
	formatText   = 0
	formatBinary = 1
)

// jsonbVersion is the byte before a jsonb in the binary format.
const jsonbVersion = 1

// epoch is the origin of PostgreSQL's binary times, in microseconds since 1970.
const epoch = 946684800e6

var wire = binary.BigEndian

// encode appends a non-NULL value. A value that does not have its column's type is sent unchanged
// in the text format, and refused in the binary format.
func encode(into []byte, v storage.SQLValue, t types.Type, format int16) ([]byte, error) {
	if n, ok := v.(int64); ok && (t.Rigor == types.Strict || format == formatBinary) {
		if err := t.CheckRange(n); err != nil {
			return nil, err
		}
	}

	if format != formatBinary {
		return t.Append(into, v), nil
	}
	if out, ok := appendBinary(into, v, t); ok {
		return out, nil
	}

	return nil, &storage.SQLError{State: "42804", Hint: "CAST it, or ask for the text format",
		Message: fmt.Sprintf("a value of type %s stands in a column of type %s", types.OfValue(v),
			t)}
}

// appendInt writes the low bytes of a number, as many as the type has.
func appendInt(into []byte, n int64, t types.Type) []byte {
	var all [8]byte
	wire.PutUint64(all[:], uint64(n))
	return append(into, all[8-t.Info().Size:]...)
}

// appendBinary appends a value other than NULL in PostgreSQL's binary format. If fits is false, the value
// does not have the type, and the bytes must not be used.
func appendBinary(into []byte, v storage.SQLValue, t types.Type) (_ []byte, fits bool) {
	switch {
	case t.Is(types.Char) && t.IsExact():
		return t.Append(into, v), true
	case t.IsText():
	case t.IsInteger(), t.IsReference():
		n, ok := v.(int64)
		if !ok {
			parsed, err := t.Parse(types.Of(types.Numeric).Format(v))
			n = types.Int(parsed)
			ok = err == nil
		}
		return appendInt(into, n, t), ok
	case t.Is(types.Bool):
		return appendInt(into, types.Int(v), t), t.Holds(v)
	case t.Is(types.Float8):
		return wire.AppendUint64(into, math.Float64bits(types.Float(v))), t.Holds(v)
	case t.Is(types.Float4):
		return wire.AppendUint32(into, math.Float32bits(float32(types.Float(v)))), t.Holds(v)
	case t.Is(types.Numeric):
		number, err := decimal.Parse(t.Format(v))
		if err == nil {
			into, err = number.AppendBinary(into)
		}
		return into, err == nil
	case t.IsMoment(), t.Is(types.Time):
		n, ok := binaryTime(v, t)
		return appendInt(into, n, t), ok
	case t.Is(types.Interval):
		s, err := types.ParseSpan(types.String(v))
		into = wire.AppendUint32(wire.AppendUint64(into, uint64(s.Micros)), uint32(s.Days))
		return wire.AppendUint32(into, uint32(s.Months)), err == nil
	case t.Is(types.UUID):
		raw, err := hex.DecodeString(strings.ReplaceAll(types.String(v), "-", ""))
		return append(into, raw...), err == nil && len(raw) == 16
	case t.Is(types.Inet, types.CIDR):
		return appendNetwork(into, types.String(v), t)
	case t.IsBits():
		return appendBits(into, types.String(v)), true
	case t.Is(types.Composite):
		return appendComposite(into, v, t)
	case t.Is(types.Hstore):
		data, err := hstore.Binary(types.String(v))
		return append(into, data...), err == nil
	case t.Is(types.MacAddr):
		raw, err := net.ParseMAC(types.String(v))
		return append(into, raw...), err == nil
	case t.Is(types.TSVector, types.TSQuery):
		into, err := appendSearch(into, types.String(v), t)
		return into, err == nil
	case t.Is(types.RegConfig): // it has no number
		return into, false
	case t.Is(types.JSONB):
		into = append(into, jsonbVersion)
	case t.Is(types.Byte):
		return append(into, (types.String(v) + "\x00")[0]), true
	case t.IsArray():
		return appendArray(into, v, t.Element())
	}

	return append(into, types.String(v)...), true
}

func appendNetwork(into []byte, text string, t types.Type) ([]byte, bool) {
	network, err := types.Network(text)
	address := network.Addr().AsSlice()

	head := []byte{2, byte(network.Bits()), 0, byte(len(address))} // family, length, cidr, bytes
	if network.Addr().Is6() {
		head[0]++
	}
	if t.Is(types.CIDR) {
		head[2]++
	}

	return append(append(into, head...), address...), err == nil
}

// infinity returns the binary form of the type's infinity. Its complement is -infinity.
func infinity(t types.Type) int64 { return math.MaxInt64 >> (64 - 8*t.Info().Size) }

// binaryTime returns the number that stands for a time in the binary format: days since 2000 for a date,
// and otherwise microseconds since then or since midnight. It reports whether v is valid.
func binaryTime(v storage.SQLValue, t types.Type) (int64, bool) {
	at, ok := t.Moment(v)
	midnight := at.Truncate(24 * time.Hour)
	switch {
	case v == "infinity":
		return infinity(t), true
	case v == "-infinity":
		return ^infinity(t), true
	case t.Is(types.Date):
		return (midnight.UnixMicro() - epoch) / types.Day, ok
	case t.Is(types.Time):
		return at.Sub(midnight).Microseconds(), ok
	}
	return at.UnixMicro() - epoch, ok
}

// appendField appends a length-prefixed binary value, as used in arrays and COPY.
func appendField(into []byte, v storage.SQLValue, t types.Type) (_ []byte, err error) {
	at := len(into)
	into = wire.AppendUint32(into, math.MaxUint32)
	if v == nil {
		return into, nil
	}

	if into, err = encode(into, v, t, formatBinary); err == nil {
		wire.PutUint32(into[at:], uint32(len(into)-at-4))
	}
	return into, err
}

// appendArray appends the binary form of an array, and reports whether its elements fit their type. The
// header is completed afterwards; an empty array has no dimensions.
func appendArray(into []byte, v storage.SQLValue, element types.Type) ([]byte, bool) {
	start, count := len(into), 0
	for _, n := range []uint32{1, 0, clientOID(element), 0, 1} { // dimensions, NULLs, type, length, origin
		into = wire.AppendUint32(into, n)
	}

	err := types.EachElement(types.String(v), func(v any) (err error) {
		if v == nil {
			into[start+7] = 1
		}
		if !element.Is(types.Composite) { // its stored form is not its text
			v, err = types.Cast(v, types.Type{}, element)
		}
		if err == nil {
			into, err = appendField(into, v, element)
		}

		count++
		return err
	})
	if err != nil {
		return nil, false
	}
	if count == 0 {
		clear(into[start : start+8])
		return into[:start+12], true
	}

	wire.PutUint32(into[start+12:], uint32(count))
	return into, true
}

// decode reads a parameter.
func decode(data []byte, t types.Type, format int16) (storage.SQLValue, error) {
	switch text := string(data); {
	case data == nil:
		return nil, nil
	case format == formatBinary:
		return decodeBinary(data, t)
	case t.Rigor == types.Strict, t.Is(types.Bool, types.Float8):
		return t.Parse(text)
	case t.IsNumber(): // SQLite's columns can hold any number
		return types.Of(types.Numeric).Parse(text)
	case t.Is(types.Bytea) && !strings.HasPrefix(text, `\x`):
		return []byte(text), nil
	case t.Is(types.Timestamptz): // the column may hold other values too
		t.Rigor = types.Lenient
	}
	return t.Accept(string(data))
}

func malformed(t types.Type) error {
	return pgsql.Errorf("22P03", "a value of type %s is malformed in the binary format", t)
}

// readInt reads a signed number of any width.
func readInt(data []byte) int64 {
	n := int64(int8(data[0]))
	for _, b := range data[1:] {
		n = n<<8 | int64(b)
	}
	return n
}

// decodeBinary converts a value from PostgreSQL's binary format to its stored form.
func decodeBinary(data []byte, t types.Type) (storage.SQLValue, error) {
	switch size := int(t.Info().Size); {
	case !t.Known(), t.IsText(), t.Is(types.JSON, types.Byte, types.CIText):
		return t.Accept(string(data))
	case size > 0 && len(data) != size, t.Is(types.JSONB) &&
		(len(data) == 0 || data[0] != jsonbVersion):
		return nil, malformed(t)
	case t.IsInteger(), t.IsReference(), t.Is(types.Bool):
		return readInt(data), nil
	case t.Is(types.Bytea):
		return append([]byte{}, data...), nil
	case t.Is(types.JSONB):
		return t.Accept(string(data[1:]))
	case t.Is(types.Float8):
		return t.Parse(types.String(math.Float64frombits(wire.Uint64(data))))
	case t.Is(types.Float4):
		return t.Parse(strconv.FormatFloat(float64(math.Float32frombits(wire.Uint32(data))), 'g',
			-1, 32))
	case t.Is(types.Numeric):
		number, err := decimal.ParseBinary(data)
		if err != nil {
			return nil, err
		}
		return t.Parse(number.String())
	case t.Is(types.TSVector, types.TSQuery):
		return decodeSearch(data, t)
	case t.IsBits():
		return decodeBits(data, t)
	case t.Is(types.Composite):
		return decodeComposite(data, t)
	case t.Is(types.Hstore):
		text, err := hstore.Text(data)
		if err != nil {
			return nil, err
		}
		return t.Parse(text)
	case t.Is(types.UUID):
		return t.Parse(hex.EncodeToString(data))
	case t.Is(types.Interval):
		s := types.Span{Micros: readInt(data[:8]), Days: readInt(data[8:12]),
			Months: readInt(data[12:])}
		return s.String(), nil
	case t.IsMoment(), t.Is(types.Time):
		return decodeTime(readInt(data), t)
	case t.IsArray():
		return decodeArray(data, t)
	}
	return decodeByText(data, t)
}

// decodeTime is the reverse of [binaryTime].
func decodeTime(n int64, t types.Type) (storage.SQLValue, error) {
	switch {
	case n == infinity(t):
		return "infinity", nil
	case n == ^infinity(t):
		return "-infinity", nil
	case t.Is(types.Date):
		return t.Stored(time.UnixMicro(epoch).UTC().AddDate(0, 0, int(n)))
	}

	return t.Stored(time.UnixMicro(epoch + n).UTC())
}

// decodeArray is the reverse of [appendArray]. A header of 12 bytes alone is an empty array.
func decodeArray(data []byte, t types.Type) (storage.SQLValue, error) {
	const head = 20 // bytes, with one dimension
	switch {
	case len(data) == 12:
		return "[]", nil
	case len(data) < head:
		return nil, malformed(t)
	case readInt(data[:4]) != 1:
		return nil, pgsql.Unsupported("an array of several dimensions", "use jsonb")
	}

	var list []any
	for data = data[head:]; len(data) > 0; {
		field, rest, ok := cutField(data)
		if !ok {
			return nil, malformed(t)
		}
		if len(list) == types.MaxElements {
			return nil, types.ErrTooManyElements
		}

		v, err := decode(field, t.Element(), formatBinary)
		if err != nil {
			return nil, err
		}

		list = append(list, v)
		data = rest
	}
	return types.ArrayOf(list), nil
}

// cutField is the reverse of [appendField]. The field of NULL is nil.
func cutField(data []byte) (field, rest []byte, ok bool) {
	if len(data) < 4 || readInt(data[:4]) > int64(len(data)-4) {
		return nil, nil, false
	}

	if size := readInt(data[:4]); size >= 0 {
		field = data[4 : 4+size]
	}
	return field, data[4+len(field):], true
}

// codecs pools pgx's type maps, which are not safe for concurrent use.
var codecs = sync.Pool{New: func() any { return pgtype.NewMap() }}

// decodeByText uses pgx to decode a type such as inet that is stored as text.
func decodeByText(data []byte, t types.Type) (storage.SQLValue, error) {
	m := codecs.Get().(*pgtype.Map)
	oid := uint32(t.OID)
	defer codecs.Put(m)

	known, ok := m.TypeForOID(oid)
	if !ok {
		return nil, pgsql.Unsupported(fmt.Sprint("the binary format of type ", oid),
			"send it as text")
	}

	v, err := known.Codec.DecodeValue(m, oid, formatBinary, data)
	if err == nil {
		data, err = m.Encode(oid, formatText, v, nil)
	}
	if err != nil {
		return nil, malformed(t)
	}
	return t.Parse(string(data))
}
