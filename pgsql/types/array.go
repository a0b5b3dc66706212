package types

import (
	"encoding/json"
	"strings"

	"trivet/pgsql"
)

// MaxElements bounds an array, and the rows of generate_series.
const MaxElements = 1_000_000

// ErrTooManyElements is returned for an array with more than [MaxElements].
var ErrTooManyElements = pgsql.Errorf("54000", "an array, a series or a document has more than "+
	"%d elements", MaxElements)

// maxArray limits the text of a converted array, as SQLite limits any value.
const maxArray = 32 << 20

var errLongArray = pgsql.Errorf("54000", "an array is too large to convert")

// Elements reads an array as it is stored, [1,2], or as PostgreSQL writes it, {1,2}.
func Elements(v any) ([]any, error) {
	if v == nil {
		return nil, nil
	}
	text := String(v)
	list := make([]any, 0, min(strings.Count(text, ",")+1, MaxElements+1))
	err := EachElement(text, func(element any) error {
		list = append(list, element)
		return nil
	})
	if err != nil {
		return nil, err
	}
	return list, nil
}

// EachElement is like [Elements], but calls f for each element instead of collecting them. It stops
// at the first error from f.
func EachElement(array string, f func(any) error) error {
	switch array = strings.TrimSpace(array); {
	case strings.Count(array, ",") > MaxElements:
		return ErrTooManyElements
	case strings.HasPrefix(array, "{") && strings.HasSuffix(array, "}"):
		return literalElements(strings.TrimSpace(array[1:len(array)-1]), f)
	case array == "null":
		return nil
	case !strings.HasPrefix(array, "[") || !json.Valid([]byte(array)):
		return pgsql.Errorf("22P02", "malformed array literal: %.60q", array)
	}
	for item := range JSONItems(array) {
		v, err := storedElement(item)
		if err == nil {
			err = f(v)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func storedElement(item string) (any, error) {
	switch item[0] {
	case 'n':
		return nil, nil
	case '"':
		return JSONText(item), nil
	case '[', '{':
		return item, nil
	case 't', 'f':
		return parseBool(item)
	}
	return Of(Numeric).Parse(item)
}

// literalElements parses the text between an array literal's braces.
func literalElements(text string, f func(any) error) (err error) {
	var element []byte
	inside, quoted := false, false
	for i := 0; err == nil && text != "" && i <= len(text); i++ {
		switch {
		case i == len(text) && inside:
			return pgsql.Errorf("22P02", "malformed array literal: %.60q", text)
		case i == len(text), text[i] == ',' && !inside:
			whole := string(element)
			if quoted {
				err = f(whole)
			} else if bare := strings.TrimSpace(whole); strings.EqualFold(bare, "NULL") {
				err = f(nil)
			} else {
				err = f(bare)
			}
			element, quoted = element[:0], false
		case text[i] == '\\' && i+1 < len(text):
			i++
			element = append(element, text[i])
		case text[i] == '"':
			inside, quoted = !inside, true
		case text[i] == '{' && !inside:
			return pgsql.Unsupported("an array of several dimensions", "use jsonb")
		case inside || text[i] != ' ' || !quoted && len(element) > 0:
			element = append(element, text[i])
		}
	}
	return err
}

// ArrayOf returns the stored form of an array.
func ArrayOf[T any](list []T) string {
	var b ArrayBuilder
	for _, v := range list {
		b.Add(v)
	}
	return b.String()
}

// ArrayBuilder writes the stored form of an array, an element at a time.
type ArrayBuilder struct{ text strings.Builder }

// Add appends an element.
func (b *ArrayBuilder) Add(v any) {
	if b.text.Len() == 0 {
		b.text.WriteByte('[')
	} else {
		b.text.WriteByte(',')
	}
	switch v := v.(type) {
	case nil:
		b.text.WriteString("null")
	case int64, float64:
		if text := String(v); strings.HasSuffix(text, "Infinity") {
			b.text.WriteString(JSONString(text))
		} else {
			b.text.WriteString(text)
		}
	case string:
		b.text.WriteString(JSONString(v))
	default:
		b.text.WriteString(JSONString(Type{}.Format(v)))
	}
}

// String ends the array and returns it.
func (b *ArrayBuilder) String() string {
	if b.text.Len() == 0 {
		return "[]"
	}
	b.text.WriteByte(']')
	return b.text.String()
}

// convertArray converts each element, by [Cast] or [Assign].
func convertArray(v any, from, to Type, by func(any, Type, Type) (any, error)) (any, error) {
	if strings.Count(String(v), ",")*int(from.Scale) > maxArray {
		return nil, errLongArray
	}
	var b ArrayBuilder
	err := EachElement(String(v), func(element any) (err error) {
		element, err = by(element, from, to)
		b.Add(element)
		if err == nil && b.text.Len() > maxArray {
			return errLongArray
		}
		return err
	})
	return b.String(), err
}

var elementEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// appendArray writes an array as PostgreSQL does, unless it is malformed.
func (t Type) appendArray(into []byte, array string) (_ []byte, ok bool) {
	element, start, separator := t.Element(), len(into), byte(',')
	if element.Is(Bytea) { // the JSON already holds their printed form
		element = Of(Text)
	} else if strings.Count(array, ",")*int(t.Scale) > maxArray {
		element = element.Unsized()
	}
	if t.IsVector() {
		separator = ' '
	} else {
		into = append(into, '{')
	}
	first := len(into)
	err := EachElement(array, func(v any) error {
		if len(into) > first {
			into = append(into, separator)
		}
		switch text := element.Format(v); {
		case v == nil:
			into = append(into, "NULL"...)
		case text == "", strings.EqualFold(text, "NULL"),
			strings.ContainsAny(text, "{},\"\\ \t\r\n"):
			into = append(append(append(into, '"'), elementEscapes.Replace(text)...), '"')
		default:
			into = append(into, text...)
		}
		return nil
	})
	if err != nil {
		return into[:start], false
	} else if !t.IsVector() {
		into = append(into, '}')
	}
	return into, true
}

// The most that an element of an array grows by when it is written.
const (
	elementGrowth  = 16  // a number to its binary form, or two quotes
	momentGrowth   = 40  // a number to a time
	exponentGrowth = 330 // 1e308 to its digits
)

// FormatSize returns an upper bound of the bytes of a value in the text or the binary format.
func (t Type) FormatSize(v any) int {
	text, isText := v.(string)
	blob, _ := v.([]byte)
	size := len(text) + 2*len(blob)
	switch {
	case !isText && blob == nil && t.Is(Numeric):
		return exponentGrowth + int(t.Scale)
	case !isText && blob == nil:
		return momentGrowth
	case t.descriptor != "":
		return t.compositeSize(text)
	case t.Is(Bytea):
		return size + len(text) + elementGrowth
	case t.exact && t.Is(Char):
		return size + int(t.Size)
	case !t.IsArray():
		return size + momentGrowth
	}
	text = String(v)
	each, element := elementGrowth, t.Element()
	if element.Is(Numeric) {
		each += int(t.Scale)
		size += exponentGrowth * (strings.Count(text, "e") + strings.Count(text, "E"))
	} else if element.Is(Char, Bit) {
		each += int(t.Size)
	} else if element.IsMoment() || element.Is(Time, Interval) {
		each = momentGrowth
	}
	return size + Escapes(text) + each*min(strings.Count(text, ",")+2, MaxElements+2)
}
