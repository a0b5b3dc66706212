package htaccess

import (
	"fmt"
	"io"
	"path"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"

	"trivet/format/textfile"
	"trivet/internal/base/lazyregexp"
)

// The limits of one file. One that exceeds them closes its folder.
const (
	maxBytes    = 1 << 20
	maxSections = 200
	maxPattern  = 4 << 10
)

// File has the directives of an .htaccess file that decide who gets in.
type File struct {
	folder []directive
	named  []*section
	fault  error // why the file was not read
	cost   int   // of reading and keeping it: its bytes, and the sizes of its patterns
}

// section is a Files or FilesMatch section.
type section struct {
	matches    func(name string) bool
	inexact    bool // it matches more names than in Apache, so it must open none
	size       int  // see [sizeOf]
	directives []directive
}

// directive is one line that counts, with the conditions of the sections around it.
type directive struct {
	kind    kind
	limit   limit
	mayOpen bool // false within If, whose condition is not evaluated
}

// limit selects methods, as Limit and LimitExcept do. The zero value selects all.
type limit struct {
	methods []string
	only    bool
}

func (l limit) selects(method string) bool { return slices.Contains(l.methods, method) == l.only }

type kind uint16

const (
	requireSome    kind = 1 << iota // any Require that does not admit the public
	requireNothing                  // Require all granted
	authType
	allowAll
	denyAll
	allowFirst // Order allow,deny, which refuses by default
	denyFirst
	satisfyAny
	satisfyAll
)

// Read parses a file. One that cannot be read closes its folder, as in Apache.
func Read(r io.Reader) *File {
	text, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	if err != nil {
		return unreadable(err)
	}
	if len(text) > maxBytes {
		return unreadable(fmt.Errorf("it is larger than %d MiB", maxBytes>>20))
	}

	p := parser{file: File{cost: len(text)}, scopes: []scope{{}}}
	for line := range strings.Lines(lineEnds.Replace(string(textfile.Unmark(text)))) {
		p.take(strings.TrimSpace(line))
		if len(p.file.named) > maxSections {
			return unreadable(fmt.Errorf("it has more than %d Files sections", maxSections))
		}
	}

	p.dropAuthTypes()
	return &p.file
}

// lineEnds also drops the byte order marks of joined files, which would hide a directive.
var lineEnds = strings.NewReplacer("\ufeff", "", "\\\r\n", "", "\\\n", "", "\r", "\n")

func unreadable(cause error) *File { return &File{fault: cause, cost: maxBytes} }

type parser struct {
	file       File
	scopes     []scope // the innermost last
	hasRequire bool
}

// scope holds the conditions that the open sections put on a line.
type scope struct {
	section     *section // nil for the whole folder
	limit       limit
	conditional bool
	negated     bool // within RequireNone
}

func (p *parser) take(line string) {
	switch {
	case strings.HasPrefix(line, "</"):
		p.scopes = p.scopes[:max(1, len(p.scopes)-1)]
	case strings.HasPrefix(line, "<"):
		if end := strings.LastIndexByte(line, '>'); end > 0 {
			line = line[:end]
		}
		p.open(wordsOf(line[1:]))
	case line != "" && line[0] != '#':
		p.directive(wordsOf(strings.ToLower(line)))
	}
}

var word = lazyregexp.New(`"(?:\\.|[^"\\])*"|'[^']*'|\S+`)

