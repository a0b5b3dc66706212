package pgsetting

import (
	"fmt"
	"strconv"
	"strings"

	"trivet/pgsql/types"
)

// Restyle applies IntervalStyle and bytea_output to a stored value. It returns the value and the
// type whose text form the client gets.
func Restyle(v any, t types.Type, settings map[string]string) (any, types.Type) {
	element, text := t, types.Of(types.Text)
	if t.IsArray() {
		element = t.Element()
	}
	var style func(any) any
	switch {
	case element.Is(types.Interval) && settings["intervalstyle"] == "iso_8601":
		style = isoInterval
	case element.Is(types.Bytea) && settings["bytea_output"] == "escape":
		style = escapedBytes
	default:
		return v, t
	}
	if !t.IsArray() {
		return style(v), text
	}
	elements, err := types.Elements(v)
	for i := 0; err == nil && i < len(elements); i++ {
		if elements[i], err = types.Cast(elements[i], types.Type{}, element); elements[i] != nil {
			elements[i] = style(elements[i])
		}
	}
	if err != nil { // a column of SQLite can hold anything
		return v, t
	}
	return types.ArrayOf(elements), text.Array()
}

// isoInterval formats an interval as a duration of ISO 8601.
func isoInterval(v any) any {
	s, err := types.ParseSpan(types.String(v))
	if err != nil {
		return v
	} else if s == (types.Span{}) {
		return "PT0S"
	}
	out := []byte("P")
	field := func(n int64, unit byte) {
		if n != 0 {
			out = append(strconv.AppendInt(out, n, 10), unit)
		}
	}
	field(s.Months/12, 'Y')
	field(s.Months%12, 'M')
	field(s.Days, 'D')
	if s.Micros != 0 {
		out = append(out, 'T')
	}
	field(s.Micros/3600e6, 'H')
	field(s.Micros%3600e6/60e6, 'M')
	if micros := s.Micros % 60e6; micros != 0 {
		out = append(strconv.AppendFloat(out, float64(micros)/1e6, 'f', -1, 64), 'S')
	}
	return string(out)
}

// escapedBytes formats a bytea with octal escapes.
func escapedBytes(v any) any {
	var out strings.Builder
	for _, c := range []byte(types.String(v)) {
		switch {
		case c == '\\':
			out.WriteString(`\\`)
		case c < ' ' || c > '~':
			fmt.Fprintf(&out, `\%03o`, c)
		default:
			out.WriteByte(c)
		}
	}
	return out.String()
}
