package richtext

import (
	"strconv"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

// Editable converts plain text to HTML for the editor. Each line becomes a div, and quoted text a
// blockquote.
func Editable(text string) string {
	var b strings.Builder
	depth := 0
	for line := range strings.SplitSeq(strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "\r\n", "\n"), "\n") {
		now := 0
		for now < maxQuoted && strings.HasPrefix(line, ">") {
			line, now = strings.TrimPrefix(line[1:], " "), now+1
		}
		for ; depth < now; depth++ {
			b.WriteString("<blockquote>")
		}
		for ; depth > now; depth-- {
			b.WriteString("</blockquote>")
		}
		if strings.TrimSpace(line) == "" {
			b.WriteString("<div><br></div>")
			continue
		}
		b.WriteString("<div>" + html.EscapeString(hardened(line, 0)) + "</div>")
	}
	b.WriteString(strings.Repeat("</blockquote>", depth))
	return b.String()
}

// maxQuoted is the maximum nesting depth of quotations.
const maxQuoted = 10

// Plain converts the output of [Tidy] to plain text, with quote marks, list bullets and the URLs of
// links.
func Plain(text string) string {
	w := plainWriter{}
	for _, n := range parseWritten(text) {
		w.node(n)
	}
	w.end()
	return strings.Trim(w.out.String(), "\n") + "\n"
}

// maxSpanned is the number of columns in which cells that span others keep the rest aligned.
const maxSpanned = 32

type plainWriter struct {
	out    strings.Builder
	line   strings.Builder
	quotes int
	indent string // indentation of the enclosing lists
	mark   string // list marker that replaces the next line's indent
	gap    bool   // an empty line is due before the next one
	pre    bool

	covered [maxSpanned]int // by column, for how many rows a cell still covers it
}

// end finishes the current line, unless it is blank.
func (w *plainWriter) end() {
	if strings.TrimSpace(w.line.String()) != "" {
		w.flush()
	}
	w.line.Reset()
}

// flush writes the line, even an empty one.
func (w *plainWriter) flush() {
	quote := strings.Repeat(">", w.quotes)
	if w.gap && w.out.Len() > 0 {
		w.out.WriteString(quote + "\n")
	}
	w.gap = false
	text := w.line.String()
	if !w.pre {
		text = strings.TrimLeft(text, " ")
	}
	text = strings.TrimRight(strings.ReplaceAll(text, "\u00a0", " "), " ")
	if text == "--" { // signature separator (RFC 3676 section 4.3)
		text = "-- "
	}
	indent := w.indent
	if w.mark != "" {
		indent, w.mark = w.mark, ""
	}
	if text != "" {
		text = indent + text
	}
	if quote != "" && text != "" {
		quote += " "
	}
	w.out.WriteString(quote + text + "\n")
	w.line.Reset()
}

func (w *plainWriter) node(n *html.Node) {
	if n.Type == html.TextNode {
		w.text(n.Data)
		return
	}
	children := func() {
		for c := range n.ChildNodes() {
			w.node(c)
		}
	}
	switch n.DataAtom {
	case atom.Br:
		w.flush()
	case atom.Hr:
		w.end()
		w.line.WriteString("----")
		w.end()
	case atom.P, atom.H1, atom.H2, atom.H3, atom.Pre, atom.Table:
		w.end()
		w.gap = w.out.Len() > 0
		w.pre = n.DataAtom == atom.Pre
		if n.DataAtom == atom.Table {
			clear(w.covered[:])
		}
		children()
		w.end()
		w.pre, w.gap = false, true
	case atom.Div, atom.Caption:
		w.end()
		children()
		w.end()
	case atom.Tr:
		w.row(n)
	case atom.S:
		w.line.WriteString("~~")
		children()
		w.line.WriteString("~~")
	case atom.Sup:
		w.line.WriteString("^")
		children()
	case atom.Blockquote:
		w.end()
		w.quotes++
		children()
		w.end()
		w.quotes--
		w.gap = false
	case atom.Ul, atom.Ol:
		w.list(n)
	case atom.A:
		w.link(n, children)
	default:
		children()
	}
}

