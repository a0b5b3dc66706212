package pgfunc

import "strings"

// A bit string is stored as text, so it shares the bodies of functions for text.
var bitStrings = []entry{
	inline("||(bit, bit) varbit; ||(varbit, varbit) varbit", "($1 || $2)"),
	inline("length bit_length(bit) int4", "length($1)"),
	inline("octet_length(bit) int4", "((length($1) + 7) / 8)"),
	inline("bit_count(bit) int8", "length(replace($1, '0', ''))"),
	inline("position(bit, bit) int4", "pg_strpos_text_text($2, $1)"),
	inline("substring(bit, int4) bit; substring(bit, int4, int4) bit", "pg_substring($*)"),
	inline("overlay(bit, bit, int4) bit", "pg_overlay_text_text_int4($*)"),
	inline("overlay(bit, bit, int4, int4) bit", "pg_overlay_text_text_int4_int4($*)"),
	inline("~(bit) bit", "pg_translate($1, '01', '10')"),
	combining("&", "AND", func(x, y byte) byte { return x & y }),
	combining("|", "OR", func(x, y byte) byte { return x | y }),
	combining("#", "XOR", func(x, y byte) byte { return x ^ y }),
	define("<<(bit, int4) bit", func(a Args) any { return shiftLeft(a.text(0), a.int(1)) }),
	define(">>(bit, int4) bit", func(a Args) any { return shiftLeft(a.text(0), -a.int(1)) }),
	define("get_bit(bit, int4) int4", func(a Args) any { return int(a.text(0)[a.index(1)] & 1) }),
	define("set_bit(bit, int4, int4) bit", func(a Args) any {
		bits := a.bytes(0)
		bits[a.index(1)] = '0' + a.bit(2)
		return string(bits)
	}),
}

func (a Args) bit(i int) byte {
	if a.int(i)&^1 != 0 {
		fail("22023", "new bit must be 0 or 1")
	}
	return byte(a.int(i))
}

// combining defines an operator that combines two bit strings bit by bit.
func combining(operator, verb string, combine func(x, y byte) byte) entry {
	return define(operator+"(bit, bit) bit", func(a Args) any {
		x, y := a.bytes(0), a.text(1)
		if len(x) != len(y) {
			fail("22026", "cannot %s bit strings of different sizes", verb)
		}
		for i := range x {
			x[i] = '0' + combine(x[i], y[i])&1
		}
		return string(x)
	})
}

func shiftLeft(bits string, by int) string {
	zeros := strings.Repeat("0", min(max(by, -by), len(bits)))
	if by < 0 {
		return zeros + bits[:len(bits)-len(zeros)]
	}
	return bits[len(zeros):] + zeros
}
