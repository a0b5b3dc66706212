package pgfunc

import (
	"hash/crc32"
	"iter"
	"math"
	"regexp"
	resyntax "regexp/syntax"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/unicode15"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

var patterns = []entry{
	define(`like ~~(text, text, text='\') bool; like ~~(bpchar, text, text='\') bool`,
		func(a Args) any { return like(a.text(0), a.text(1), a.escape(2)) }),
	define(`ilike ~~*(text, text, text='\') bool; ilike ~~*(bpchar, text, text='\') bool;`+
		`like ~~(citext, text, text='\') bool`, func(a Args) any {
		return like(unicode15.Lower(a.text(0)), unicode15.Lower(a.text(1)), a.escape(2))
	}),
	inline("like ~~(bytea, bytea) bool", `pg_like_text_text_text($1, $2, '\')`),
	inline(`:similar(text, text, text='\') bool`,
		"pg_regexp_like_text_text_text($1, pg_similar_to_escape_text_text($2, $3), '')"),
	define(`similar_to_escape(text, text='\') text`, func(a Args) any {
		return similar(a.text(0), a.escape(1))
	}),
	inline("~(text, text) bool; ~(bpchar, text) bool", "pg_regexp_like_text_text_text($1, $2, '')"),
	inline("~*(text, text) bool; ~*(bpchar, text) bool; ~(citext, text) bool",
		"pg_regexp_like_text_text_text($1, $2, 'i')"),
	searching("regexp_like(text, text, text='') bool", 2, func(a Args, p *Pattern) any {
		if p.machine.exactWords {
			return p.first(a.text(0)) != nil
		}
		return p.MatchString(a.text(0))
	}),
	inline("substring(text, text) text", "pg_element(pg_regexp_match_text_text_text($*, ''), 1)"),
	searching("regexp_match(text, text, text='') text[]", 2, func(a Args, p *Pattern) any {
		if found := p.first(a.text(0)); found != nil {
			return groups(a.text(0), found)
		}
		return nil
	}),
	searching("regexp_matches(text, text, text='') text[]", 2, func(a Args, p *Pattern) any {
		var all []any
		for _, found := range p.find(a.text(0), strings.Contains(a.text(2), "g")) {
			all = append(all, types.ArrayOf(groups(a.text(0), found)))
			bound(len(all), types.MaxElements)
		}
		return all
	}).as(Set),
	searching("regexp_split_to_array(text, text, text='') text[]", 2, splitByPattern),
	inline("regexp_split_to_table(text, text, text='') text",
		"pg_regexp_split_to_array_text_text_text($1, $2, $3)").as(Set),
	searching("regexp_count(text, text, int4=1, text='') int4", 3, func(a Args, p *Pattern) any {
		found := 0
		for range p.matches(a.text(0)[a.start(2):], true) {
			found++
		}
		return found
	}),
	searching("regexp_substr(text, text, int4=1, int4=1, text='', int4=0) text", 4,
		func(a Args, p *Pattern) any {
			if from, to := p.nth(a, a.int(5)); from >= 0 {
				return a.text(0)[from:to]
			}
			return nil
		}),
	searching("regexp_instr(text, text, int4=1, int4=1, int4=0, text='', int4=0) int4", 5,
		func(a Args, p *Pattern) any {
			from, to := p.nth(a, a.int(6))
			if from < 0 {
				return 0
			} else if a.bool(4) {
				from = to
			}
			return utf8.RuneCountInString(a.text(0)[:from]) + 1
		}),
	searching("regexp_replace(text, text, text, text='') text", 3, func(a Args, p *Pattern) any {
		return p.Replace(a.text(0), a.text(2), count(!strings.Contains(a.text(3), "g")))
	}),
	inline("regexp_replace(text, text, text, int4) text",
		"pg_regexp_replace_text_text_text_int4_int4_text($*, 1, '')"),
	searching("regexp_replace(text, text, text, int4, int4, text='') text", 5,
		func(a Args, p *Pattern) any {
			start := a.start(3)
			return a.text(0)[:start] + p.Replace(a.text(0)[start:], a.text(2), a.int(4))
		}),
}

// searching defines a function of a text and a regular expression, whose flags are an argument.
func searching(signature string, flags int, call func(Args, *Pattern) any) entry {
	many := !strings.Contains(signature, "_like(") && !strings.Contains(signature, "_match(")
	global := strings.Contains(signature, "_matches(") || strings.Contains(signature, "_replace(")
	perElement := 32 * count(strings.HasSuffix(signature, "[]"))
	return define(signature, func(a Args) any {
		if !global && strings.Contains(a.text(flags), "g") {
			fail("22023", `this function does not support the "global" option`)
		}
		return call(a, a.pattern(flags, a.text(0)))
	}).needs(func(a Args) int {
		p, size := a.pattern(flags, ""), len(a.text(0))
		held, matches := 1, 1
		if many {
			held, matches = p.quickMatches(size), size+1
		}
		groups := 1 + p.NumSubexp() + strings.Count(a.text(2), `\`)
		return p.Memory() + held*(128+64*groups) + built(size*groups+matches*(perElement+len(a.text(2))))
	})
}

// start returns the position in bytes at which argument i says to start.
func (a Args) start(i int) int {
	if a.int(i) < 1 {
		fail("22023", `invalid value for parameter "start": %d`, a.int(i))
	}
	return offsetOf(a.text(0), a.int(i)-1)
}

var (
	// patternPart matches an escape, a bracket expression or a lookaround.
	patternPart = lazyregexp.New(
		`\\u[[:xdigit:]]{4}|\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]])*\]|\(\?<?[=!]`)
	unicodeEscape = lazyregexp.New(`\\u([[:xdigit:]]{4})`)
	unicodeWords  = strings.NewReplacer(`\\`, `\\`, `\w`, `_\pL\d`, "[:alpha:]", `\pL`,
		"[:alnum:]", `\pL\d`, "[:upper:]", `\p{Lu}`, "[:lower:]", `\p{Ll}`, "[:word:]", `_\pL\d`)
	escapes = map[string]string{`\w`: `[_\pL\d]`, `\W`: `[^_\pL\d]`, `\m`: `\b`, `\M`: `\b`,
		`\y`: `\b`, `\Y`: `\B`, `\Z`: `\z`, `\b`: `\x08`, `\B`: `\\`, `\e`: `\x1b`,
		"[[:<:]]": `\b`, "[[:>:]]": `\b`}
	lazy = lazyregexp.New(`[*+?}]\?`)
)

// pattern compiles argument 1, a regular expression of PostgreSQL, to search a text.
func (a Args) pattern(flags int, text string) *Pattern {
	source, options := a.text(1), a.text(flags)
	bound(len(source), maxFormat)
	return cached(options+"\x00"+source, text, func() translated {
		source, exact := strings.CutPrefix(source, ExactWords)
		source, empty := strings.CutPrefix(source, EmptyMatches)
		mode := "(?s)"
		for _, flag := range options {
			i := strings.IndexRune("icnmpwsgqt", flag)
			if i < 0 {
				fail("22023", "the regular expression option %q is not supported", flag)
			}
			mode += []string{"(?i)", "(?-i)", "(?m-s)", "(?m-s)", "(?-s)", "(?m)", "", "", "", ""}[i]
		}
		if strings.Contains(options, "q") {
			return translated{source: mode + regexp.QuoteMeta(source), longest: true}
		}

		t := translated{longest: !lazy.MatchString(source), exactWords: exact && HasBoundary(source), emptyMatches: exact && empty}
		translate := translatePart
		if t.exactWords {
			translate = translateExactly
		}
		t.source = mode + patternPart.ReplaceAllStringFunc(source, translate)
		return t
	})
}

// translated is a pattern in Go's syntax.
type translated struct {
	source                            string
	longest, exactWords, emptyMatches bool
}

func translatePart(part string) string {
	if other, ok := escapes[part]; ok {
		return other
	} else if part[0] == '(' || part[0] == '\\' && part[1] >= '1' && part[1] <= '9' {
		pgsql.Abort(pgsql.Unsupported("a back reference or lookaround in a regular expression",
			"combine several simpler matches"))
	}
	return unicodeEscape.ReplaceAllString(unicodeWords.Replace(part), `\x{$1}`)
}

// Pattern is a compiled regular expression.
type Pattern struct {
	*regexp.Regexp
	Cost    int // work per input byte
	key     string
	machine *machine

	inUnicode15 func() *Pattern
}

// Memory returns the bytes that the matcher needs.
func (p *Pattern) Memory() int { return 512 * p.Cost }

// forText returns a pattern that searches a text as by Unicode 15, because indexes store the results.
func (p *Pattern) forText(text string) *Pattern {
	if unicode15.NeedsPattern(text) {
		return p.inUnicode15()
	}
	return p
}

// maxProgram limits the instructions of a regular expression.
const maxProgram = 20_000

// recent caches compiled patterns by hash, because a statement uses the same pattern for each row.
var recent [32]atomic.Pointer[Pattern]

// Compile compiles a regular expression in Go's syntax, and aborts if searching the text would
// be too much work.
func Compile(source, text string) *Pattern {
	return cached(source, text, func() translated { return translated{source: source} })
}

func cached(key, text string, translate func() translated) *Pattern {
	slot := &recent[crc32.ChecksumIEEE([]byte(key))%uint32(len(recent))]
	p := slot.Load()
	if p == nil || p.key != key {
		p = translate().compile()
		p.key = key
		slot.Store(p)
	}

	p = p.forText(text)
	bound(p.Cost*len(text), maxWork)
	return p
}

func (t translated) compile() *Pattern {
	tree, err := resyntax.Parse(t.source, resyntax.Perl)
	if err != nil {
		fail("2201B", "invalid regular expression: %v", err)
	}
	bound(repeated(tree), maxProgram) // before the repeats are expanded
	program := pgsql.Must(resyntax.Compile(tree.Simplify()))
	size := len(program.Inst)
	bound(size, maxProgram)

	// Each step may copy the positions of all groups.
	p := &Pattern{Regexp: pgsql.Must(regexp.Compile(t.source)), Cost: size * (1 + tree.MaxCap()/16)}
	p.machine = &machine{program, p.NumSubexp() + 1, t.longest, t.exactWords || t.emptyMatches && p.MatchString("")}
	if t.longest {
		p.Longest()
	}
	p.inUnicode15 = sync.OnceValue(func() *Pattern {
		return translated{unicode15.Pattern(t.source), t.longest, t.exactWords, t.emptyMatches}.compile()
	})
	return p
}

// repeated returns a lower bound of the instructions that a pattern has with its repeats expanded.
func repeated(tree *resyntax.Regexp) (size int) {
	switch tree.Op {
	case resyntax.OpLiteral:
		return len(tree.Rune)
	case resyntax.OpEmptyMatch, resyntax.OpNoMatch:
		return 0
	}
	if len(tree.Sub) == 0 || tree.Op == resyntax.OpCapture {
		size = 1
	}
	for _, sub := range tree.Sub {
		size += repeated(sub)
	}
	if tree.Op == resyntax.OpRepeat {
		return size * max(tree.Min, tree.Max)
	}
	return size
}

// quickMatches limits the matches in so many bytes that package regexp may find. It does not count its work, and
// each match may have to look at all bytes.
func (p *Pattern) quickMatches(bytes int) int {
	return min(maxWork/(bytes+1)/(1+p.Cost/16), bytes, types.MaxElements) + 1
}

// find is like matches, for callers that may copy the text of each group.
func (p *Pattern) find(text string, all bool) iter.Seq2[int, []int] {
	if all {
		bound(len(text)*p.NumSubexp(), maxResult)
	}
	return p.matches(text, all)
}

// first returns the positions of the first match, or nil.
func (p *Pattern) first(text string) []int {
	if p.machine.exactWords {
		return p.machine.search(text, math.MaxInt).find(0) // [cached] has limited one pass
	}
	return p.FindStringSubmatchIndex(text)
}

// matches yields the number and the positions of the first match, or of all.
func (p *Pattern) matches(text string, all bool) iter.Seq2[int, []int] {
	if !all {
		first := p.first(text)
		return slices.All([][]int{first}[:count(first != nil)])
	}

	if most := p.quickMatches(len(text)); !p.machine.exactWords {
		if found := p.FindAllStringSubmatchIndex(text, most+1); len(found) <= most {
			return slices.All(found)
		}
	}
	return p.machine.search(text, maxWork).all
}

// nth returns the position of a group in the match that arguments 2 and 3 choose, or -1.
func (p *Pattern) nth(a Args, group int) (from, to int) {
	if a.int(3) < 1 || group < 0 {
		fail("22023", "the number of a match must be positive, and that of a group not negative")
	}
	start := a.start(2)
	for i, match := range p.find(a.text(0)[start:], a.int(3) > 1) {
		if i+1 == a.int(3) && group <= p.NumSubexp() && match[2*group] >= 0 {
			return start + match[2*group], start + match[2*group+1]
		}
	}
	return -1, -1
}

// groups returns the texts of a match's groups, or of the whole match if there are none.
func groups(text string, match []int) (all []any) {
	bound(len(text)*(len(match)/2-1), maxResult)
	for i := min(2, len(match)-2); i < len(match); i += 2 {
		all = append(all, nil)
		if match[i] >= 0 {
			all[len(all)-1] = text[match[i]:match[i+1]]
		}
	}
	return all
}

func splitByPattern(a Args, p *Pattern) any {
	var parts []string
	text, done := a.text(0), 0
	for _, match := range p.find(text, true) {
		if match[0] < len(text) && match[1] > done {
			parts, done = append(parts, text[done:match[0]]), match[1]
			bound(len(parts), types.MaxElements)
		}
	}
	return append(parts, text[done:])
}

var groupReference = lazyregexp.New(`\\[1-9&\\]|\$`)

// Replace replaces match n, counting from 1, or all matches if n is 0.
func (p *Pattern) Replace(text, replacement string, n int) string {
	bound(len(replacement), maxResult/8)
	if n < 0 {
		fail("22023", `invalid value for parameter "n": %d`, n)
	}
	bound(len(text)*strings.Count(replacement, `\`), maxResult)
	template := groupReference.ReplaceAllStringFunc(replacement, func(s string) string {
		if other, ok := map[string]string{"$": "$$", `\\`: `\`, `\&`: "${0}"}[s]; ok {
			return other
		}
		return "${" + s[1:] + "}"
	})
	var out []byte
	done := 0
	for i, match := range p.matches(text, n != 1) {
		if n == 0 || n == i+1 {
			out = p.ExpandString(append(out, text[done:match[0]]...), template, text, match)
			done = match[1]
			bound(len(out), maxResult)
		}
	}
	return string(out) + text[done:]
}
