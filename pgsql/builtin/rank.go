package builtin

import (
	"encoding/binary"
	"encoding/json"
	"math"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// ranks holds functions that compute sort keys, so that SQLite orders values as PostgreSQL does.
var ranks = map[string]Function{
	"enum_rank": {"text text -> int4", enumRank},
	"enum_label": {"int4 text -> text", func(a Args) any {
		labels := a.Text(1)
		label, _, _ := strings.Cut(labels[min(max(a.Int(0), 0), len(labels)):], labelSeparator)
		return label
	}},
	"jsonb_rank": {"jsonb -> bytea", func(a Args) any { return appendRank(nil, a.document(0)) }},
	"array_rank": {"T[] -> bytea", func(a Args) any {
		key := []byte{rankArray}
		for _, v := range a.list(0) {
			if v == nil {
				key = append(key, rankLast)
			} else {
				key = appendRank(key, v)
			}
		}
		return key
	}},
}

const labelSeparator = "\x1f"

// Labels encodes an enum's labels so that a label's offset is its rank, and no row needs to parse
// them.
func Labels(labels []any) string {
	var b strings.Builder
	for _, label := range labels {
		b.WriteString(labelSeparator + types.String(label))
	}
	return b.String() + labelSeparator
}

func enumRank(a Args) any {
	at := strings.Index(a.Text(1), labelSeparator+a.Text(0)+labelSeparator)
	if at < 0 {
		err := pgsql.Errorf("22P02", "invalid input value for enum: %.60q", a.Text(0))
		err.Hint = "if the label is new, recreate the views, indexes and checks that compare it"
		pgsql.Abort(err)
	}
	return at + 1
}

// The first byte of a key, in the order of jsonb.
const (
	rankNull byte = iota
	rankString
	rankNumber
	rankFalse
	rankTrue
	rankArray
	rankObject
	rankLast
)

func appendRank(key []byte, v any) []byte {
	switch v := v.(type) {
	case nil:
		return append(key, rankNull)
	case string:
		return append(append(append(key, rankString), v...), 0)
	case bool:
		if v {
			return append(key, rankTrue)
		}
		return append(key, rankFalse)
	case json.Number:
		return appendRank(key, pgsql.Must(types.Of(types.Numeric).Parse(string(v))))
	case []any:
		key = binary.BigEndian.AppendUint32(append(key, rankArray), uint32(len(v)))
		for _, element := range v {
			key = appendRank(key, element)
		}
		return key
	case object:
		key = binary.BigEndian.AppendUint32(append(key, rankObject), uint32(len(v)))
		for _, name := range keys(v) {
			key = appendRank(appendRank(key, name), v[name])
		}
		return key
	}
	return appendNumberRank(append(key, rankNumber), v)
}

// appendNumberRank appends the float and then the integer, because large integers can share a
// float.
func appendNumberRank(key []byte, v any) []byte {
	const sign = 1 << 63
	f := types.Float(v)
	bits := math.Float64bits(f) | sign
	if f < 0 {
		bits = ^bits
	}
	key = binary.BigEndian.AppendUint64(key, bits)
	return binary.BigEndian.AppendUint64(key, uint64(types.Int(v))^sign)
}
