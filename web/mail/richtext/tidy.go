package richtext

import (
	"cmp"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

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
	p.AllowElements("b", "i", "u", "s", "sub", "sup", "code", "br", "p", "div", "ul", "ol", "li", "blockquote", "pre", "h1", "h2", "h3", "hr", "table", "tbody", "tr", "td", "th", "caption", "mark")
	p.AllowAttrs("rowspan", "colspan").Matching(regexp.MustCompile(`^\d{1,3}$`)).OnElements("td", "th")
	p.AllowAttrs("start", "value").Matching(regexp.MustCompile(`^-?\d{1,5}$`)).OnElements("ol", "li")
	p.AllowAttrs("type").Matching(regexp.MustCompile(`^[aAiI]$`)).OnElements("ol")
	p.AllowAttrs("reversed").Matching(regexp.MustCompile(`^(reversed)?$`)).OnElements("ol")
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
var formatted = lazyregexp.New(`<(?:b|i|u|s|sub|sup|code|a|ul|ol|pre|h[1-3]|hr|table|img|font|mark)[ >/]`)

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

// becomes maps elements to their replacements.
var becomes = map[atom.Atom]string{atom.Strong: "b", atom.Em: "i", atom.Cite: "i", atom.Dfn: "i", atom.Var: "i", atom.Ins: "u", atom.Del: "s", atom.Strike: "s", atom.Samp: "code", atom.Kbd: "code",
	atom.Tt: "code", atom.H4: "h3", atom.H5: "h3", atom.H6: "h3", atom.Article: "div", atom.Section: "div", atom.Header: "div", atom.Footer: "div", atom.Main: "div", atom.Center: "div",
	atom.Address: "div", atom.Figure: "div", atom.Figcaption: "div", atom.Dl: "div", atom.Dt: "div", atom.Dd: "div", atom.Nav: "div", atom.Aside: "div", atom.Form: "div"}

// keeps lists the elements that are kept unchanged.
var keeps = []string{"b", "i", "u", "s", "sub", "sup", "code", "br", "p", "div", "ul", "ol", "li", "blockquote", "pre", "h1", "h2", "h3", "hr", "a", "mark"}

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
	tidy, _ := Paste(text)
	return tidy
}

// Paste is like [Tidy], and also reports whether it has kept everything that may carry meaning.
func Paste(text string) (tidy string, whole bool) {
	t := tidier{lost: !Fits(text)}
	if t.lost {
		text = text[:MaxMarkup]
	}
	if !sanitize.Parsable(text) {
		return Editable(message.TextFromHTML(strings.NewReader(text), MaxMarkup)), false
	}

	nodes := parseWritten(text)
	t.classes = classesOf(nodes)
	for _, n := range nodes {
		t.node(n, surroundings{layout: true})
	}
	return strings.Trim(writtenPolicy().Sanitize(t.String()), " "), !t.lost
}

// tidier writes the tidy form of nodes.
type tidier struct {
	strings.Builder
	classes map[string]style
	lost    bool
	column  int  // the characters in the current line
	ownLine bool // the line began in this HTML, which may be pasted after other text
}

// surroundings describes the ancestors of a node.
type surroundings struct {
	pre     bool
	lines   bool     // a style makes line ends count
	spaces  bool     // and tabs and runs of spaces too
	layout  bool     // the nearest table is only for layout
	pending []string // formatting of a table, row or list, which can only be written within its cells or items
}

// unwritable lists the elements that show something for which a message has no form.
var unwritable = strings.Fields("img svg math video audio canvas iframe object embed select textarea meter progress")

func (t *tidier) node(n *html.Node, in surroundings) {
	if n.Type == html.TextNode {
		t.text(n.Data, in)
		return
	}

	s := styleOf(n, t.classes)
	picture, isPicture := parsePicture(attribute(n, "src"))
	switch {
	case n.Type != html.ElementNode, s["display"] == "none", hasAttribute(n, "hidden"):
	case n.DataAtom == atom.Img && isPicture:
		t.WriteString(picture.HTML(attribute(n, "alt")))
		t.column++
	case n.DataAtom == atom.Input:
		t.text(shownInput(n), in)
	case slices.Contains(unwritable, n.Data):
		t.lost = true
	case !sanitize.IsHidden(n.Data):
		t.element(n, s, in)
	}
}