func (w *plainWriter) text(text string) {
	if !w.pre {
		w.line.WriteString(collapsed(text))
		return
	}
	for i, line := range strings.Split(text, "\n") {
		if i > 0 {
			w.flush()
		}
		w.line.WriteString(line)
	}
}

// row writes the cells of a row, with an empty one for each place that another cell spans.
func (w *plainWriter) row(n *html.Node) {
	w.end()
	column := 0
	for cell := range n.ChildNodes() {
		if cell.Type != html.ElementNode {
			continue
		}
		if column > 0 {
			w.line.WriteString(" | ")
		}
		for ; column < maxSpanned && w.covered[column] > 0; column++ {
			w.line.WriteString("| ")
		}

		w.node(cell)
		for i := column; i < min(column+numberIn(cell, "colspan", 1), maxSpanned); i++ {
			w.covered[i] = numberIn(cell, "rowspan", 1)
		}
		column++
	}

	for i := range w.covered {
		w.covered[i]--
	}
	w.end()
}

// numberIn returns the number in an attribute, or else usual.
func numberIn(n *html.Node, name string, usual int) int {
	if number, err := strconv.Atoi(attribute(n, name)); err == nil {
		return number
	}
	return usual
}

// countOf returns the number of a list's first item, and the step to the next.
func countOf(list *html.Node) (first, step int) {
	if !hasAttribute(list, "reversed") {
		return numberIn(list, "start", 1), 1
	}

	for c := range list.ChildNodes() {
		if c.DataAtom == atom.Li {
			first++
		}
	}
	return numberIn(list, "start", first), -1
}

// numeral writes the number of an item in the type of its list.
func numeral(number int, kind string) (text string) {
	switch {
	case number < 1, number > 3999, kind == "":
		return strconv.Itoa(number)
	case kind == "A", kind == "I":
		return strings.ToUpper(numeral(number, strings.ToLower(kind)))
	case kind == "a":
		for ; number > 0; number = (number - 1) / 26 {
			text = string(rune('a'+(number-1)%26)) + text
		}
		return text
	}

	letters := strings.Fields("m cm d cd c xc l xl x ix v iv i")
	for i, worth := range []int{1000, 900, 500, 400, 100, 90, 50, 40, 10, 9, 5, 4, 1} {
		text += strings.Repeat(letters[i], number/worth)
		number %= worth
	}
	return text
}

func (w *plainWriter) list(n *html.Node) {
	w.end()
	outer := w.indent
	number, step := countOf(n)
	for c := range n.ChildNodes() {
		if c.DataAtom != atom.Li {
			w.node(c)
			continue
		}
		number = numberIn(c, "value", number)
		mark := "- "
		if n.DataAtom == atom.Ol {
			mark = numeral(number, attribute(n, "type")) + ". "
		}
		number += step
		w.end()
		w.mark, w.indent = outer+mark, outer+strings.Repeat(" ", len(mark))
		for item := range c.ChildNodes() {
			w.node(item)
		}
		w.end()
		w.indent, w.mark = outer, ""
	}
}

// link writes a link's text, followed by its URL if that differs.
func (w *plainWriter) link(n *html.Node, children func()) {
	before := w.line.Len()
	children()
	target := attribute(n, "href")
	name := ""
	if w.line.Len() >= before {
		name = strings.TrimSpace(w.line.String()[before:])
	}
	bare := func(s string) string {
		return strings.TrimSuffix(strings.TrimPrefix(strings.TrimPrefix(strings.TrimPrefix(s, "mailto:"), "https://"), "http://"), "/")
	}
	if target != "" && bare(target) != bare(name) {
		w.line.WriteString(" <" + target + ">")
	}
}
