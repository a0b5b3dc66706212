package smallzstd

import "math/bits"

const (
	// minMatch is the length in bytes of the shortest match that is cheaper than Huffman-coded
	// literals.
	minMatch  = 6
	tableBits = 12
	// skipAfter is the number of unmatched bytes after which the search step grows by one.
	skipAfter = 32
)

// sequence is a run of literals followed by a match at some distance back.
type sequence struct{ literals, length, distance uint16 }

// findMatches splits a text into literals and sequences, greedily.
func (e *encoder) findMatches(text []byte) {
	const fibonacci = 0x9e3779b97f4a7c15
	var last [1 << tableBits]uint16 // last position of each hash
	e.literals, e.sequences = e.literals[:0], e.sequences[:0]
	done := 0
	for at := 1; at+8 <= len(text); {
		run := runAt(text, at)
		seen := &last[run*fibonacci>>(64-tableBits)]
		from := int(*seen)
		*seen = uint16(at)
		if runAt(text, from) != run {
			at += 1 + (at-done)/skipAfter
			continue
		}
		for at > done && from > 0 && text[at-1] == text[from-1] {
			at, from = at-1, from-1
		}
		length := commonPrefix(text[from:], text[at:])
		e.literals = append(e.literals, text[done:at]...)
		e.sequences = append(e.sequences,
			sequence{uint16(at - done), uint16(length), uint16(at - from)})
		at += length
		done = at
	}
	e.literals = append(e.literals, text[done:]...)
}

func runAt(text []byte, at int) uint64 { return le.Uint64(text[at:at+8]) << (64 - 8*minMatch) }

// commonPrefix returns the length of the common prefix of a and the shorter b. It may ignore the
// last seven bytes of b.
func commonPrefix(a, b []byte) (n int) {
	for ; n+8 <= len(b); n += 8 {
		if differing := le.Uint64(a[n:]) ^ le.Uint64(b[n:]); differing != 0 {
			return n + bits.TrailingZeros64(differing)/8
		}
	}
	return n
}
