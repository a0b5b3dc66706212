package smallzstd

import (
	"math/bits"
	"slices"
)

// The predefined codes: their extra bits (3.1.1.3.2.1.1) and probabilities (3.1.1.3.2.2).
var (
	literalLengths = newTable(6, 0,
		append(times(16, 0), 1, 1, 1, 1, 2, 2, 3, 3, 4, 6, 7, 8, 9, 10, 11, 12, 13),
		slices.Concat([]int{4, 3}, times(11, 2), times(3, 1), times(9, 2), []int{3, 2}, times(5, 1),
			times(4, rare)))
	matchLengths = newTable(6, 3,
		append(times(32, 0), 1, 1, 1, 1, 2, 2, 3, 3, 4, 4, 5, 7, 8, 9, 10, 11, 12),
		slices.Concat([]int{1, 4, 3}, times(6, 2), times(37, 1), times(7, rare)))
	offsets = newTable(5, 1,
		[]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12},
		slices.Concat(times(6, 1), times(3, 2), times(15, 1), times(5, rare)))
)

// rare is the probability "less than 1".
const rare = -1

func times(n, value int) []int { return slices.Repeat([]int{value}, n) }

const maxStates = 1 << 6

// table is a finite state entropy table (section 4.1), for values below [maxSize].
type table struct {
	accuracy uint8
	codeOf   [maxSize]uint8 // by value
	codes    []code
	states   [maxStates]struct{ base, bits uint8 } // the next state is base plus the value of the next bits
}

// code represents the values from base to base + 2^extraBits - 1.
type code struct {
	base      uint16
	extraBits uint8
	leadingTo [maxStates]uint8 // for each next state, the state of this code that leads to it
}

func newTable(accuracy uint8, value int, extraBits, probabilities []int) *table {
	t := &table{accuracy: accuracy, codes: make([]code, len(probabilities))}
	for symbol, extra := range extraBits {
		t.codes[symbol] = code{base: uint16(value), extraBits: uint8(extra)}
		for end := min(value+1<<extra, maxSize); value < end; value++ {
			t.codeOf[value] = uint8(symbol)
		}
	}
	met := make([]int, len(probabilities))
	for number, symbol := range spread(1<<accuracy, probabilities) {
		rank := max(probabilities[symbol], 1) + met[symbol]
		met[symbol]++
		width := int(accuracy) + 1 - bits.Len(uint(rank))
		base := rank<<width - 1<<accuracy
		t.states[number].base, t.states[number].bits = uint8(base), uint8(width)
		for next := range 1 << width {
			t.codes[symbol].leadingTo[base+next] = uint8(number)
		}
	}
	return t
}

// spread gives each state its symbol (section 4.1.1).
func spread(size int, probabilities []int) []int {
	symbols, free := make([]int, size), size
	for symbol, p := range probabilities {
		if p == rare {
			free--
			symbols[free] = symbol
		}
	}
	at, step := 0, size/2+size/8+3
	for symbol, p := range probabilities {
		for range p {
			symbols[at] = symbol
			for at = (at + step) % size; at >= free; {
				at = (at + step) % size
			}
		}
	}
	return symbols
}