func (t *tidier) text(text string, in surroundings) {
	if in.pre {
		t.WriteString(html.EscapeString(text))
		return
	}
	if !in.lines {
		text = collapsed(text)
	}

	for i, line := range strings.Split(text, "\n") {
		if i > 0 {
			t.WriteString("<br>")
			t.beginLine()
		}
		if in.spaces {
			line = hardened(line, t.column)
		} else {
			line = collapsed(softened(line, t.column))
		}
		if t.column == 0 && (t.ownLine || t.Len() == 0) { // a browser would paste this space as indentation
			line = strings.TrimPrefix(line, " ")
		}

		t.column += utf8.RuneCountInString(line)
		t.WriteString(html.EscapeString(line))
	}
}

func (t *tidier) beginLine() { t.column, t.ownLine = 0, true }

// breaksLine lists the elements whose start and end begin a line.
var breaksLine = strings.Fields("br p div li blockquote pre h1 h2 h3 hr td th caption")

// shownInput returns the text for a field of a form.
func shownInput(n *html.Node) string {
	switch strings.ToLower(attribute(n, "type")) {
	case "checkbox", "radio":
		if hasAttribute(n, "checked") {
			return "☑"
		}
		return "☐"
	case "hidden", "password":
		return ""
	}
	return attribute(n, "value")
}

func (t *tidier) element(n *html.Node, s style, in surroundings) {
	if n.DataAtom == atom.Table {
		in.layout = isLayout(n)
	}
	in.pre = in.pre || n.DataAtom == atom.Pre
	if space := s["white-space"]; space != "" {
		in.lines = strings.HasPrefix(space, "pre") || space == "break-spaces"
		in.spaces = in.lines && space != "pre-line"
	}

	name := nameFor(n, s, in.layout)
	t.lost = t.lost || (name == "td" || name == "tr") && s.shaded()
	if slices.Contains(breaksLine, name) {
		t.beginLine()
		defer t.beginLine()
	}

	tags := slices.Concat(in.pending, s.formatting(n, name))
	in.pending = nil
	switch n.DataAtom {
	case atom.Table, atom.Thead, atom.Tbody, atom.Tfoot, atom.Tr, atom.Ul, atom.Ol, atom.Br, atom.Hr, atom.Colgroup:
		in.pending, tags = tags[max(len(tags)-maxPending, 0):], nil
	}
	if name != "" {
		tags = slices.Insert(tags, 0, name+attributesFor(n, s))
	}

	for _, tag := range tags {
		t.WriteString("<" + tag + ">")
	}
	t.children(n, in)
	for _, tag := range slices.Backward(tags) {
		if name, _, _ := strings.Cut(tag, " "); name != "br" && name != "hr" {
			t.WriteString("</" + name + ">")
		}
	}
}

// maxPending bounds the formatting that each item of nested lists repeats.
const maxPending = 4

func (t *tidier) children(n *html.Node, in surroundings) {
	if n.DataAtom == atom.Q {
		t.WriteString("“")
		defer t.WriteString("”")
	}
	for c := range n.ChildNodes() {
		t.node(c, in)
	}
}

// nameFor returns the element that replaces n, or "".
func nameFor(n *html.Node, s style, layout bool) string {
	name := cmp.Or(becomes[n.DataAtom], n.Data)

	switch name {
	case "table", "tbody", "tr":
		if layout {
			return ""
		}
		return name
	case "td", "th", "caption":
		if layout {
			return "div"
		}
		return name
	}

	// Google Docs wraps all content in a <b> that is not bold.
	if !slices.Contains(keeps, name) || name == "b" && s["font-weight"] != "" && !s.bold() {
		return ""
	}
	return name
}

// keptAttributes lists the attributes that carry meaning. [writtenPolicy] checks their places and values.
var keptAttributes = strings.Fields("dir href rowspan colspan start value reversed")

func attributesFor(n *html.Node, s style) string {
	var b strings.Builder
	for _, a := range n.Attr {
		if slices.Contains(keptAttributes, a.Key) {
			b.WriteString(" " + a.Key + `="` + html.EscapeString(strings.TrimSpace(a.Val)) + `"`)
		}
	}
	if n.DataAtom == atom.Ol {
		b.WriteString(` type="` + html.EscapeString(numberingOf(n, s)) + `"`)
	}
	return b.String()
}

func hasAttribute(n *html.Node, name string) bool {
	return slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == name })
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
