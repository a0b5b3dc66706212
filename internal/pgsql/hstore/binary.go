package hstore

import (
	"encoding/binary"
	"math"

	"trivet/pgsql"
)

// nullLength is the length that stands for NULL in the binary format.
const nullLength = math.MaxUint32

// Binary converts a text to the protocol's binary format: the number of pairs, and then each key
// and value after its length.
func Binary(text string) (data []byte, err error) {
	defer pgsql.Recover(&err)
	m := Parse(text)
	data = binary.BigEndian.AppendUint32(data, uint32(len(m)))
	for _, key := range m.Keys() {
		data = appendField(appendField(data, key), m[key])
	}
	return data, nil
}

func appendField(data []byte, v any) []byte {
	if text, ok := v.(string); ok {
		return append(binary.BigEndian.AppendUint32(data, uint32(len(text))), text...)
	}
	return binary.BigEndian.AppendUint32(data, nullLength)
}

// Text is the reverse of [Binary].
func Text(data []byte) (text string, err error) {
	defer pgsql.Recover(&err)
	r := fieldReader{data}
	m := Map{}
	for range r.number() {
		key, ok := r.field().(string)
		if !ok {
			return "", errMalformed
		}
		m.Add(key, r.field())
	}
	if len(r.rest) > 0 {
		return "", errMalformed
	}
	return m.String(), nil
}

var errMalformed = pgsql.Errorf("22P03", "a value of type hstore is malformed in the binary format")

type fieldReader struct{ rest []byte }

func (r *fieldReader) take(n uint32) []byte {
	if int64(n) > int64(len(r.rest)) {
		pgsql.Abort(errMalformed)
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

func (r *fieldReader) number() uint32 { return binary.BigEndian.Uint32(r.take(4)) }

func (r *fieldReader) field() any {
	if length := r.number(); length != nullLength {
		return string(r.take(length))
	}
	return nil
}
