package builtin

import (
	"regexp"
	"strings"

	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/types"
)

var patterns = map[string]Function{
	"like":  {"text text text? -> bool", func(a Args) any { return like(a, "") }},
	"ilike": {"text text text? -> bool", func(a Args) any { return like(a, "i") }},
	"regexp_like": {"text text text? -> bool", func(a Args) any {
		return compile(a.Text(1), a.Text(2), len(a.Text(0))).MatchString(a.Text(0))
	}},
	"regexp_group": {"text text -> text", func(a Args) any { // substring(text FROM pattern)
		found := compile(a.Text(1), "", len(a.Text(0))).FindStringSubmatch(a.Text(0))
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
	if bound(len(pattern), maxPattern); !strings.ContainsAny(pattern, `\:`) {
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

// compile compiles a pattern, and aborts if matching that many bytes would be too much work.
func compile(pattern, flags string, bytes int) *pgfunc.Pattern {
	bound(len(pattern), maxPattern)
	if pattern = "(?s)" + pattern; strings.Contains(flags, "i") {
		pattern = "(?i)" + pattern
	}
	return pgfunc.Compile(pattern, bytes)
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
	return compile("^"+b.String()+"$", flags, len(a.Text(0))).MatchString(a.Text(0))
}

var groupReference = regexp.MustCompile(`\\[\d&\\]|\$`)

func regexpReplace(a Args) any {
	text, most := a.Text(0), 1
	pattern := compile(a.Text(1), a.Text(3), len(text))
	if strings.Contains(a.Text(3), "g") { // each match may have to look at all of the text
		most = min(maxWork/(len(text)+1)/(1+pattern.Cost/16), types.MaxElements) + 2
	}
	bound(len(a.Text(2)), maxPattern)
	bound(len(text)*strings.Count(a.Text(2), `\`), maxResult)
	template := groupReference.ReplaceAllStringFunc(a.Text(2), func(s string) string {
		if other, ok := map[string]string{"$": "$$", `\\`: `\`, `\&`: "${0}"}[s]; ok {
			return other
		}
		return "${" + s[1:] + "}"
	})
	matches, out, end := pattern.FindAllStringSubmatchIndex(text, most), []byte(nil), 0
	bound(len(matches), max(most-1, 1))
	for _, match := range matches {
		out, end = pattern.ExpandString(append(out, text[end:match[0]]...), template, text, match),
			match[1]
		bound(len(out), maxResult)
	}
	return string(out) + text[end:]
}
