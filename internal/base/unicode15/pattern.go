package unicode15

import (
	"cmp"
	"fmt"
	"regexp/syntax"
	"slices"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"trivet/internal/base/lazyregexp"
)

// Package regexp takes classes such as \pL, and the pairs for (?i), from Go's tables. This file replaces the parts
// of a pattern that depend on them with lists of characters.

// unassigned is a code point without a character.
const unassigned = 0x378

// peers maps the characters of Unicode 15 that have since got another class, or another case, to a character that
// still has their class. None of them had another case.
var peers = map[rune]rune{
	0x295: 0x296, 0x1171e: 0x1171d,
	0x19b: 0x19b, 0x264: 0x264, 0xa7d3: 0xa7d3, 0xa7d5: 0xa7d5,
	0x390: 0x390, 0x1fd3: 0x1fd3, 0x3b0: 0x3b0, 0x1fe3: 0x1fe3, 0xfb05: 0xfb05, 0xfb06: 0xfb06,
}

func hasChanged(r rune) bool { return r >= utf8.RuneSelf && (isLater(r) || peers[r] != 0) }

// changeBounds has the characters at which the result of hasChanged, or the peer, may differ from the one before.
var changeBounds = sync.OnceValue(func() (bounds []rune) {
	for r := range rune(unicode.MaxRune) {
		if isLater(r) != isLater(r+1) || peers[r] != peers[r+1] {
			bounds = append(bounds, r+1)
		}
	}
	return bounds
})

// NeedsPattern reports whether a regular expression and its [Pattern] may match a text differently.
func NeedsPattern(text string) bool { return strings.ContainsFunc(text, hasChanged) }

// The syntax of package regexp, as far as it shows where a part ends.
const (
	classSyntax     = `\\[pP](?:\{[^}]*\}|.)`
	characterSyntax = `(?:\\x\{[^}]*\}|\\x..|\\[0-7]{1,3}|\\.|[^\]])`
	rangeEndSyntax  = `(?:-` + characterSyntax + `)?`
	bracketSyntax   = `\[\^?(?:\]` + rangeEndSyntax + `)?` +
		`(?:\[:\^?\w+:\]|\\[dDsSwW]|` + classSyntax + `|` + characterSyntax + rangeEndSyntax + `)*\]`
)

var (
	// patternPart matches a quotation, the start of a group, a bracket expression, a class or a character.
	patternPart = lazyregexp.New(`(?s)\\Q.*?(?:\\E|$)|\((?:\?[imsU-]*[:)])?|` + bracketSyntax + `|` + classSyntax + `|` + characterSyntax)
	// escape matches a class such as \pL, and the other escapes, so that \\p is not taken for a class.
	escape   = lazyregexp.New(`(?s)` + classSyntax + `|\\.`)
	nonASCII = lazyregexp.New(`[[:^ascii:]]`)
)

// Pattern rewrites a valid regular expression of package regexp so that it matches as by Unicode 15. The result can
// be long, so use it only where [NeedsPattern] says so.
func Pattern(source string) string {
	w := rewriter{folds: []bool{false}, lists: map[string]string{}}
	return patternPart.ReplaceAllStringFunc(source, w.rewrite)
}

type rewriter struct {
	folds []bool            // for each open group, whether it ignores case
	lists map[string]string // earlier results, by the part with its flag
}

func (w *rewriter) rewrite(part string) string {
	last := len(w.folds) - 1
	switch first, _ := utf8.DecodeRuneInString(part); {
	case strings.HasPrefix(part, `\Q`):
		return nonASCII.ReplaceAllStringFunc(part, func(character string) string { return `\E` + w.rewrite(character) + `\Q` })
	case first == '(' && strings.HasSuffix(part, ")"):
		w.folds[last] = foldsAfter(part, w.folds[last])
	case first == '(':
		w.folds = append(w.folds, foldsAfter(part, w.folds[last]))
	case first == ')':
		w.folds = w.folds[:last]
	case first == '[', first == '\\' && len(part) > 2, hasChanged(first):
		return w.list(part, w.folds[last])
	}
	return part
}

// foldsAfter reports whether case is ignored after flags such as (?i) or (?s-i:.
func foldsAfter(flags string, before bool) bool {
	on, off, _ := strings.Cut(flags, "-")
	return (before || strings.Contains(on, "i")) && !strings.Contains(off, "i")
}

// list returns a group with the characters that a part matched in Unicode 15.
func (w *rewriter) list(part string, folds bool) string {
	flagged := part
	if folds {
		flagged = "(?i)" + part
	}

	if w.lists[flagged] == "" {
		today, formerly := compile(flagged), compile(withFormerClasses(part))
		matches := func(r rune) bool {
			if hasChanged(r) {
				return formerly.MatchRune(r)
			}
			return today.MatchRune(r)
		}
		w.lists[flagged] = "(?-i:[" + ranges(matches, today, formerly) + "])"
	}
	return w.lists[flagged]
}

// withFormerClasses replaces each class such as \pL with a list that is right for the characters that have changed.
func withFormerClasses(part string) string {
	if strings.HasPrefix(part, `\`) {
		part = "[" + part + "]"
	}

	return escape.ReplaceAllStringFunc(part, func(name string) string {
		if len(name) == 2 {
			return name
		}

		class := compile(name)
		return ranges(func(r rune) bool { return hasChanged(r) && class.MatchRune(cmp.Or(peers[r], unassigned)) })
	})
}

// compile returns the instruction of a pattern that matches one character.
func compile(part string) *syntax.Inst {
	tree, err := syntax.Parse(part, syntax.Perl)
	if err != nil {
		panic(err) // the whole pattern is valid
	}

	program, _ := syntax.Compile(tree) // it never fails
	return &program.Inst[program.Start]
}

// ranges lists the characters that match, for a bracket expression. The result of matches must change only at
// changeBounds and at the bounds of the instructions.
func ranges(matches func(rune) bool, instructions ...*syntax.Inst) string {
	bounds := append([]rune{0, unicode.MaxRune + 1}, changeBounds()...)
	for _, inst := range instructions {
		for _, r := range inst.Rune {
			bounds = append(bounds, r, r+1)
			for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
				bounds = append(bounds, other, other+1)
			}
		}
	}
	slices.Sort(bounds)
	bounds = slices.Compact(bounds)

	var out strings.Builder
	inside := false
	for _, r := range bounds {
		switch is := r <= unicode.MaxRune && matches(r); {
		case is && !inside:
			out.WriteString(spell(r) + "-")
			inside = true
		case inside && !is:
			out.WriteString(spell(r - 1))
			inside = false
		}
	}
	return cmp.Or(out.String(), `\x{d800}-\x{d800}`) // a list must not be empty, and no text has a surrogate
}

func spell(r rune) string {
	if r < utf8.RuneSelf || !utf8.ValidRune(r) {
		return fmt.Sprintf(`\x{%x}`, r)
	}
	return string(r)
}
