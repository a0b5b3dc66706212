package richtext

import (
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/microcosm-cc/bluemonday"
	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"

	"trivet/internal/base/lazyregexp"
	"trivet/storage/message"
	"trivet/web/mail/sanitize"
)

// MaxHTML limits the input HTML, including pictures, in bytes.
const MaxHTML = 8 << 20

// MaxMarkup limits the input HTML, excluding pictures, in bytes.
const MaxMarkup = 512 << 10

// writtenPolicy sanitises the output of [Tidy], as a second line of defence.
var writtenPolicy = sync.OnceValue(func() *bluemonday.Policy {
	p := bluemonday.NewPolicy()
	p.AllowElements("b", "i", "u", "s", "sub", "sup", "code", "br", "p", "div", "ul", "ol", "li", "blockquote", "pre", "h1", "h2", "h3", "hr", "table", "tbody", "tr", "td", "th")
	p.AllowAttrs("href").Matching(regexp.MustCompile(`(?i)^(https?|mailto):`)).OnElements("a")
	p.AllowAttrs("dir").Matching(regexp.MustCompile(`^(rtl|ltr|auto)$`)).Globally()
	p.AllowURLSchemes("http", "https", "mailto")
	p.AllowAttrs("color").Matching(regexp.MustCompile(`^#[0-9a-f]{6}$`)).OnElements("font")
	p.AllowAttrs("src", "alt").OnElements("img")
	p.AllowURLSchemeWithCustomPolicy("data", func(u *url.URL) bool {
		_, ok := parsePicture("data:" + u.Opaque)
		return ok
	})
	p.RequireParseableURLs(true)
	return p
})

// formatted matches the elements that plain text cannot express.
var formatted = lazyregexp.New(`<(?:b|i|u|s|sub|sup|code|a|ul|ol|pre|h[1-3]|hr|table|img|font)[ >/]`)

// Formatted reports whether the output of [Tidy] has formatting that plain text would lose.
func Formatted(text string) bool { return formatted.MatchString(text) }

// Fits reports whether text is within the limits, so that [Tidy] does not truncate it.
func Fits(text string) bool {
	markup := len(text)
	for _, rest := range strings.Split(text, `;base64,`)[1:] {
		markup -= max(0, strings.IndexAny(rest, `"<>`))
	}
	return len(text) <= MaxHTML && markup <= MaxMarkup
}

