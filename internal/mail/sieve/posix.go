package sieve

import (
	"regexp"
	"regexp/syntax"
	"strings"
)

// regexToken matches a bracket expression, an escape, or an interval without a minimum.
var regexToken = regexp.MustCompile(`(?s)\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]])*\]|\\.|\{,\d*\}`)

// gnuToken matches the start of what [GNU] and [Literal] read differently.
var gnuToken = regexp.MustCompile(`\\[<>]|\{,`)

// collatingElement matches a bracket expression up to the end of a [.x.] or [=x=] in it.
var collatingElement = regexp.MustCompile(`[^\\]\[(\..+\.|=.+=)\]$`)

// posixKey compiles an expression with the meaning that it has in Dovecot, or fails.
func (m *matcher) posixKey(line int, pattern string, totalSize *int) (_ key, err error) {
	defer catch(&err)
	size := *totalSize
	translated := fromPOSIX(line, pattern, `\b`, `\b`)
	k := m.compileRegex(line, pattern, translated, &size)
	k.usesGNU = translated != pattern

	checkWordEdges(line, pattern)
	*totalSize = size
	return k, nil
}

// fromPOSIX rewrites those parts of an expression for the GNU C library, which Dovecot uses, that Go
// would take for plain text. wordStart and wordEnd replace \< and \>.
func fromPOSIX(line int, pattern, wordStart, wordEnd string) string {
	anchors := map[string]string{`\<`: wordStart, `\>`: wordEnd}
	return regexToken.ReplaceAllStringFunc(pattern, func(token string) string {
		switch {
		case anchors[token] != "":
			return anchors[token]
		case token == "\\`", token == `\'`:
			failAt(line, "the regular expression %.60q has %s; write ^ or $, or leave the backslash out", pattern, token)
		case token[0] == '{':
			return "{0" + token[1:]
		case collatingElement.MatchString(token):
			failAt(line, "the regular expression %.60q has [. .] or [= =]; list the characters instead", pattern)
		}
		return token
	})
}

// checkWordEdges refuses an expression in which \b cannot stand for \< and \>. It can where a word
// character must follow the first, and precede the second.
func checkWordEdges(line int, pattern string) {
	if !strings.Contains(pattern, `\<`) && !strings.Contains(pattern, `\>`) {
		return
	}
	// The anchors of lines, which POSIX lacks, mark the places in the program.
	tree, err := syntax.Parse(fromPOSIX(line, pattern, `(?m:^)`, `(?m:$)`), syntax.Perl)
	if err != nil || !edgesTouchWords(must(syntax.Compile(tree.Simplify()))) {
		failAt(line, `in the regular expression %.60q, \< must come before an ASCII letter or digit, and \> `+
			`after one; write \b for either edge of a word, or < and > for the brackets`, pattern)
	}
}

func edgesTouchWords(p *syntax.Prog) bool {
	var afterStart []uint32
	afterOther := []uint32{uint32(p.Start)}
	for _, i := range p.Inst {
		if isAnchor(i, syntax.EmptyBeginLine) {
			afterStart = append(afterStart, i.Out)
		} else if readsOther(i) {
			afterOther = append(afterOther, i.Out)
		}
	}
	return !reaches(p, afterStart, func(i syntax.Inst) bool { return readsOther(i) || i.Op == syntax.InstMatch }) &&
		!reaches(p, afterOther, func(i syntax.Inst) bool { return isAnchor(i, syntax.EmptyEndLine) })
}

func isAnchor(i syntax.Inst, kind syntax.EmptyOp) bool {
	return i.Op == syntax.InstEmptyWidth && syntax.EmptyOp(i.Arg) == kind
}

// readsOther reports whether an instruction accepts a character that is not part of a word.
func readsOther(i syntax.Inst) bool {
	for n := 0; n < len(i.Rune); n += 2 { // one character, or ranges
		for c := i.Rune[n]; c <= i.Rune[min(n+1, len(i.Rune)-1)]; c++ {
			if !syntax.IsWordChar(c) {
				return true
			}
		}
	}
	return false
}

// reaches reports whether a wanted instruction can follow some others without reading a character.
func reaches(p *syntax.Prog, queue []uint32, wanted func(syntax.Inst) bool) bool {
	seen := make([]bool, len(p.Inst))
	for ; len(queue) > 0; queue = queue[1:] {
		switch i := p.Inst[queue[0]]; {
		case seen[queue[0]]:
		case wanted(i):
			return true
		case i.Op == syntax.InstAlt:
			queue = append(queue, i.Out, i.Arg)
		case len(i.Rune) == 0:
			queue = append(queue, i.Out)
		}
		seen[queue[0]] = true
	}
	return false
}
