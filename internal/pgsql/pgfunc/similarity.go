package pgfunc

import (
	"encoding/binary"
	"math/bits"
	"strings"

	"github.com/agnivade/levenshtein"

	"trivet/internal/base/unicode15"
)

// maxCompared limits the bytes of the texts whose similarity is measured.
const maxCompared = 1 << 20

var similarities = []entry{
	define("similarity(text, text) float4", func(a Args) any {
		x, y, both := trigrams(a.text(0)), trigrams(a.text(1)), 0
		for trigram := range x {
			both += count(y[trigram])
		}
		return float64(both) / float64(max(len(x)+len(y)-both, 1))
	}).needs(func(a Args) int { return 128 * min(len(a.text(0))+len(a.text(1)), 2*maxCompared) }),
	inline("%(text, text) bool", "(pg_similarity_text_text($*) >= 0.3)"), // pg_trgm's threshold
	define("levenshtein(text, text) int4", func(a Args) any {
		if offsetOf(a.text(0), 255) < len(a.text(0)) || offsetOf(a.text(1), 255) < len(a.text(1)) {
			fail("22023", "levenshtein argument exceeds maximum length of 255 characters")
		}
		return levenshtein.ComputeDistance(a.text(0), a.text(1))
	}),
	define("hashtext(text) int4", func(a Args) any { return int(int32(lookup3(a.bytes(0), 0))) }),
	define("hashtextextended(text, int8) int8", func(a Args) any {
		return int64(lookup3(a.bytes(0), uint64(a.int64(1))))
	}),
}

// trigrams returns the sequences of three characters in the words of a text, as pg_trgm pads them.
func trigrams(text string) map[[3]rune]bool {
	bound(len(text), maxCompared)
	all := map[[3]rune]bool{}
	for word := range strings.FieldsFuncSeq(unicode15.Lower(text), func(r rune) bool {
		return !unicode15.IsLetterOrDigit(r)
	}) {
		last := [3]rune{' ', ' ', ' '}
		for _, r := range word + " " {
			last = [3]rune{last[1], last[2], r}
			all[last] = true
		}
	}
	return all
}

// lookup3 is Bob Jenkins's hash with PostgreSQL's initial state. Applications make lock keys of it.
func lookup3(data []byte, seed uint64) uint64 {
	start := 0x9e3779b9 + uint32(len(data)) + 3923095
	s := [3]uint32{start, start, start}
	mix := func() {
		for i, turn := range []int{4, 6, 8, 16, 19, 4} {
			a, b, c := &s[i%3], &s[(i+1)%3], &s[(i+2)%3]
			*a = (*a - *c) ^ bits.RotateLeft32(*c, turn)
			*c += *b
		}
	}
	add := func(block []byte) {
		for i := range s {
			s[i] += binary.LittleEndian.Uint32(block[4*i:])
		}
	}
	if seed != 0 {
		s[0], s[1] = s[0]+uint32(seed>>32), s[1]+uint32(seed)
		mix()
	}
	for ; len(data) >= 12; data = data[12:] {
		add(data)
		mix()
	}
	var last [12]byte // its ninth byte stays zero
	copy(last[9:], data[copy(last[:8], data):])
	add(last[:])
	for i, turn := range []int{14, 11, 25, 16, 4, 14, 24} {
		to, from := &s[(i+2)%3], s[(i+1)%3]
		*to = (*to ^ from) - bits.RotateLeft32(from, turn)
	}
	return uint64(s[1])<<32 | uint64(s[2])
}
