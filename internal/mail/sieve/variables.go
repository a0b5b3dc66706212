package sieve

import (
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"trivet/internal/base/textutil"
)

// text is a string of a script, which may refer to variables (RFC 5229).
type text struct {
	source     string
	references []reference
}

// reference is a "${name}" within a text.
type reference struct {
	start, end int
	variable
}

// variable identifies a named variable or, without a name, a capture of the last match.
type variable struct {
	name    string
	global  bool
	capture int
}

func (t text) isConstant() bool { return t.references == nil }

var (
	referenceSyntax = regexp.MustCompile(`\$\{(?:[0-9]+|[A-Za-z_]\w*(?:\.\w+)*)\}`)
	encodedSyntax   = regexp.MustCompile(`(?i)\$\{(?:hex:\s*[0-9a-f]{1,2}(?:\s+[0-9a-f]{1,2})*|` +
		`unicode:\s*[0-9a-f]+(?:\s+[0-9a-f]+)*)\s*\}`)
)

func (c *call) texts(a argument) (all []text) {
	for _, s := range a.strings {
		if c.required["encoded-character"] {
			s = encodedSyntax.ReplaceAllStringFunc(s, c.decodeCharacters)
		}
		t := text{source: s}
		if c.required["variables"] {
			for _, at := range referenceSyntax.FindAllStringIndex(s, -1) {
				t.references = append(t.references, reference{at[0], at[1], c.variable(s[at[0]+2 : at[1]-1])})
			}
		}
		all = append(all, t)
	}
	return all
}

// decodeCharacters decodes a "${hex:...}" or "${unicode:...}" (RFC 5228 section 2.4.2.4).
func (c *call) decodeCharacters(encoded string) string {
	form, numbers, _ := strings.Cut(encoded[2:len(encoded)-1], ":")
	var out []byte
	for number := range strings.FieldsSeq(numbers) {
		switch n, err := strconv.ParseInt(number, 16, 32); {
		case err != nil || !utf8.ValidRune(rune(n)):
			c.fail("%.20s is not a Unicode character", number)
		case strings.EqualFold(form, "hex"):
			out = append(out, byte(n))
		default:
			out = utf8.AppendRune(out, rune(n))
		}
	}
	return string(out)
}

func (c *call) variable(name string) variable {
	if n, err := strconv.ParseUint(name, 10, 16); err == nil {
		return variable{capture: int(n)}
	}
	name, global := strings.CutPrefix(strings.ToLower(name), "global.")
	if global {
		c.need("include", "a global variable")
	}
	if name == "" || len(name) > 64 || isDigit(name[0]) || span(name, isWord) < len(name) {
		c.fail("%.60q is not a valid name for a variable", name)
	}
	return variable{name: name, global: global || c.isGlobal[name]}
}

// namedVariable returns a variable that a command may assign.
func (c *call) namedVariable(name string) variable {
	c.need("variables", "a variable")
	v := c.variable(name)
	if v.name == "" {
		c.fail("the name of a variable cannot be a number")
	}
	if !v.global {
		c.isGlobal[v.name] = false
	}
	return v
}

func (r *run) get(v variable) string {
	switch {
	case v.global:
		return r.globals[v.name]
	case v.name != "":
		return r.locals[v.name]
	case v.capture < len(r.captures):
		return textutil.Truncate(r.captures[v.capture], maxVariableBytes)
	}
	return ""
}

func (r *run) set(v variable, value string) {
	scope := &r.locals
	if v.global {
		scope = &r.globals
	}
	if *scope == nil {
		*scope = map[string]string{}
	}
	(*scope)[v.name] = strings.Clone(textutil.Truncate(value, maxVariableBytes))
	if len(*scope) > maxVariables {
		r.fail("a script can set at most %d variables", maxVariables)
	}
}

// expand replaces the references in t by their values. It charges for a pass over the result.
func (r *run) expand(t text) string {
	r.spend(len(t.source) / 4)
	if t.isConstant() {
		return t.source
	}
	var b strings.Builder
	done := 0
	for _, ref := range t.references {
		b.WriteString(t.source[done:ref.start])
		b.WriteString(r.get(ref.variable))
		done = ref.end
		if b.Len() > MaxScriptBytes {
			r.fail("a string can have at most %d KiB", MaxScriptBytes>>10)
		}
	}
	r.spend(b.Len() / 4)
	b.WriteString(t.source[done:])
	return b.String()
}

func (r *run) expandAll(list []text) (all []string) {
	for _, t := range list {
		all = append(all, r.expand(t))
	}
	return all
}

// modifierOrder lists the modifiers of set in the order in which they apply. Those of one group
// exclude each other.
var modifierOrder = [][]string{
	{":lower", ":upper"}, {":lowerfirst", ":upperfirst"}, {":quotewildcard", ":quoteregex"},
	{":encodeurl"}, {":length"},
}

var modifiers = map[string]func(string) string{
	":lower":         lowerASCII,
	":upper":         upperASCII,
	":lowerfirst":    onFirst(lowerASCII),
	":upperfirst":    onFirst(upperASCII),
	":quotewildcard": strings.NewReplacer(`*`, `\*`, `?`, `\?`, `\`, `\\`).Replace,
	":quoteregex":    regexp.QuoteMeta,
	":encodeurl":     func(s string) string { return strings.ReplaceAll(url.QueryEscape(s), "+", "%20") },
	":length":        func(s string) string { return strconv.Itoa(utf8.RuneCountInString(s)) },
}

func onFirst(change func(string) string) func(string) string {
	return func(s string) string {
		n := min(1, len(s))
		return change(s[:n]) + s[n:]
	}
}

func setCommand(c *call) command {
	var changes []func(string) string
	for _, group := range modifierOrder {
		if name, _ := c.oneOf(group...); name != "" {
			changes = append(changes, modifiers[name])
		}
	}
	v, value := c.namedVariable(c.next(stringKind, "the name of a variable").text), c.text("a value")
	return func(r *run) {
		s := r.expand(value)
		for _, change := range changes {
			s = change(s)
		}
		r.set(v, s)
	}
}

func globalCommand(c *call) command {
	for _, name := range c.next(listKind, "the names of variables").strings {
		if global, known := c.isGlobal[strings.ToLower(name)]; known && !global {
			c.fail("declare the variable %.60q as global before it is set", name)
		}
		c.isGlobal[c.namedVariable(name).name] = true
	}
	return func(*run) {}
}

func stringTest(c *call) test {
	sources, m := c.list("the strings to test"), c.matcher()
	return func(r *run) bool {
		var v values
		for _, s := range r.expandAll(sources) {
			if s != "" || !m.counts {
				v.list = append(v.list, s)
			}
		}
		return m.match(r, &v)
	}
}
