package types

import (
	"errors"
	"math"
	"math/big"
	"strconv"
	"strings"

	"trivet/pgsql"
)

func (t Type) outOfRange() error { return pgsql.Errorf("22003", "%s out of range", t) }

func (t Type) parseNumber(text string) (any, error) {
	digits := strings.TrimSpace(text)
	n, err := strconv.ParseInt(digits, 10, 64)
	if err == nil && !t.Is(Float4, Float8) {
		return n, t.CheckRange(n)
	}
	var f float64
	if !t.IsInteger() {
		f, err = strconv.ParseFloat(digits, 64)
	}
	switch {
	case errors.Is(err, strconv.ErrRange):
		return nil, t.outOfRange()
	case err != nil:
		return nil, t.invalid(text)
	case math.IsNaN(f) && t.Rigor == Strict:
		return nil, pgsql.Unsupported("NaN", "use NULL")
	}
	return f, nil
}

// CheckRange refuses an integer that is too large for the type.
func (t Type) CheckRange(n int64) error {
	if t.Is(Int4) && n != int64(int32(n)) || t.Is(Int2) && n != int64(int16(n)) {
		return t.outOfRange()
	}
	return nil
}

// Decimal returns the shortest decimal number that v represents, or nil if v is not a number.
func Decimal(v any) *big.Rat {
	switch v.(type) {
	case int64, float64:
		r, _ := new(big.Rat).SetString(String(v))
		return r
	}
	return nil
}

// FromDecimal returns the stored form of a decimal number.
func FromDecimal(r *big.Rat) any {
	if r.IsInt() && r.Num().IsInt64() {
		return r.Num().Int64()
	}
	f, _ := r.Float64()
	return f
}

// Round rounds a number to the given decimal places, half away from zero, based on its decimal
// digits.
func Round(v any, places int) any {
	r := Decimal(v)
	if r == nil || places > 308 || places >= 0 && r.IsInt() {
		return v
	}
	unit := Decimal(math.Pow10(-max(places, -308)))
	r.SetString(r.Quo(r, unit).FloatString(0))
	return FromDecimal(r.Mul(r, unit))
}

// Float converts v to a float. A non-number gives 0.
func Float(v any) float64 {
	switch v := v.(type) {
	case int64:
		return float64(v)
	case float64:
		return v
	}
	f, _ := strconv.ParseFloat(String(v), 64)
	return f
}

// Int converts v to an integer. A non-number gives 0.
func Int(v any) int64 {
	if n, ok := v.(int64); ok {
		return n
	}
	return int64(Float(v))
}

// appendNumeric writes a number without an exponent, and with the places of its type.
func (t Type) appendNumeric(into []byte, v any) []byte {
	text := String(v)
	if f, ok := v.(float64); ok && !math.IsInf(f, 0) {
		text = strconv.FormatFloat(f+0, 'f', -1, 64)
	} else if _, ok := v.(int64); !ok {
		return append(into, text...)
	}
	_, places, point := strings.Cut(text, ".")
	into = append(into, text...)
	if !point && t.Scale > 0 {
		into = append(into, '.')
	}
	return append(into, strings.Repeat("0", max(int(t.Scale)-len(places), 0))...)
}