func attribute(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

// colourOf returns an element's text colour. It returns "" for black, white and grey, which would
// vanish on a light or a dark page.
func colourOf(n *html.Node) string {
	text := attribute(n, "color")
	if _, rest, found := strings.Cut(";"+styleOf(n), ";color:"); found {
		text = rest
	}
	for _, form := range []string{"#%2x%2x%2x", "rgb(%d,%d,%d)"} {
		var r, g, b uint8
		if _, err := fmt.Sscanf(text, form, &r, &g, &b); err == nil &&
			max(r, g, b)-min(r, g, b) > 32 {
			return fmt.Sprintf("#%02x%02x%02x", r, g, b)
		}
	}
	return ""
}

func styleOf(n *html.Node) string {
	return strings.ReplaceAll(strings.ToLower(attribute(n, "style")), " ", "")
}

// becomes maps elements to their replacements.
var becomes = map[atom.Atom]string{atom.Strong: "b", atom.Em: "i", atom.Cite: "i", atom.Dfn: "i", atom.Var: "i", atom.Ins: "u", atom.Del: "s", atom.Strike: "s", atom.Samp: "code", atom.Kbd: "code",
	atom.Tt: "code", atom.H4: "h3", atom.H5: "h3", atom.H6: "h3", atom.Article: "div", atom.Section: "div", atom.Header: "div", atom.Footer: "div", atom.Main: "div", atom.Center: "div",
	atom.Address: "div", atom.Figure: "div", atom.Figcaption: "div", atom.Dl: "div", atom.Dt: "div", atom.Dd: "div", atom.Nav: "div", atom.Aside: "div", atom.Form: "div"}

// keeps lists the elements that are kept unchanged.
var keeps = []string{"b", "i", "u", "s", "sub", "sup", "code", "br", "p", "div", "ul", "ol", "li", "blockquote", "pre", "h1", "h2", "h3", "hr", "a"}

// parseWritten parses HTML as a browser does. It returns nil if the nesting is too deep.
func parseWritten(text string) []*html.Node {
	body := &html.Node{Type: html.ElementNode, Data: "body", DataAtom: atom.Body}
	nodes, err := html.ParseFragment(strings.NewReader(text), body)
	if err != nil {
		return nil
	}
	return nodes
}

// Tidy reduces HTML to the elements and attributes that the editor allows. Markup that is too
// costly to parse is reduced to its text.
func Tidy(text string) string {
	if !Fits(text) {
		text = text[:MaxMarkup]
	}
	if !sanitize.Parsable(text) {
		return Editable(message.TextFromHTML(strings.NewReader(text), MaxMarkup))
	}
	var b strings.Builder
	for _, n := range parseWritten(text) {
		tidyNode(&b, n, false, true)
	}
	return strings.TrimSpace(writtenPolicy().Sanitize(b.String()))
}

// tidyNode writes n, which may be within a pre element, and within a table that is only for layout.
func tidyNode(b *strings.Builder, n *html.Node, pre, layout bool) {
	if n.Type == html.TextNode {
		text := n.Data
		if !pre {
			text = collapsed(softened(text))
		}
		b.WriteString(html.EscapeString(text))
		return
	}
	if n.Type != html.ElementNode || sanitize.IsHidden(n.Data) {
		return
	}
	if n.DataAtom == atom.Img {
		if p, ok := parsePicture(attribute(n, "src")); ok {
			b.WriteString(p.HTML(attribute(n, "alt")))
		}
		return
	}
	if n.DataAtom == atom.Table {
		layout = isLayout(n)
	}
	names := elementsFor(n, layout)
	for _, name := range names {
		b.WriteString("<" + name)
		if name == "font" {
			b.WriteString(` color="` + colourOf(n) + `"`)
		}
		for _, a := range n.Attr {
			if a.Key == "dir" || name == "a" && a.Key == "href" {
				b.WriteString(" " + a.Key + `="` + html.EscapeString(strings.TrimSpace(a.Val)) + `"`)
			}
		}
		b.WriteString(">")
	}
	for c := range n.ChildNodes() {
		tidyNode(b, c, pre || n.DataAtom == atom.Pre, layout)
	}
	for _, name := range slices.Backward(names) {
		if name != "br" && name != "hr" {
			b.WriteString("</" + name + ">")
		}
	}
}

// elementsFor returns the elements that replace n: none, one, or several if its style requires
// them.
func elementsFor(n *html.Node, layout bool) []string {
	name, other := n.Data, becomes[n.DataAtom]
	if other != "" {
		name = other
	}
	switch n.DataAtom {
	case atom.Table, atom.Tbody, atom.Tr, atom.Td, atom.Th:
		if !layout {
			return []string{name}
		}
		if name == "td" || name == "th" {
			return []string{"div"}
		}
		return nil
	}
	style := styleOf(n)
	var out []string
	plain := strings.Contains(style, "font-weight:normal") || strings.Contains(style, "font-weight:400") // Google Docs wraps all content in such a <b>
	if slices.Contains(keeps, name) && !(name == "b" && plain) {
		out = append(out, name)
	}
	if n.DataAtom == atom.Span || n.DataAtom == atom.Font {
		if colourOf(n) != "" {
			out = append(out, "font")
		}
		if strings.Contains(style, "font-weight:bold") || strings.Contains(style, "font-weight:600") || strings.Contains(style, "font-weight:700") {
			out = append(out, "b")
		}
		if strings.Contains(style, "font-style:italic") {
			out = append(out, "i")
		}
	}
	return out
}

// isLayout reports whether the table n contains another table, or has no row with two cells.
func isLayout(n *html.Node) bool {
	wide := false
	for c := range n.Descendants() {
		if c.DataAtom == atom.Table {
			return true
		}
		if (c.DataAtom == atom.Td || c.DataAtom == atom.Th) && followsCell(c) {
			wide = true
		}
	}
	return !wide
}

// followsCell reports whether a cell is not the first of its row.
func followsCell(cell *html.Node) bool {
	for n := cell.PrevSibling; n != nil; n = n.PrevSibling {
		if n.Type == html.ElementNode {
			return true
		}
	}
	return false
}

// softened replaces isolated non-breaking spaces, of which editors insert many, by ordinary spaces.
func softened(text string) string {
	out := []rune(text)
	for i, r := range out {
		if r == '\u00a0' && i > 0 && !unicode.IsSpace(out[i-1]) && (i+1 == len(out) || !unicode.IsSpace(out[i+1])) || r == '\u00a0' && i == 0 && len(out) > 1 && !unicode.IsSpace(out[1]) {
			out[i] = ' '
		}
	}
	return string(out)
}

// collapsed replaces each run of white space by one space, as HTML rendering does.
func collapsed(text string) string {
	var b strings.Builder
	space := false
	for _, r := range text {
		if r == ' ' || r == '\n' || r == '\t' || r == '\r' || r == '\f' {
			space = true
			continue
		}
		if space {
			b.WriteByte(' ')
			space = false
		}
		b.WriteRune(r)
	}
	if space {
		b.WriteByte(' ')
	}
	return b.String()
}
