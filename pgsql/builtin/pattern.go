package builtin

import (
	"regexp"
	"strings"

	"trivet/internal/pgsql/pgfunc"
)

var patterns = map[string]Function{
	"like":  {"text text text? -> bool", func(a Args) any { return like(a, "") }},
	"ilike": {"text text text? -> bool", func(a Args) any { return like(a, "i") }},
	"regexp_like": {"text text text? -> bool", func(a Args) any {
		return compile(a.Text(1), a.Text(2), a.Text(0)).MatchString(a.Text(0))
	}},
	"regexp_group": {"text text -> text", func(a Args) any { // substring(text FROM pattern)
		found := compile(a.Text(1), "", a.Text(0)).FindStringSubmatch(a.Text(0))
		if found == nil {
			return nil
		}
		return found[min(1, len(found)-1)]
	}},
	"regexp_replace":  {"text text text text? -> text", regexpReplace},
	"unicode_classes": ofText(UnicodeClasses),
}

var (
	// classSyntax matches an escape, or a bracket expression.
	classSyntax = regexp.MustCompile(`\\.|\[\^?\]?(?:\[:\w+:\]|\\.|[^\]])*\]`)
	inBrackets  = strings.NewReplacer(`\\`, `\\`, `\w`, `_\pL\d`, "[:alpha:]", `\pL`,
		"[:alnum:]", `\pL\d`, "[:upper:]", `\p{Lu}`, "[:lower:]", `\p{Ll}`)
)

// UnicodeClasses rewrites a regular expression's letter classes, which are ASCII-only in Go, to
// match Unicode. The matching functions do not call it themselves, because indexes store their
// earlier results.
func UnicodeClasses(pattern string) string {
	bound(len(pattern), maxPattern)
	if !strings.ContainsAny(pattern, `\:`) {
		return pattern
	}
	return classSyntax.ReplaceAllStringFunc(pattern, func(class string) string {
		switch class {
		case `\w`:
			class = `[\w]`
		case `\W`:
			class = `[^\w]`
		}
		return inBrackets.Replace(class)
	})
}

// maxPattern limits the bytes of a regular expression.
const maxPattern = 4000

// compile compiles a pattern, and aborts if searching the text would be too much work.
func compile(pattern, flags, text string) *pgfunc.Pattern {
	bound(len(pattern), maxPattern)
	pattern = "(?s)" + pattern
	if strings.Contains(flags, "i") {
		pattern = "(?i)" + pattern
	}
	return pgfunc.Compile(pattern, text)
}

func like(a Args, flags string) bool {
	bound(len(a.Text(1)), maxPattern)
	escape, escaped := `\`, false
	if len(a) > 2 {
		escape = a.Text(2)
	}
	var b strings.Builder
	for _, r := range a.Text(1) {
		switch c := string(r); {
		case !escaped && c == escape:
			escaped = true
		case !escaped && c == "%":
			b.WriteString(".*")
		case !escaped && c == "_":
			b.WriteString(".")
		default:
			b.WriteString(regexp.QuoteMeta(c))
			escaped = false
		}
	}
	return compile("^"+b.String()+"$", flags, a.Text(0)).MatchString(a.Text(0))
}

// wholeMatch rewrites \0, which only this regexp_replace takes for the whole match.
var wholeMatch = strings.NewReplacer(`\\`, `\\`, `\0`, `\&`)

func regexpReplace(a Args) any {
	pattern := compile(a.Text(1), a.Text(3), a.Text(0))
	bound(len(a.Text(2)), maxPattern)
	match := 1
	if strings.Contains(a.Text(3), "g") {
		match = 0
	}
	return pattern.Replace(a.Text(0), wholeMatch.Replace(a.Text(2)), match)
}
