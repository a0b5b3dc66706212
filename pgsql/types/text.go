package types

import (
	"encoding/hex"
	"encoding/json"
	"math"
	"strconv"
	"strings"

	"trivet/pgsql"
)

func (t Type) invalid(text string) error {
	state := "22P02"
	if t.IsMoment() || t.Is(Time, Interval) {
		state = "22007"
	}
	return pgsql.Errorf(state, "invalid input syntax for type %s: %.60q", t.Unsized(), text)
}

// Parse converts PostgreSQL's text format to the stored form. It ignores the type's size.
func (t Type) Parse(text string) (any, error) {
	switch {
	case t.exact:
		return t.parseExact(text)
	case t.IsText():
	case t.IsNumber():
		return t.parseNumber(text)
	case t.Is(Bool):
		return parseBool(text)
	case t.IsMoment(), t.Is(Time):
		return t.parseTime(text)
	case t.Is(Interval):
		span, err := ParseSpan(text)
		return span.String(), err
	case t.Is(Bytea):
		return parseBytea(text)
	case t.Is(UUID):
		u, err := hex.DecodeString(strings.ReplaceAll(strings.Trim(text, "{}"), "-", ""))
		if err != nil || len(u) != 16 {
			return nil, t.invalid(text)
		}
		s := hex.EncodeToString(u)
		return s[:8] + "-" + s[8:12] + "-" + s[12:16] + "-" + s[16:20] + "-" + s[20:], nil
	case t.IsJSON() && !json.Valid([]byte(text)):
		return nil, t.invalid(text)
	case t.IsArray():
		return convertArray(text, Type{}, t.Element().Unsized(), Cast)
	}
	return text, nil
}

// Accept is like Parse, but honours the type's rigor: a SQLite-style column keeps text that is not
// of its type, or that conversion would truncate.
func (t Type) Accept(text string) (any, error) {
	if t.Rigor == Strict {
		return t.Parse(text)
	}
	if t.Rigor >= Verbatim || t.IsJSON() || t.Is(Bytea) && !strings.HasPrefix(text, `\x`) {
		return text, nil
	}
	if v, err := t.Parse(text); err == nil && !(t.Is(Date) && hasClock(text)) {
		return v, nil
	}
	return text, nil
}

func parseBool(text string) (any, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "t", "true", "1", "on", "yes", "y":
		return int64(1), nil
	case "f", "false", "0", "off", "no", "n":
		return int64(0), nil
	}
	return nil, Of(Bool).invalid(text)
}

func parseBytea(text string) (any, error) {
	if digits, ok := strings.CutPrefix(text, `\x`); ok {
		raw, err := hex.DecodeString(digits)
		if err != nil {
			return nil, Of(Bytea).invalid(text)
		}
		return raw, nil
	}
	raw := []byte{}
	for i := 0; i < len(text); i++ {
		c := text[i]
		if strings.HasPrefix(text[i:], `\\`) {
			i++
		} else if c == '\\' {
			n, err := strconv.ParseUint(text[i+1:min(i+4, len(text))], 8, 8)
			if err != nil {
				return nil, Of(Bytea).invalid(text)
			}
			c, i = byte(n), i+3
		}
		raw = append(raw, c)
	}
	return raw, nil
}

// Append appends v in PostgreSQL's text format. A value that is not of the type is appended
// unchanged.
func (t Type) Append(into []byte, v any) []byte {
	switch {
	case t.Is(Text, Int8, Int4):
	case t.exact && t.Is(Float4) && Float(v)-Float(v) == 0: // it is finite
		return appendReal(into, Float(v))
	case t.exact && t.Is(Char):
		return append(into, t.padded(String(v))...)
	case t.Is(Numeric):
		return t.appendNumeric(into, v)
	case t.Is(Bool) && (v == int64(0) || v == int64(1)):
		return append(into, "ft"[v.(int64)])
	case t.Is(Bytea):
		if _, ok := v.([]byte); !ok {
			v = []byte(String(v))
		}
	case t.IsMoment(), t.Is(Time):
		if at, ok := t.Moment(v); ok && t.Is(Timestamptz) {
			at = at.In(t.location())
			return append(at.AppendFormat(into, t.layout()), Offset(at)...)
		} else if ok {
			return at.AppendFormat(into, t.layout())
		}
	case t.Is(Composite):
		return append(into, t.formatComposite(v)...)
	case t.IsArray() && v == nil:
		return t.Append(into, "[]")
	case t.IsArray():
		if out, ok := t.appendArray(into, String(v)); ok {
			return out
		}
	}
	switch v := v.(type) {
	case int64:
		return strconv.AppendInt(into, v, 10)
	case []byte:
		return hex.AppendEncode(append(into, `\x`...), v)
	}
	return append(into, String(v)...)
}

// Format is like Append, but returns a string.
func (t Type) Format(v any) string {
	if text, ok := v.(string); ok && (t.IsText() && !(t.exact && t.Is(Char)) || !t.Known()) {
		return text
	}
	return string(t.Append(nil, v))
}

// String returns a value as a text, whatever its type; NULL is empty.
func String(v any) string {
	switch v := v.(type) {
	case int64:
		return strconv.FormatInt(v, 10)
	case float64:
		size := math.Abs(v)
		if math.IsInf(v, 0) {
			return strings.TrimPrefix(strconv.FormatFloat(v, 'g', -1, 64), "+") + "inity"
		} else if size >= 1e-4 && size < 1e15 {
			return strconv.FormatFloat(v, 'f', -1, 64)
		}
		return strconv.FormatFloat(v, 'g', -1, 64)
	case string:
		return v
	case []byte:
		return string(v)
	}
	return ""
}

// Left returns the first n characters of a text. A byte that is not UTF-8 becomes U+FFFD.
func Left(text string, n int) string {
	for at := range text {
		if n--; n < 0 {
			text = text[:at]
			break
		}
	}
	return strings.Map(func(r rune) rune { return r }, text)
}
