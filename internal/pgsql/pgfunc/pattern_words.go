package pgfunc

import (
	resyntax "regexp/syntax"
	"slices"
	"strings"
	"unicode/utf8"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/unicode15"
	"trivet/pgsql"
)

// Package regexp knows only ASCII words, cannot tell their beginnings from their ends, and does not count its
// work. This file runs the programs of patterns with word boundaries, or with very many matches, itself.

// ExactWords is a prefix that gives a pattern PostgreSQL's word boundaries. Without it they are those of
// package regexp, whose results indexes have stored. To earlier releases it is an empty group.
const ExactWords = "(?:(?:))"

// EmptyMatches may follow [ExactWords]. With it, an empty match may follow another match, as in PostgreSQL: a* is
// found twice in "a". To earlier releases it is an empty group too.
const EmptyMatches = "(?:(?:)(?:))"

// These noncharacters follow a word boundary in a program, and say which kind it must be.
const (
	wordStart = "\ufdd0"
	wordEnd   = "\ufdd1"
)

var (
	boundary   = lazyregexp.New(`\\[mMyY]|\[\[:[<>]:\]\]`)
	boundaries = map[string]string{`\m`: wordStart, "[[:<:]]": wordStart, `\M`: wordEnd, "[[:>:]]": wordEnd}
)

// TakesPattern reports whether a text as the second argument of a function is a regular expression.
func TakesPattern(function string) bool {
	return function == "~" || function == "~*" || function == "substring" || strings.HasPrefix(function, "regexp_")
}

// HasBoundary reports whether a pattern may test for a word boundary.
func HasBoundary(pattern string) bool { return boundary.MatchString(pattern) }

// MatchesEmpty reports whether a pattern is valid, and matches the empty text.
func MatchesEmpty(pattern string) bool {
	defer pgsql.Recover(new(error))
	return Args{"", pattern, ""}.pattern(2, "").MatchString("")
}

// FindsSeveral reports whether a call of a function with so many arguments may go on after a match of its pattern.
func FindsSeveral(function string, arguments int) bool {
	least, ok := leastToFindSeveral[function]
	return ok && arguments >= least
}

var leastToFindSeveral = map[string]int{"regexp_count": 2, "regexp_matches": 3, "regexp_replace": 4, "regexp_substr": 4, "regexp_instr": 4}

func translateExactly(part string) string {
	if kind, ok := boundaries[part]; ok {
		return `(?:\b` + kind + ")"
	}
	return translatePart(part)
}

func isWordRune(r rune) bool { return r == '_' || unicode15.IsLetterOrDigit(r) }

// machine simulates a program's threads in step, so its time is linear in the text.
type machine struct {
	*resyntax.Prog
	groups     int // with the whole match
	longest    bool
	exactWords bool // or else it finds the same matches as package regexp
}

// search is a machine's work on one text.
type search struct {
	*machine
	text           string
	now, next      *frontier
	work, mostWork int
}

func (m *machine) search(text string, mostWork int) *search {
	return &search{machine: m, text: text, mostWork: mostWork,
		now: &frontier{visited: make([]bool, len(m.Inst))}, next: &frontier{visited: make([]bool, len(m.Inst))}}
}

// thread is at an instruction that consumes a rune or ends a match.
type thread struct {
	*resyntax.Inst
	captures []int
}

// frontier has the threads at a position of the text, the preferred ones first.
type frontier struct {
	threads       []thread
	visited       []bool
	at, size      int  // in bytes; size is that of after
	before, after rune // -1 beyond the text
}

func (f *frontier) moveTo(text string, at int) {
	clear(f.visited)
	*f = frontier{threads: f.threads[:0], visited: f.visited, at: at, before: -1, after: -1}
	if at > 0 {
		f.before, _ = utf8.DecodeLastRuneInString(text[:at])
	}
	if at < len(text) {
		f.after, f.size = utf8.DecodeRuneInString(text[at:])
	}
}

// asASCII returns a rune that is to package regexp what r is to PostgreSQL.
func (m *machine) asASCII(r rune) rune {
	if m.exactWords && isWordRune(r) {
		return 'a'
	}
	return r
}

// add follows the instructions from pc that consume nothing.
func (m *machine) add(f *frontier, pc uint32, captures []int) {
	if f.visited[pc] {
		return
	}
	f.visited[pc] = true

	inst := &m.Inst[pc]
	passes := true
	switch op := inst.Op; {
	case op == resyntax.InstAlt, op == resyntax.InstAltMatch:
		m.add(f, inst.Out, captures)
		m.add(f, inst.Arg, captures)
		return
	case op == resyntax.InstCapture:
		captures = slices.Clone(captures)
		captures[inst.Arg] = f.at
	case op == resyntax.InstEmptyWidth:
		passes = inst.MatchEmptyWidth(m.asASCII(f.before), m.asASCII(f.after))
	case m.exactWords && op == resyntax.InstRune1 && string(inst.Rune[0]) == wordStart:
		passes = isWordRune(f.after)
	case m.exactWords && op == resyntax.InstRune1 && string(inst.Rune[0]) == wordEnd:
		passes = isWordRune(f.before)
	case op != resyntax.InstNop:
		f.threads = append(f.threads, thread{inst, captures})
		return
	}

	if passes {
		m.add(f, inst.Out, captures)
	}
}

// find returns the positions of the first match that begins at or after from, or nil.
func (s *search) find(from int) (found []int) {
	now, next := s.now, s.next
	for now.moveTo(s.text, from); found == nil || len(now.threads) > 0; now, next = next, now {
		if found == nil {
			captures := slices.Repeat([]int{-1}, 2*s.groups)
			captures[0] = now.at
			s.add(now, uint32(s.Start), captures)
		}

		s.work += len(s.Inst) * (1 + s.groups/16)
		bound(s.work, s.mostWork)

		next.moveTo(s.text, now.at+now.size)
		found = s.step(now, next, found)
		if now.size == 0 {
			break
		}
	}
	return found
}

// step moves the threads over one rune, and returns the best match so far.
func (m *machine) step(now, next *frontier, found []int) []int {
	for _, t := range now.threads {
		switch {
		case found != nil && t.captures[0] > found[0]:
		case t.Op == resyntax.InstMatch:
			found = slices.Clone(t.captures)
			found[1] = now.at
			if !m.longest {
				return found
			}
		case t.MatchRune(now.after):
			m.add(next, t.Out, t.captures)
		}
	}
	return found
}

// all yields the numbers and the positions of successive matches.
func (s *search) all(yield func(int, []int) bool) {
	for number, from, end := 0, 0, -1; from <= len(s.text); {
		found := s.find(from)
		if found == nil {
			return
		}

		if found[1] > end || s.exactWords { // package regexp skips an empty match right after another
			if !yield(number, found) {
				return
			}
			number++
		}

		from, end = found[1], found[1]
		if found[0] == found[1] {
			_, size := utf8.DecodeRuneInString(s.text[from:])
			from += max(size, 1)
		}
	}
}
