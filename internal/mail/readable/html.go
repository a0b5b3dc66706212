package readable

import (
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"

	"trivet/internal/base/htmltext"
	"trivet/internal/base/lazyregexp"
	"trivet/storage/message"
)

// maxDepth limits the open elements that are remembered. Deeper ones are like their parent.
const maxDepth = 256

// page converts HTML to text. It builds no tree, whose size a hostile message could multiply.
type page struct {
	*htmltext.Writer
	open          []element
	hiddenClasses map[string]bool
	hidesText     bool

	// Paragraphs break no line at the edges of a cell, because Outlook puts one into each.
	paragraphDue, atCellStart bool
}

// element is an open element.
type element struct {
	name   string
	hidden bool
	suffix string // follows its content

	keepsLines bool
	span       int // in a row: the number of columns of the last cell
	next       int // in a numbered list: the number of the next item
}

func (w *writer) html(in io.Reader) error {
	p := page{Writer: htmltext.NewWriter(w.room()), open: []element{{}}, hiddenClasses: map[string]bool{}}
	z := html.NewTokenizer(in)
	z.SetMaxBuf(message.MaxHTMLToken)
	for !p.Full() && z.Next() != html.ErrorToken {
		switch t := z.Token(); t.Type {
		case html.TextToken:
			p.text(t.Data)
		case html.StartTagToken, html.SelfClosingTagToken:
			p.start(t)
		case html.EndTagToken:
			p.end(t)
		}
	}
	p.closeFrom(1)

	w.add(p.String())
	w.hidden = w.hidden || p.hidesText
	switch err := z.Err(); {
	case p.Full(), errors.Is(err, html.ErrBufferExceeded):
		w.cut = true
	case !errors.Is(err, io.EOF):
		return err
	}
	return nil
}

func (p *page) current() *element { return &p.open[len(p.open)-1] }

func (p *page) write(text string) {
	if strings.TrimSpace(text) != "" {
		if p.paragraphDue && !p.atCellStart {
			p.Newline()
		}
		p.paragraphDue, p.atCellStart = false, false
	}
	p.Text([]byte(text))
}

// tag passes a tag on to record, unless it is that of a paragraph.
func (p *page) tag(a atom.Atom, record func(atom.Atom)) {
	if a == atom.P || a == atom.Div {
		p.paragraphDue = true
		return
	}
	record(a)
}

func (p *page) text(text string) {
	switch e := p.current(); {
	case e.name == "style":
		p.readStyles(text)
	case e.hidden:
		p.hidesText = p.hidesText || strings.TrimSpace(text) != ""
	case e.keepsLines:
		for line := range strings.Lines(text) {
			p.write(line)
			if strings.HasSuffix(line, "\n") {
				p.Newline()
			}
		}
	default:
		p.write(text)
	}

	if e := p.current(); e.suffix == target(text) {
		e.suffix = ""
	}
}

var (
	voidElements   = strings.Fields("area base br col embed hr img input link meta source track wbr")
	struckElements = strings.Fields("s strike del")
	// endedBy lists, for some start tags, the elements that need no end tag before them.
	endedBy = map[string][]string{"p": {"p"}, "div": {"p"}, "li": {"p", "li"}, "a": {"a"},
		"td": {"p", "td", "th"}, "th": {"p", "td", "th"}, "tr": {"p", "td", "th", "tr"}}
)

func (p *page) start(t html.Token) {
	for slices.Contains(endedBy[t.Data], p.current().name) {
		p.closeFrom(len(p.open) - 1)
	}

	e := element{name: t.Data, hidden: p.current().hidden || slices.ContainsFunc(t.Attr, p.hides)}
	if !e.hidden {
		p.tag(t.DataAtom, p.Start)
		e.suffix = p.mark(t)
	}
	if slices.Contains(voidElements, t.Data) || len(p.open) >= maxDepth {
		return
	}

	style := compact(attribute(t, "style"))
	if !e.hidden && (slices.Contains(struckElements, t.Data) || strings.Contains(style, "line-through")) {
		p.write("[Struck out: ")
		e.suffix = "]" + e.suffix
	}
	e.keepsLines = p.current().keepsLines || t.DataAtom == atom.Pre || strings.Contains(style, "white-space:pre")
	if t.DataAtom == atom.Ol {
		e.next = number(t, "start", 1)
	}
	p.open = append(p.open, e)
}

