package types

import (
	"fmt"
	"strconv"
	"strings"

	"trivet/pgsql"
)

// OIDs of the bit string types, which are among [Additional]. Their values are stored as text of
// zeros and ones, which sorts as they do.
const (
	Bit    OID = 1560
	Varbit OID = 1562
)

// maxBits limits the declared length of a bit string.
const maxBits = 1 << 24

// IsBits reports whether the values are bit strings.
func (t Type) IsBits() bool { return t.Is(Bit, Varbit) }

// withLength returns a bit string type with the length in a suffix such as "(8)", or no type if
// that is invalid.
func (t Type) withLength(suffix string) Type {
	length, err := strconv.Atoi(strings.Trim(suffix, "( )"))
	if err != nil || length < 1 || length > maxBits {
		return Type{}
	}
	t.Sized = true
	t.Size = int32(length)
	return t
}

// parseBits reads binary digits after an optional b, or hexadecimal ones after an x.
func parseBits(text string) (any, error) {
	if strings.IndexAny(text, "xX") == 0 {
		return parseHexBits(text[1:])
	}
	if strings.IndexAny(text, "bB") == 0 {
		text = text[1:]
	}
	if rest := strings.TrimLeft(text, "01"); rest != "" {
		return nil, pgsql.Errorf("22P02", "%.1q is not a valid binary digit", rest)
	}
	return text, nil
}

func parseHexBits(digits string) (any, error) {
	bits := make([]byte, 0, 4*len(digits))
	for i := range len(digits) {
		n, err := strconv.ParseUint(digits[i:i+1], 16, 4)
		if err != nil {
			return nil, pgsql.Errorf("22P02", "%.1q is not a valid hexadecimal digit", digits[i:])
		}
		bits = fmt.Appendf(bits, "%04b", n)
	}
	return string(bits), nil
}

// integerToBits returns the lowest bits of n in two's complement.
func integerToBits(n int64, length int) string {
	bits := fmt.Sprintf("%064b", uint64(n))
	bits = strings.Repeat(bits[:1], max(length-len(bits), 0)) + bits
	return bits[len(bits)-length:]
}

func bitsToInteger(bits string, to Type) (any, error) {
	n, err := strconv.ParseUint("0"+bits, 2, 64)
	if err != nil || len(bits) > 8*int(to.Info().Size) {
		return nil, to.outOfRange()
	}
	if to.Is(Int4) {
		return int64(int32(n)), nil
	}
	return int64(n), nil
}

// fitBits cuts or pads a bit string on the right.
func (t Type) fitBits(bits string) string {
	bits = bits[:min(len(bits), int(t.Size))]
	if t.Is(Bit) {
		bits += strings.Repeat("0", int(t.Size)-len(bits))
	}
	return bits
}

// assignBits refuses a bit string that a cast would cut or pad.
func assignBits(v any, from, to Type) (any, error) {
	v, err := convert(v, from, to)
	switch length := len(String(v)); {
	case err != nil:
		return nil, err
	case to.Is(Bit) && length != int(to.Size):
		return nil, pgsql.Errorf("22026", "bit string length %d does not match type %s", length, to)
	case length > int(to.Size):
		return nil, pgsql.Errorf("22001", "bit string too long for type %s", to)
	}
	return v, nil
}
