package textsearch

import (
	"cmp"
	"math"
	"slices"
	"strings"
)

// Weights holds the worth of a word of each weight, from D to A.
type Weights [4]float32

// DefaultWeights are those that apply if a caller gives none.
var DefaultWeights = Weights{0.1, 0.2, 0.4, 1}

// WeightsOf checks a caller's weights. A negative one stands for the default.
func WeightsOf(given []float64) (w Weights) {
	if len(given) < len(w) {
		fail("2202E", "array of weight is too short")
	}
	for i := range w {
		if w[i] = float32(given[i]); w[i] > 1 {
			fail("22023", "weight out of range")
		} else if !(w[i] >= 0) {
			w[i] = DefaultWeights[i]
		}
	}
	return w
}

// The bits of a normalisation, each of which divides a rank by something.
const (
	byLogLength = 1 << iota
	byLength
	byCoverDistance
	byLexemes
	byLogLexemes
	byItself
)

// divisors returns what a normalisation divides by because of a document's size. log is the
// logarithm for its length.
func (v Vector) divisors(normalisation int, log func(float64) float64) (all []float64) {
	length := 0
	for _, e := range v {
		length += max(len(e.Positions), 1)
	}
	for bit, divisor := range []float64{log(float64(length + 1)), float64(length), 1,
		float64(len(v)), math.Log2(float64(len(v) + 1))} {
		if normalisation&(1<<bit) != 0 {
			all = append(all, divisor)
		}
	}
	return all
}

// Rank rates a document by the frequency or the nearness of a query's words, as ts_rank does. It
// rounds where PostgreSQL does, so that equal ranks there are equal here.
func (v Vector) Rank(q *Query, w Weights, normalisation int) (rank float32) {
	if q == nil || len(v) == 0 {
		return 0
	}
	operands := slices.Collect(q.operands())
	slices.Reverse(operands) // of two with the same lexeme, the last counts
	slices.SortStableFunc(operands, func(x, y *Query) int {
		return strings.Compare(x.lexeme, y.lexeme)
	})
	operands = slices.CompactFunc(operands, func(x, y *Query) bool { return x.lexeme == y.lexeme })
	if (q.op == And || q.op == Phrase) && len(operands) > 1 {
		rank = v.nearness(operands, w)
	} else {
		rank = v.frequency(operands, w)
	}
	for _, divisor := range v.divisors(normalisation, math.Log2) {
		rank = float32(float64(rank) / divisor)
	}
	if normalisation&byItself != 0 {
		rank /= rank + 1
	}
	return rank
}

// positionsOrLast gives an entry without positions the last one.
func (e Entry) positionsOrLast() []Position {
	if len(e.Positions) == 0 {
		return []Position{maxPosition}
	}
	return e.Positions
}

// frequency counts the nth occurrence of a word 1/n², and its heaviest fully.
func (v Vector) frequency(operands []*Query, w Weights) (rank float32) {
	const limit = 1.64493406685 // of the sum of 1/n²
	var work budget
	for _, o := range operands {
		for _, e := range v.matching(o) {
			work.spend(len(e.Positions) + 1)
			var sum, heaviest, share float32 = 0, -1, 0
			for i, p := range e.positionsOrLast() {
				part := w[p.weight()] / float32((i+1)*(i+1))
				sum += part
				if w[p.weight()] > heaviest {
					heaviest, share = w[p.weight()], part
				}
			}
			rank = float32(float64(rank) + float64(heaviest+sum-share)/limit)
		}
	}
	return rank / float32(len(operands))
}

// nearness combines the distances of all pairs of different words like independent probabilities.
func (v Vector) nearness(operands []*Query, w Weights) float32 {
	var work budget
	var earlier []Entry
	rank := float32(-1)
	for _, o := range operands {
		entries := v.matching(o)
		for _, e := range entries {
			for _, other := range earlier {
				work.spend(16 * (len(e.Positions) + 1) * (len(other.Positions) + 1))
				rank = addPairs(rank, e, other, w)
			}
		}
		earlier = append(earlier, entries[max(len(entries)-1, 0):]...)
	}
	if rank < 0 {
		return 1e-20
	}
	return rank
}