// mark writes what an element means besides its content, and returns the text that must follow that.
func (p *page) mark(t html.Token) (suffix string) {
	switch t.DataAtom {
	case atom.A:
		if href := attribute(t, "href"); strings.Contains(href, ":") {
			return target(href)
		}
	case atom.Img:
		if alt := attribute(t, "alt"); alt != "" {
			p.write(" [Picture: " + alt + "] ")
		}
	case atom.Li:
		p.startItem(t)
	case atom.Td, atom.Th:
		p.startCell(t)
	case atom.Sup:
		p.write("^")
	case atom.Blockquote:
		p.write("[Quote] ")
		return " [End of quote]"
	}
	return ""
}

func (p *page) startItem(t html.Token) {
	list := p.current()
	if list.name != "ol" {
		p.write("- ")
		return
	}

	n := number(t, "value", list.next)
	p.write(strconv.Itoa(n) + ". ")
	list.next = n + 1
}

// maxSpan limits the columns of one cell.
const maxSpan = 50

func (p *page) startCell(t html.Token) {
	row := p.current()
	p.Text([]byte(strings.Repeat("| ", row.span)))
	row.span = min(max(number(t, "colspan", 1), 1), maxSpan)
	p.atCellStart = true
}

// number returns an attribute that is an integer, or else the fallback.
func number(t html.Token, name string, fallback int) int {
	if n, err := strconv.Atoi(attribute(t, name)); err == nil {
		return n
	}
	return fallback
}

func target(url string) string { return " <" + strings.TrimSpace(url) + ">" }

func attribute(t html.Token, name string) string {
	if i := slices.IndexFunc(t.Attr, func(a html.Attribute) bool { return a.Key == name }); i >= 0 {
		return strings.TrimSpace(t.Attr[i].Val)
	}
	return ""
}

func (p *page) end(t html.Token) {
	for i := len(p.open) - 1; i > 0; i-- {
		if p.open[i].name == t.Data {
			p.closeFrom(i)
			break
		}
	}
	p.tag(t.DataAtom, p.End)
}

// closeFrom closes an open element, and those within it.
func (p *page) closeFrom(i int) {
	for _, e := range slices.Backward(p.open[i:]) {
		p.write(e.suffix)
	}
	p.open = p.open[:i]
}

// hides reports whether an attribute hides its element.
func (p *page) hides(a html.Attribute) bool {
	switch a.Key {
	case "style":
		return styleHides(a.Val)
	case "class":
		return slices.ContainsFunc(strings.Fields(a.Val), func(name string) bool { return p.hiddenClasses[name] })
	}
	return a.Key == "hidden"
}

// compact returns CSS in lower case and without white space.
func compact(style string) string { return strings.ToLower(strings.Join(strings.Fields(style), "")) }

// styleHides reports whether CSS declarations hide an element in one of the usual ways.
func styleHides(style string) bool {
	style = ";" + strings.ReplaceAll(compact(style), "!important", "") + ";"
	has := func(declaration string) bool { return strings.Contains(style, ";"+declaration+";") }

	return has("display:none") || has("visibility:hidden") || has("opacity:0") ||
		has("overflow:hidden") && (has("max-height:0") || has("max-height:0px"))
}

// maxHiddenClasses limits the classes that are remembered.
const maxHiddenClasses = 1000

var styleComment = lazyregexp.New(`(?s)/\*.*?(\*/|$)|<!--`)

// readStyles notes the classes that a style sheet hides on every screen, which is before its first @media.
func (p *page) readStyles(sheet string) {
	sheet, _, _ = strings.Cut(styleComment.ReplaceAllString(sheet, ""), "@media")
	for rule := range strings.SplitSeq(sheet, "}") {
		selectors, style, _ := strings.Cut(rule, "{")
		if !styleHides(style) {
			continue
		}

		for selector := range strings.SplitSeq(selectors, ",") {
			name, isClass := strings.CutPrefix(strings.TrimSpace(selector), ".")
			if isClass && len(p.hiddenClasses) < maxHiddenClasses {
				p.hiddenClasses[name] = true
			}
		}
	}
}
