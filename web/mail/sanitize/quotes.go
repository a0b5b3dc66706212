package sanitize

import (
	"bytes"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"trivet/internal/base/lazyregexp"
)

// How mail programs mark quotations. The first three match an element's class and id.
var (
	// quoteNames mark an element that contains the quotation.
	quoteNames = lazyregexp.New(`\b(yahoo_quoted|iosymail|tutanota_quote|OLK_SRC_BODY_SECTION)\b`)
	// attributionNames mark the line "On Monday, Ann wrote:".
	attributionNames = lazyregexp.New(`\b(gmail_attr|moz-cite-prefix)\b`)
	// Outlook and Zimbra do not enclose the quotation. It follows a separator.
	separatorNames = lazyregexp.New(
		`\b(appendonsend|divRplyFwdMsg|stopSpelling|mail-editor-reference-message-container|zwchr)\b`)
	separatorStyle = lazyregexp.New(`border-top:[^;]*solid.*padding:3(\.0)?pt 0`)
	separatorText  = lazyregexp.New(`(?i)^-{3,} ?(original message|ursprüngliche nachricht|` +
		`original-?nachricht|message d.origine|mensaje original|messaggio originale) ?-{3,}`)
	// Without a separator, the quotation starts with two lines of the original's header.
	firstField  = lazyregexp.New(`^(From|Von|De|Da|Van|Fra|Från|Od|От|من|发件人|差出人)\pZ*[:：]`)
	secondField = lazyregexp.New(`^(Sent|Date|Gesendet|Datum|Envoyé|Enviado( el)?|Fecha|Inviato|` +
		`Verzonden|Sendt|Skickat|Wysłano|Отправлено|تاريخ الإرسال|发送时间|送信日時)\pZ*[:：]`)
)

// containers are the elements whose nesting is followed, and lineBreaks those that end a line too.
var (
	containers = []string{"div", "blockquote", "td", "span", "p", "b", "strong", "font"}
	lineBreaks = []string{"div", "blockquote", "p", "br", "hr", "li", "tr", "pre", "h1", "h2", "h3"}
)

// lineLength is the assumed length of a wrapped line, in bytes.
const lineLength = 100

// position is a place in HTML, with the amount of visible content before it.
type position struct{ offset, texts, lines int }

type extent struct{ start, end position }

type container struct {
	name        string
	start       position
	attribution bool
	quote       *position // the start of a quotation that ends with this element
	encloses    bool      // the quotation includes the element's tags
}

// quoteFinder finds the outermost quotations in one pass. It builds no tree, because the HTML
// parser's repairs of hostile markup take quadratic time and space.
type quoteFinder struct {
	at          position
	open        []*container
	depth       map[string]int // open containers by name
	inQuote     bool
	tentative   *container // ends a quotation that the next line has to confirm
	inLine      bool       // the current line has content
	introduced  bool       // the last text ends with a colon
	attribution extent     // the last one
	found       []extent
}

// findQuotes returns the quotations in sanitised HTML in order, and the position of its end.
func findQuotes(source []byte) ([]extent, position) {
	f := quoteFinder{open: []*container{{}}, depth: map[string]int{}}
	for z := html.NewTokenizer(bytes.NewReader(source)); z.Next() != html.ErrorToken; {
		size := len(z.Raw())
		switch t := z.Token(); t.Type {
		case html.TextToken:
			f.text(strings.TrimSpace(strings.Trim(t.Data, "\ufeff")))
		case html.EndTagToken:
			f.endTag(t.Data, size)
		default:
			f.startTag(&t)
		}
		f.at.offset += size
	}
	for len(f.open) > 0 {
		f.close(0)
	}
	return f.found, f.at
}

func (f *quoteFinder) text(text string) {
	if text == "" {
		return
	}
	if !f.inLine {
		f.startLine(text)
	}
	f.at.texts++
	f.at.lines += len(text) / lineLength
	f.inLine, f.introduced = true, strings.HasSuffix(text, ":") || strings.HasSuffix(text, "：")
}

func (f *quoteFinder) startLine(text string) {
	if f.tentative != nil && !secondField.MatchString(text) {
		f.tentative.quote, f.inQuote = nil, false
	}
	f.tentative = nil
	switch {
	case f.inQuote:
	case separatorText.MatchString(text):
		f.quoteRest()
	case firstField.MatchString(text):
		f.tentative = f.quoteRest()
	}
	f.at.lines++
}

func (f *quoteFinder) startTag(t *html.Token) {
	if f.open[len(f.open)-1].name == "p" && t.Data != "br" && slices.Contains(lineBreaks, t.Data) {
		f.close(0) // a paragraph's end tag is optional
	}
	f.inLine = f.inLine && !slices.Contains(lineBreaks, t.Data)
	if t.Data == "img" {
		f.text(t.Data)
	}
	names := attribute(t, "class") + " " + attribute(t, "id")
	if !f.inQuote &&
		(separatorNames.MatchString(names) || separatorStyle.MatchString(attribute(t, "style"))) {
		f.quoteRest()
	}
	if !slices.Contains(containers, t.Data) {
		return
	}
	c := &container{name: t.Data, start: f.at,
		attribution: !f.inQuote && attributionNames.MatchString(names)}
	if !f.inQuote && f.isQuote(t, names) {
		start := f.at
		if a := f.attribution; a.end.texts == f.at.texts && a.end.lines-a.start.lines == 1 {
			start = a.start
		}
		c.quote, c.encloses, f.inQuote = &start, true, true
	}
	f.open, f.attribution = append(f.open, c), extent{}
	f.depth[t.Data]++
}

// isQuote reports whether an element holds a quotation. Editors also indent with blockquote, and
// then remove its border.
func (f *quoteFinder) isQuote(t *html.Token, names string) bool {
	return quoteNames.MatchString(names) || t.Data == "blockquote" &&
		(attribute(t, "type") != "" || strings.Contains(names, "_quote") ||
			f.introduced && !strings.Contains(attribute(t, "style"), "border:none"))
}

// quoteRest starts a quotation that lasts to the end of the innermost element with earlier text,
// and returns that element.
func (f *quoteFinder) quoteRest() *container {
	start, i := f.at, len(f.open)-1
	for ; i > 0 && f.open[i].start.texts == f.at.texts && f.open[i].name != "td"; i-- {
		start = f.open[i].start
	}
	f.open[i].quote, f.inQuote = &start, true
	return f.open[i]
}

func (f *quoteFinder) endTag(name string, size int) {
	f.inLine = f.inLine && !slices.Contains(lineBreaks, name)
	if f.depth[name] == 0 {
		return
	}
	for f.open[len(f.open)-1].name != name {
		f.close(0)
	}
	f.close(size)
}

// close ends the innermost container at an end tag of the given size.
func (f *quoteFinder) close(size int) {
	c, end := f.open[len(f.open)-1], f.at
	f.open, f.attribution = f.open[:len(f.open)-1], extent{}
	f.depth[c.name]--
	if c.encloses {
		end.offset += size
	}
	switch {
	case c == f.tentative:
		f.tentative, f.inQuote = nil, false
	case c.quote != nil:
		f.inQuote = false
		overlaps := len(f.found) > 0 && f.found[len(f.found)-1].end.offset > c.quote.offset
		if end.texts > c.quote.texts && !overlaps {
			f.found = append(f.found, extent{*c.quote, end})
		}
	case c.attribution && f.introduced:
		f.attribution = extent{c.start, end}
	}
}