func addPairs(rank float32, x, y Entry, w Weights) float32 {
	for _, p := range x.positionsOrLast() {
		for _, q := range y.positionsOrLast() {
			distance, closeness := max(p.at()-q.at(), q.at()-p.at()), float32(1e-30)
			if distance == 0 && len(x.Positions) > 0 && len(y.Positions) > 0 {
				continue
			} else if distance > 0 && distance <= 100 {
				closeness = float32(1 / (1.005 + 0.05*math.Exp(float64(distance)/1.5-2)))
			}
			pair := float32(math.Sqrt(float64(w[p.weight()] * w[q.weight()] * closeness)))
			if rank >= 0 {
				pair = float32(1 - (1-float64(rank))*(1-float64(pair)))
			}
			rank = pair
		}
	}
	return rank
}

// hit is an occurrence of a query's word in a document.
type hit struct {
	Position
	lexeme string
	index  int // of its token, in a headline
}

// satisfy reports whether some hits alone match a query.
func satisfy(hits []hit, q *Query, work *budget) bool {
	return matcher{work: work, find: func(operand *Query) (found occurrences) {
		work.spend(len(hits))
		for _, h := range hits {
			if operand.covers(h.lexeme) && operand.accepts(h.Position) {
				found.ends = append(found.ends, h.at())
			}
		}
		return found
	}}.matches(q)
}

// hits returns the occurrences of a query's words, in the order of the document.
func (v Vector) hits(q *Query, work *budget) (hits []hit) {
	seen := map[hit]bool{}
	for o := range q.operands() {
		for _, e := range v.matching(o) {
			work.spend(16 * (len(e.Positions) + 1))
			for _, p := range e.Positions {
				if h := (hit{Position: p, lexeme: e.Lexeme}); o.accepts(p) && !seen[h] {
					hits, seen[h] = append(hits, h), true
				}
			}
		}
	}
	slices.SortStableFunc(hits, func(x, y hit) int {
		return cmp.Or(x.at()-y.at(), x.weight()-y.weight())
	})
	return hits
}

// nextCover returns the first shortest run of hits that matches a query, and the hits after its
// first. The run is nil if there is none.
func nextCover(hits []hit, q *Query, work *budget) (cover, rest []hit) {
	for to := 1; to <= len(hits); to++ {
		if satisfy(hits[:to], q, work) {
			from := to - 1
			for !satisfy(hits[from:to], q, work) {
				from--
			}
			return hits[from:to], hits[from+1:]
		}
	}
	return nil, nil
}

// CoverRank rates a document by the number and the density of the passages that match a query, as
// ts_rank_cd does.
func (v Vector) CoverRank(q *Query, w Weights, normalisation int) float32 {
	var work budget
	var rank, closeness, previous, count float64
	for cover, rest := nextCover(v.hits(q, &work), q, &work); cover != nil; count++ {
		inverse := 0.0
		for _, h := range cover {
			inverse += 1 / float64(w[h.weight()])
		}
		first, last := cover[0].at(), cover[len(cover)-1].at()
		others := last - first - (len(cover) - 1)
		if others < 0 {
			others = (len(cover) - 1) / 2
		}
		rank += float64(len(cover)) / inverse / float64(1+others)
		middle := float64(first+last) / 2
		if count > 0 && middle > previous {
			closeness += 1 / (middle - previous)
		}
		previous = middle
		cover, rest = nextCover(rest, q, &work)
	}
	if count == 0 {
		return 0
	} else if normalisation&byCoverDistance != 0 && closeness > 0 {
		rank /= count / closeness
	}
	for _, divisor := range v.divisors(normalisation, math.Log) {
		rank /= divisor
	}
	if normalisation&byItself != 0 {
		rank /= rank + 1
	}
	return float32(rank)
}
