package rules

import (
	"fmt"
	"net/url"
	"path"
	"regexp"
	"strings"

	"golang.org/x/text/unicode/norm"
)

const maxPattern = 1000

// Pattern matches paths: * matches anything and :name one segment. A trailing slash is ignored, and
// /a/* matches /a. The zero value matches every path.
type Pattern struct {
	prefix string // up to the first placeholder
	whole  *regexp.Regexp
}

var placeholder = regexp.MustCompile(`/\*$|\*|/:[A-Za-z]\w*`)

func parsePattern(text string) (Pattern, error) {
	if !strings.HasPrefix(text, "/") || len(text) > maxPattern {
		return Pattern{}, fmt.Errorf("invalid path %.80q; write /page or /folder/*", text)
	}
	text = strings.TrimSuffix(text, "/")
	literals := placeholder.Split(text, -1)
	source := "(?s)^" + regexp.QuoteMeta(literals[0])
	for i, p := range placeholder.FindAllString(text, -1) {
		switch p {
		case "/*":
			source += "(?:/(?P<splat>.*))?"
		case "*":
			source += "(?P<splat>.*)"
		default:
			source += "/(?P<" + p[2:] + ">[^/]+)"
		}
		source += regexp.QuoteMeta(literals[i+1])
	}
	whole, err := regexp.Compile(source + "/?$")
	return Pattern{literals[0], whole}, err
}

// Match reports whether a decoded path matches.
func (p Pattern) Match(path string) bool {
	return p.whole == nil || strings.HasPrefix(path, p.prefix) && p.whole.MatchString(path)
}

// values returns the placeholder values of a matching URL, escaped as they are there.
func (p Pattern) values(u *url.URL) map[string]string {
	escaped := u.EscapedPath()
	position := func(decoded int) (at int) {
		for range decoded {
			if at++; escaped[at-1] == '%' {
				at += 2
			}
		}
		return at
	}
	values, bounds := map[string]string{}, p.whole.FindStringSubmatchIndex(u.Path)
	for i, name := range p.whole.SubexpNames() {
		values[name] = escaped[position(bounds[2*i]):position(bounds[2*i+1])]
	}
	return values
}

// Fold normalises a path as the most lenient program would read it: lower case, backslashes as
// slashes, no empty segments or ;parameters. ok is false if the path has dot segments or a NUL,
// which browsers never send.
func Fold(path string) (folded string, ok bool) {
	var b strings.Builder
	b.Grow(len(path))
	separator := func(r rune) bool { return r == '/' || r == '\\' }
	for segment := range strings.FieldsFuncSeq(lower(path), separator) {
		switch segment, _, _ = strings.Cut(segment, ";"); segment {
		case ".", "..":
			return "", false
		case "":
		default:
			b.WriteByte('/')
			b.WriteString(segment)
		}
	}
	if b.Len() == 0 {
		b.WriteByte('/')
	}
	return b.String(), !strings.Contains(path, "\x00")
}

// Spellings returns the folded path and the shorter paths that lead to the same page or script.
func Spellings(asked string) []string {
	folded, _ := Fold(asked)
	if !strings.ContainsAny(asked, `;\`) {
		return withShorter(folded)
	}
	return append(withShorter(folded), withShorter(lower(path.Clean(asked)))...) // a file's name
}

func lower(s string) string { return norm.NFC.String(strings.ToLower(s)) }

func withShorter(path string) []string {
	all := []string{path}
	for _, suffix := range [...]string{".br", ".gz"} { // compressed copies that builds make
		if plain, found := strings.CutSuffix(path, suffix); found {
			path, all = plain, append(all, plain)
		}
	}
	if script, rest, found := strings.Cut(path, ".php/"); found {
		path = script + ".php"
		all = append(all, path)
		if folder, front := strings.CutSuffix(path, "/index.php"); front {
			all = append(all, folder+"/"+rest)
		}
	}
	for _, suffix := range [...]string{"/index.html", "/index.php", ".html"} {
		if short, found := strings.CutSuffix(path, suffix); found {
			all = append(all, short+"/")
		}
	}
	return all
}
