package message

import (
	"io"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"

	"trivet/internal/base/htmltext"
)

// TextFromHTML returns the readable text of HTML given as UTF-8: white space is collapsed, block elements and line
// breaks start a new line, and what is not shown (scripts, styles, the title, comments) is left out. It reads no more
// than it needs for limit bytes of text, and stops at a tag or text run larger than MaxHTMLToken.
func TextFromHTML(r io.Reader, limit int) string {
	z := html.NewTokenizer(r)
	z.SetMaxBuf(MaxHTMLToken)
	w := htmltext.NewWriter(limit)
	for !w.Full() {
		switch z.Next() {
		case html.ErrorToken:
			return w.String()
		case html.TextToken:
			w.Text(z.Text())
		case html.StartTagToken, html.SelfClosingTagToken:
			name, _ := z.TagName()
			w.Start(atom.Lookup(name))
		case html.EndTagToken:
			name, _ := z.TagName()
			w.End(atom.Lookup(name))
		}
	}
	return w.String()
}
