package textsearch

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Vector is a tsvector: a document's distinct lexemes, sorted by their bytes.
type Vector []Entry

// Entry is a lexeme with its positions, which ascend. It may have none.
type Entry struct {
	Lexeme    string
	Positions []Position
}

// Position is the number of a word in a document, with the weight in its two highest bits.
type Position uint16

// weightLetters names the weights from 0 to 3.
const weightLetters = "DCBA"

func place(at, weight int) Position { return Position(weight<<14 | min(at, maxPosition)) }

func (p Position) at() int     { return int(p & maxPosition) }
func (p Position) weight() int { return int(p >> 14) }

// weightOf returns the weight that a letter names, or -1.
func weightOf(letter byte) int { return strings.IndexByte(weightLetters, letter&^0x20) }

// builder collects the entries of a vector in any order.
type builder struct {
	positions map[string][]Position
	size      int
}

func (b *builder) add(lexeme string, positions ...Position) {
	if b.positions == nil {
		b.positions = map[string][]Position{}
	}
	known, found := b.positions[lexeme]
	if !found {
		b.size += len(lexeme)
	}
	if len(positions) == 1 && len(known) > 0 && known[len(known)-1] == positions[0] {
		return
	}
	b.size += 2 * len(positions)
	if len(lexeme) > maxLexeme {
		fail("54000", "word is too long (%d bytes, max %d bytes)", len(lexeme), maxLexeme)
	} else if b.size >= maxVector {
		fail("54000", "string is too long for tsvector (max %d bytes)", maxVector-1)
	}
	b.positions[lexeme] = append(known, positions...)
}

func (b *builder) vector() Vector {
	v := make(Vector, 0, len(b.positions))
	for _, lexeme := range slices.Sorted(maps.Keys(b.positions)) {
		all := b.positions[lexeme]
		slices.SortFunc(all, func(p, q Position) int {
			return cmp.Or(p.at()-q.at(), q.weight()-p.weight())
		})
		all = slices.CompactFunc(all, func(p, q Position) bool { return p.at() == q.at() })
		v = append(v, Entry{lexeme, all[:min(len(all), maxPositions)]})
	}
	return v
}

// ParseVector reads the text form of a vector.
func ParseVector(text string) Vector {
	var b builder
	for r := (reader{text: text, rest: text, of: "tsvector"}); r.more(); {
		lexeme := r.lexeme("")
		b.add(lexeme, r.positions()...)
	}
	return b.vector()
}

// String returns the text form.
func (v Vector) String() string {
	var out []byte
	for i, e := range v {
		if i > 0 {
			out = append(out, ' ')
		}
		out = append(out, quoted(e.Lexeme)...)
		for j, p := range e.Positions {
			out = strconv.AppendInt(append(out, ":,"[min(j, 1)]), int64(p.at()), 10)
			if p.weight() > 0 {
				out = append(out, weightLetters[p.weight()])
			}
		}
	}
	return string(out)
}

var escaper = strings.NewReplacer(`'`, `''`, `\`, `\\`)

func quoted(lexeme string) string { return "'" + escaper.Replace(lexeme) + "'" }

// FromLexemes returns the vector that has some lexemes, without positions.
func FromLexemes(lexemes []string) Vector {
	var b builder
	for _, lexeme := range lexemes {
		if lexeme == "" {
			fail("2200F", "lexeme array may not contain empty strings")
		}
		b.add(lexeme)
	}
	return b.vector()
}

// Lexemes returns the lexemes.
func (v Vector) Lexemes() []string {
	lexemes := make([]string, len(v))
	for i, e := range v {
		lexemes[i] = e.Lexeme
	}
	return lexemes
}

// Concat returns the document that has the words of w after those of v.
func (v Vector) Concat(w Vector) Vector {
	var b builder
	last := 0
	for _, e := range v {
		b.add(e.Lexeme, e.Positions...)
		if len(e.Positions) > 0 {
			last = max(last, e.Positions[len(e.Positions)-1].at())
		}
	}
	for _, e := range w {
		b.add(e.Lexeme)
		for _, p := range e.Positions {
			known := b.positions[e.Lexeme]
			if len(known) == 0 || known[len(known)-1].at() < maxPosition {
				b.add(e.Lexeme, place(last+p.at(), p.weight()))
			}
		}
	}
	return b.vector()
}

func namedWeight(letter string) int {
	if letter == "" || weightOf(letter[0]) < 0 {
		fail("22023", "unrecognized weight: %.10q", letter)
	}
	return weightOf(letter[0])
}

// SetWeight changes the weight of the lexemes that selects accepts.
func (v Vector) SetWeight(letter string, selects func(lexeme string) bool) Vector {
	weight := namedWeight(letter)
	for _, e := range v {
		for i := 0; i < len(e.Positions) && selects(e.Lexeme); i++ {
			e.Positions[i] = place(e.Positions[i].at(), weight)
		}
	}
	return v
}

// Filter keeps only the positions that have one of some weights.
func (v Vector) Filter(letters []string) Vector {
	var keeps [len(weightLetters)]bool
	for _, letter := range letters {
		keeps[namedWeight(letter)] = true
	}
	for i, e := range v {
		v[i].Positions = slices.DeleteFunc(e.Positions, func(p Position) bool {
			return !keeps[p.weight()]
		})
	}
	return slices.DeleteFunc(v, func(e Entry) bool { return len(e.Positions) == 0 })
}

// matching returns the entries that an operand of a query stands for.
func (v Vector) matching(operand *Query) Vector {
	from, _ := slices.BinarySearchFunc(v, operand.lexeme, func(e Entry, lexeme string) int {
		return strings.Compare(e.Lexeme, lexeme)
	})
	to := from
	for to < len(v) && operand.covers(v[to].Lexeme) {
		to++
	}
	return v[from:to]
}
