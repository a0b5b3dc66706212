package types

import (
	"math"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"trivet/pgsql"
)

// Cast converts a value of one type, which may be unknown, to another.
func Cast(v any, from, to Type) (any, error) {
	if v == nil {
		return nil, nil
	}
	v, err := convert(v, from, to)
	if err != nil {
		return nil, err
	}
	if text, ok := v.(string); ok && to.tooLong(text) {
		return Left(text, int(to.Size)), nil
	}
	return to.fit(v)
}

// Assign is like Cast, for a value that is stored in a column: it refuses a text that is too long.
func Assign(v any, from, to Type) (any, error) {
	switch {
	case v == nil || !to.Sized:
	case to.IsArray():
		return convertArray(v, from.Element(), to.Element(), Assign)
	case to.IsBits():
		return assignBits(v, from, to)
	case to.IsText():
		text, err := convert(v, from, to)
		if err == nil && to.tooLong(strings.TrimRight(String(text), " ")) {
			return nil, pgsql.Errorf("22001", "value too long for type %s", to)
		}
	}
	return Cast(v, from, to)
}

func (t Type) tooLong(text string) bool {
	return t.IsText() && t.Sized && utf8.RuneCountInString(text) > int(t.Size)
}

func convert(v any, from, to Type) (any, error) {
	if to.exact {
		return convertExact(v, from, to)
	}
	return convertLoosely(v, from, to)
}

func convertLoosely(v any, from, to Type) (any, error) {
	text, isText := v.(string)
	switch {
	case to.IsText() && from.Is(Bool) && from.Holds(v):
		return strconv.FormatBool(v != int64(0)), nil
	case to.IsText():
		return from.Format(v), nil
	case to.Is(JSONB) && OfValue(v).Is(Bytea) && !from.Known(): // SQLite's jsonb()
		return v, nil
	case to.IsArray():
		return convertArray(v, from.Element(), to.Element(), Cast)
	case (to.IsMoment() || to.Is(Time)) && (from.IsMoment() || !isText):
		if at, ok := from.Moment(v); ok {
			if !to.Is(Timestamptz) {
				at = at.In(from.location())
			} else if from.Is(Date, Timestamp) {
				at = InZone(at, to.location()).UTC()
			}
			return to.Stored(at)
		}
	case isText:
		return to.Parse(text)
	case to.Is(Bool):
		return parseBool(strconv.FormatBool(Float(v) != 0))
	case to.IsInteger():
		if f, ok := v.(float64); ok && from.Is(Float4, Float8) {
			v = math.RoundToEven(f)
		}
		return to.Parse(Of(Numeric).Format(Round(v, 0)))
	case to.Is(Numeric) && OfValue(v).Is(Float8):
		return to.Parse(strconv.FormatFloat(Float(v), 'g', 15, 64))
	}
	return to.Parse(Type{}.Format(v))
}

// fit rounds a value to the size of its type.
func (t Type) fit(v any) (any, error) {
	switch {
	case !t.Sized:
	case t.exact && t.Is(Numeric):
		return t.fitNumeric(v)
	case t.IsBits():
		return t.fitBits(String(v)), nil
	case t.exact && t.Is(Char):
		return strings.TrimRight(String(v), " "), nil
	case t.Is(Numeric):
		v = Round(v, int(t.Scale))
		if t.Size > 0 && math.Abs(Float(v)) >= math.Pow10(int(t.Size-t.Scale)) {
			return nil, pgsql.Errorf("22003", "numeric field overflow: %s is too large for %s",
				String(v), t)
		}
	case t.Is(Time, Timestamp, Timestamptz):
		if at, ok := t.Moment(v); ok {
			if t.exact && !t.Is(Time) && at.Year() < 2000 { // PostgreSQL rounds away from that year
				at = at.Add(-time.Nanosecond)
			}
			return t.Stored(at.Round(time.Duration(math.Pow10(9 - int(t.Size)))))
		}
	}
	return v, nil
}

// Fit adjusts a stored value to the type's size, as far as its rigor requires.
func (t Type) Fit(v any) (any, error) {
	switch text, isText := v.(string); {
	case isText && t.Is(Varchar, Char) && len(text) <= int(t.Size) && !strings.HasSuffix(text, " "):
	case t.Sized && t.Rigor == Strict:
		return Assign(v, t, t)
	case t.Sized && t.Is(Numeric):
		return Round(v, int(t.Scale)), nil
	}
	return v, nil
}
