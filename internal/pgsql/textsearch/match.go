package textsearch

import (
	"slices"
	"strings"
)

// occurrences says where a part of a query matches.
type occurrences struct {
	ends    []int // the positions of its last word, ascending
	width   int   // how far its first word is before the last
	negated bool  // it matches everywhere else
	vague   bool  // it matches at unknown positions
}

func (o occurrences) exist() bool { return o.vague || o.negated || len(o.ends) > 0 }

// matcher evaluates queries on one document.
type matcher struct {
	find func(operand *Query) occurrences
	work *budget
}

func (m matcher) matches(q *Query) bool {
	m.work.spend(1)
	switch q.op {
	case operand:
		return m.find(q).exist()
	case Not:
		return !m.matches(q.right)
	case And:
		return m.matches(q.left) && m.matches(q.right)
	case Or:
		return m.matches(q.left) || m.matches(q.right)
	}
	found := m.locate(q)
	return found.exist() && !found.vague
}

// locate evaluates a part of a phrase.
func (m matcher) locate(q *Query) occurrences {
	if q.op == operand {
		return m.find(q)
	}
	right := m.locate(q.right)
	if q.op == Not {
		right.negated = !right.negated
		return right
	}
	left := m.locate(q.left)
	m.work.spend(len(left.ends) + len(right.ends) + 1)
	switch both := left.exist() && right.exist(); {
	case !both && q.op != Or:
		return occurrences{}
	case left.vague || right.vague:
		return occurrences{vague: true}
	case !right.exist():
		return left
	case !left.exist():
		return right
	case q.op == Phrase:
		found := merged(left.shifted(q.distance+right.width), right, true)
		found.width = left.width + q.distance + right.width
		return found
	}
	width := max(left.width, right.width)
	found := merged(left.shifted(width-left.width), right.shifted(width-right.width), q.op == And)
	found.width = width
	return found
}

func (o occurrences) shifted(by int) occurrences {
	o.ends = slices.Clone(o.ends)
	for i := range o.ends {
		o.ends[i] += by
	}
	return o
}

// merged returns the positions where both match, or else those where either does.
func merged(x, y occurrences, both bool) occurrences {
	holds := func(inX, inY bool) bool {
		if both {
			return inX != x.negated && inY != y.negated
		}
		return inX != x.negated || inY != y.negated
	}
	found := occurrences{negated: holds(false, false)}
	for _, at := range sorted(slices.Concat(x.ends, y.ends)) {
		_, inX := slices.BinarySearch(x.ends, at)
		_, inY := slices.BinarySearch(y.ends, at)
		if holds(inX, inY) != found.negated {
			found.ends = append(found.ends, at)
		}
	}
	return found
}

func sorted(positions []int) []int {
	slices.Sort(positions)
	return slices.Compact(positions)
}

// Matches reports whether a document satisfies a query.
func (v Vector) Matches(q *Query) bool {
	var work budget
	return q != nil && matcher{work: &work, find: func(operand *Query) (found occurrences) {
		for _, e := range v.matching(operand) {
			work.spend(len(e.Positions) + 1)
			found.vague = found.vague || len(e.Positions) == 0
			for _, p := range e.Positions {
				if operand.accepts(p) {
					found.ends = append(found.ends, p.at())
				}
			}
		}
		found.ends = sorted(found.ends)
		return found
	}}.matches(q)
}

// Relevant reads those entries of a stored vector that a query can match. A search calls this for
// each row, so it looks for the lexemes in the text and does not parse the rest.
func Relevant(stored string, q *Query) Vector {
	const fewNodes = 64
	var b builder
	var work budget
	for o := range q.operands() {
		if q.Nodes() > fewNodes || strings.ContainsAny(o.lexeme[:1], ": '") { // it may look like an end
			return ParseVector(stored)
		}
		start := quoted(o.lexeme)
		if o.prefix {
			start = strings.TrimSuffix(start, "'")
		}
		for at := 0; ; at++ {
			distance := strings.Index(stored[at:], start)
			if distance < 0 {
				break
			} else if at += distance; at > 0 && stored[at-1] != ' ' {
				continue
			}
			r := reader{text: stored, rest: stored[at:], of: "tsvector"}
			lexeme := r.lexeme("")
			if _, known := b.positions[lexeme]; !known {
				b.add(lexeme, r.positions()...)
			}
			work.spend(len(lexeme))
		}
	}
	return b.vector()
}
