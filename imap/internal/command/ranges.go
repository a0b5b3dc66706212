package command

import (
	"cmp"
	"slices"
	"strconv"

	"trivet/imap/wire"
)

// Count returns how many numbers some disjoint ranges contain.
func Count(ranges []wire.Range) int {
	n := 0
	for _, r := range ranges {
		n += int(r.Hi-r.Lo) + 1
	}
	return n
}

// Within reports whether ascending ranges contain n.
func Within(ranges []wire.Range, n uint32) bool {
	i, found := slices.BinarySearchFunc(ranges, n, func(r wire.Range, n uint32) int { return cmp.Compare(r.Lo, n) })
	return found || i > 0 && n <= ranges[i-1].Hi
}

// PartialRange is "1:500" or "-1:-100" of RFC 9394: the nth result, counted from the end if negative.
type PartialRange struct {
	Given    bool
	backward bool
	lo, hi   uint32 // positions from 1, counted from the first or the last result
}

// ReadPartialRange reads the argument of PARTIAL.
func ReadPartialRange(d *wire.Decoder) PartialRange {
	p := PartialRange{Given: true, backward: d.Try('-')}
	p.lo = d.NZNumber()
	d.Expect(':')
	if d.Try('-') != p.backward {
		d.Fail("Both ends of a PARTIAL range must have the same sign")
	}
	p.hi = d.NZNumber()
	p.lo, p.hi = min(p.lo, p.hi), max(p.lo, p.hi)
	return p
}

// Size returns the number of positions in the range.
func (p PartialRange) Size() int { return int(int64(p.hi) - int64(p.lo) + 1) }

// Bounds returns the indexes, end excluded, of the range among n results.
func (p PartialRange) Bounds(n int) (lo, hi int) {
	lo, hi = min(int(p.lo)-1, n), min(int(p.hi), n)
	if p.backward {
		lo, hi = n-hi, n-lo
	}
	return lo, hi
}

// Of returns the numbers at the range's positions within ascending ranges.
func (p PartialRange) Of(numbers []wire.Range) []wire.Range {
	lo, hi := p.Bounds(Count(numbers))
	var out []wire.Range
	for _, r := range numbers {
		size := int(r.Hi-r.Lo) + 1
		if from, to := max(lo, 0), min(hi, size); from < to {
			out = append(out, wire.Range{Lo: r.Lo + uint32(from), Hi: r.Lo + uint32(to) - 1})
		}
		lo, hi = lo-size, hi-size
	}
	return out
}

// Append appends the range as a client writes it.
func (p PartialRange) Append(b []byte) []byte {
	sign := ""
	if p.backward {
		sign = "-"
	}
	b = append(b, sign...)
	b = appendUint(b, p.lo)
	b = append(append(b, ':'), sign...)
	return appendUint(b, p.hi)
}

func appendUint(b []byte, n uint32) []byte { return strconv.AppendUint(b, uint64(n), 10) }

// LastOf returns the last n of the messages in ascending ranges.
func LastOf(numbers []wire.Range, n int) []wire.Range {
	return PartialRange{backward: true, lo: 1, hi: uint32(n)}.Of(numbers)
}

// FirstOf returns the first n of the messages in ascending ranges.
func FirstOf(numbers []wire.Range, n int) []wire.Range {
	if n == 0 {
		return nil
	}
	return PartialRange{lo: 1, hi: uint32(n)}.Of(numbers)
}