// wordsOf splits a line at spaces outside quotes, and reads \\ as \, as Apache does. It returns at least two words.
func wordsOf(line string) []string {
	words := word.FindAllString(line, -1)
	for i, w := range words {
		words[i] = strings.ReplaceAll(strings.Trim(w, `"'`), `\\`, `\`)
	}
	return append(words, make([]string, max(0, 2-len(words)))...)
}

// open begins a section. Others than these, such as IfModule, count as if their lines stood outside.
func (p *parser) open(words []string) {
	s := p.scopes[len(p.scopes)-1]
	switch name := strings.ToLower(words[0]); name {
	case "files", "filesmatch":
		if pattern := words[len(words)-1]; name == "filesmatch" || words[1] == "~" {
			s.section = regexpSection(pattern)
		} else {
			s.section = globSection(words[1])
		}
		p.file.named = append(p.file.named, s.section)
		p.file.cost += s.section.size
	case "limit", "limitexcept":
		s.limit = limit{words[1:], name == "limit"}
	case "if", "elseif", "else":
		s.conditional = true
	case "requirenone":
		s.negated = true
	}
	p.scopes = append(p.scopes, s)
}

func (p *parser) directive(words []string) {
	s := p.scopes[len(p.scopes)-1]
	d := directive{kindOf(words), s.limit, !s.conditional}
	p.hasRequire = p.hasRequire || words[0] == "require"
	if words[0] == "require" && words[1] == "method" {
		d.limit = limit{methods: strings.Fields(strings.ToUpper(strings.Join(words[2:], " ")))}
	}

	switch {
	case d.kind == 0 || s.negated:
	case s.section != nil:
		s.section.directives = append(s.section.directives, d)
	default:
		p.file.folder = append(p.file.folder, d)
	}
}

// kindOf returns 0 for a line that leaves the public in. "Require not ip" and "Deny from ADDRESS" only ban somebody.
func kindOf(words []string) kind {
	arguments := strings.Join(words[1:], " ")
	everybody := slices.Contains(words, "all") || slices.Contains(words, "0.0.0.0/0")

	switch name := words[0]; {
	case name == "require" && strings.HasPrefix(arguments, "all granted"):
		return requireNothing
	case name == "require" && words[1] != "not":
		return requireSome
	case name == "authtype" && words[1] != "none":
		return authType
	case name == "allow" && everybody:
		return allowAll
	case name == "deny" && everybody:
		return denyAll
	case name == "order" && strings.HasPrefix(arguments, "deny"):
		return denyFirst
	case name == "order":
		return allowFirst
	case name == "satisfy" && words[1] == "any":
		return satisfyAny
	case name == "satisfy":
		return satisfyAll
	}
	return 0
}

// dropAuthTypes leaves it to Require, if the file has one, which names need a login. An AuthType at the top often
// serves only <Files wp-login.php>.
func (p *parser) dropAuthTypes() {
	if p.hasRequire {
		p.file.folder = slices.DeleteFunc(p.file.folder, func(d directive) bool { return d.kind == authType })
	}
}

func everyName(string) bool { return true }

func globSection(pattern string) *section {
	pattern = strings.ReplaceAll(pattern, "[!", "[^")
	if _, err := path.Match(pattern, ""); err != nil || len(pattern) > maxPattern {
		return &section{matches: everyName, inexact: true}
	}

	return &section{matches: func(name string) bool {
		matched, _ := path.Match(pattern, name) // the pattern is valid
		return matched
	}}
}

// lookaround matches an assertion that Go's expressions lack, such as Drupal's (?!well-known).
var lookaround = lazyregexp.New(`\(\?<?[=!](?:\\.|[^()\\]|\((?:\\.|[^()\\])*\))*\)`)

func regexpSection(pattern string) *section {
	unknown := &section{matches: everyName, inexact: true}
	wider := lookaround.ReplaceAllString(pattern, "")
	if len(wider) > maxPattern {
		return unknown
	}

	tree, err := syntax.Parse(wider, syntax.Perl)
	if err != nil || sizeOf(tree) > maxPattern {
		return unknown
	}

	compiled, err := regexp.Compile(wider)
	if err != nil {
		return unknown
	}
	return &section{matches: compiled.MatchString, inexact: wider != pattern, size: sizeOf(tree)}
}

// sizeOf estimates the instructions of an expression, of which the few bytes (ab){1000} make thousands.
func sizeOf(tree *syntax.Regexp) int {
	size := max(1, len(tree.Rune))
	for _, sub := range tree.Sub {
		size += sizeOf(sub)
	}
	return size * max(1, tree.Min, tree.Max)
}
