package sieve

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"strings"
	"unicode/utf8"
)

// piece is a part of a pattern for :matches: the wildcard '*' or '?', or else folded text.
type piece struct {
	wildcard byte
	literal  string
}

func (m *matcher) wildcardKey(pattern string) key {
	var pieces []piece
	var literal []byte
	flush := func() {
		if len(literal) > 0 {
			pieces, literal = append(pieces, piece{literal: m.comparator.fold(string(literal))}), nil
		}
	}
	for i := 0; i < len(pattern); i++ {
		if c := pattern[i]; c == '*' || c == '?' {
			flush()
			pieces = append(pieces, piece{wildcard: c})
			continue
		} else if c == '\\' && i+1 < len(pattern) {
			i++
		}
		literal = append(literal, pattern[i])
	}
	flush()
	return key{pattern: func(r *run, value, folded string) bool {
		r.spend(len(pieces) / 8)
		starts := append(make([]int, 0, 16), make([]int, len(pieces)+1)...)
		matches := m.align(r, pieces, folded, starts)
		if matches && m.captures {
			m.capture(r, pieces, value, starts)
		}
		return matches
	}}
}

// align matches pieces against all of s, and records where each starts. Each '*' takes as little as
// possible, so only the latest ever has to grow.
func (m *matcher) align(r *run, pieces []piece, s string, starts []int) bool {
	star := -1
	for i, at := 0, 0; ; {
		starts[i] = at
		if i == len(pieces) && (at == len(s) || i > 0 && star == i-1) {
			starts[i] = len(s)
			return true
		}
		var p piece
		if i < len(pieces) {
			p = pieces[i]
		}
		r.spend(len(p.literal) / 64)
		switch {
		case p.wildcard == '*':
			star, i = i, i+1
		case p.wildcard == '?' && at < len(s):
			i, at = i+1, at+m.characterSize(s[at:])
		case p.literal != "" && strings.HasPrefix(s[at:], p.literal):
			i, at = i+1, at+len(p.literal)
		case star < 0 || starts[star+1] == len(s):
			return false
		default:
			i = star + 1
			at = starts[i] + m.characterSize(s[starts[i]:])
			skip := strings.Index(s[at:], pieces[i].literal)
			if skip < 0 {
				return false
			}
			at += skip
		}
	}
}

// characterSize returns the bytes that '?' takes of s (RFC 5228 section 2.7.1).
func (m *matcher) characterSize(s string) int {
	size := 1
	if m.comparator == unicodeCasemap {
		_, size = utf8.DecodeRuneInString(s)
	}
	return size
}

// capture sets the match variables, given where the pieces start in the folded value.
func (m *matcher) capture(r *run, pieces []piece, value string, starts []int) {
	if m.comparator == unicodeCasemap { // folding has changed the offsets
		r.spend(2 * len(value))
		at, folded := 0, 0
		for i, start := range starts {
			for folded < start && at < len(value) {
				size := m.characterSize(value[at:])
				at, folded = at+size, folded+len(m.comparator.fold(value[at:at+size]))
			}
			starts[i] = at
		}
	}
	r.captures = []string{value}
	for i, p := range pieces {
		if p.wildcard != 0 {
			r.captures = append(r.captures, value[starts[i]:starts[i+1]])
		}
	}
}

// maxRegexBytes bounds one expression, because its size is known only after parsing it.
const maxRegexBytes = 8 << 10

func (m *matcher) regexKey(line int, pattern string, totalSize *int) key {
	if len(pattern) > maxRegexBytes {
		failAt(line, "a regular expression can have at most %d KiB", maxRegexBytes>>10)
	}
	if m.syntax == Literal {
		return m.compileRegex(line, pattern, pattern, totalSize)
	}

	k, err := m.posixKey(line, pattern, totalSize)
	if err != nil && m.syntax == GNU {
		return m.compileRegex(line, pattern, pattern, totalSize)
	}
	return must(k, err)
}

// compileRegex compiles a pattern that has been translated to Go's syntax.
func (m *matcher) compileRegex(line int, pattern, translated string, totalSize *int) key {
	grow := func(size int) {
		if *totalSize += size; *totalSize > maxRegexSize {
			failAt(line, "the regular expressions are too large; use fewer, or smaller repetitions and ranges")
		}
	}
	grow(rangeSize(pattern))
	flags := "(?is)"
	if m.comparator == octet {
		flags = "(?s)"
	}
	tree, err := syntax.Parse(flags+translated, syntax.Perl&^syntax.UnicodeGroups)
	if invalid, ok := errors.AsType[*syntax.Error](err); ok {
		failAt(line, "invalid regular expression %.60q: %s", pattern, invalid.Code)
	}
	// Each thread of the matcher copies the captures.
	size := max(len(pattern), regexSize(tree)) * (1 + tree.MaxCap()/16)
	grow(size)
	re := must(regexp.Compile(flags + translated))
	re.Longest() // as in POSIX
	return key{pattern: func(r *run, value, _ string) bool {
		r.spend(size * (1 + len(value)) / 32)
		if !m.captures {
			return re.MatchString(value)
		}
		found := re.FindStringSubmatch(value)
		if found != nil {
			r.captures = found
		}
		return found != nil
	}}
}

// regexSize estimates the instructions that an expression compiles to.
func regexSize(re *syntax.Regexp) int {
	size := 1
	if re.Op == syntax.OpLiteral {
		size = len(re.Rune)
	}
	for _, sub := range re.Sub {
		size += regexSize(sub)
	}
	return size * max(1, re.Min, re.Max)
}

// rangeSize estimates the work of parsing the character ranges in an expression: to ignore case, the
// parser visits each character of a range.
func rangeSize(pattern string) (size int) {
	const lastCased = 0x1ffff
	for _, rest := range strings.Split(pattern, "-")[1:] {
		if strings.HasPrefix(rest, `\x{`) {
			size += lastCased / 32
		} else if end, n := utf8.DecodeRuneInString(rest); n > 1 {
			size += min(int(end), lastCased) / 32
		}
	}
	return size
}
