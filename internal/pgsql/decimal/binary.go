package decimal

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql"
)

// PostgreSQL's binary format consists of 16-bit words: the number of digits, the power of the first,
// the sign, the scale, and then the digits in base 10,000.

const negativeSign = 0x4000

var specialSigns = map[string]int{"NaN": 0xc000, "Infinity": 0xd000, "-Infinity": 0xf000}

// AppendBinary appends x in PostgreSQL's binary format.
func (x Number) AppendBinary(into []byte) ([]byte, error) {
	words := []int{0, 0, specialSigns[x.String()], x.scale}
	if x.Finite() && x.Sign() != 0 {
		digits := x.digits() + "000"[:-x.scale&3]
		digits = "000"[:-len(digits)&3] + digits
		for ; strings.Trim(digits, "0") != ""; digits = digits[4:] {
			digit, _ := strconv.Atoi(digits[:4]) // they are digits
			words = append(words, digit)
		}
		words[0] = len(words) - 4
		words[1], _ = x.leading()
		if x.Sign() < 0 {
			words[2] = negativeSign
		}
	}
	for _, word := range words {
		into = binary.BigEndian.AppendUint16(into, uint16(word))
	}
	return into, nil
}

// ParseBinary reads a number in PostgreSQL's binary format.
func ParseBinary(data []byte) (Number, error) {
	var words []int
	for ; len(data) >= 2; data = data[2:] {
		words = append(words, int(binary.BigEndian.Uint16(data)))
	}
	if len(words) < 4 || len(data) > 0 || words[0] != len(words)-4 ||
		slices.ContainsFunc(words[4:], func(digit int) bool { return digit > 9999 }) {
		return Number{}, pgsql.Errorf("22P03", "a numeric is malformed in the binary format")
	}
	for name, sign := range specialSigns {
		if words[2] == sign {
			return Parse(name)
		}
	}
	text := []byte("+0")
	if words[2] == negativeSign {
		text[0] = '-'
	}
	for _, digit := range words[4:] {
		text = fmt.Appendf(text, "%04d", digit)
	}
	x, err := Parse(fmt.Sprintf("%se%d", text, 4*(int(int16(words[1]))+1-words[0])))
	if err != nil {
		return x, err
	}
	return x.Trunc(words[3]), nil
}
