package sanitize

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"trivet/storage/message"
)

func pageOf(t *testing.T, c *Cleaner, body string) *Page {
	raw := strings.NewReader("Content-Type: text/html; charset=utf-8\n\n" + body)
	m, err := message.Scan(raw)
	if err != nil {
		t.Fatal(err)
	}
	page, err := c.Clean(1, m.Root, m.Root, raw, true)
	if err != nil {
		t.Fatal(err)
	}
	return page
}

// visibleWords returns the text that a browser shows below n.
func visibleWords(n *html.Node) (words []string) {
	switch {
	case n.Type == html.TextNode:
		return strings.Fields(n.Data)
	case n.Data == "details":
		return []string{"…"}
	}
	for child := range n.ChildNodes() {
		words = append(words, visibleWords(child)...)
	}
	return words
}

const longQuote = "<div>old</div><p>old<p>old<br>old<br>old<br>old"

var replies = []struct{ name, html, want string }{
	{"Gmail", `<div>Yes</div><br><div class="gmail_quote"><div class="gmail_attr">Ann <a>a@b</a> wrote:<br></div>` +
		`<blockquote class="gmail_quote">old<blockquote class="gmail_quote">older</blockquote></blockquote></div>`, "Yes …"},
	{"Gmail, between quotations", `<div class="gmail_quote"><blockquote class="gmail_quote">When?</blockquote>Now` +
		`<blockquote class="gmail_quote">` + longQuote + `</blockquote>Bye</div>`, "When? Now … Bye"},
	{"Gmail, indented", `Steps:<blockquote style="margin:0 0 0 40px;border: none">one</blockquote>`, "Steps: one"},
	{"Thunderbird", `<div class="moz-cite-prefix">Ann wrote:<br></div> <blockquote type="cite">` + longQuote +
		`</blockquote><p>Yes`, "… Yes"},
	{"Thunderbird, typed into the attribution", `<div class="moz-cite-prefix">Yes<br>Ann wrote:</div>` +
		`<blockquote type="cite">old</blockquote>`, "Yes Ann wrote: …"},
	{"Apple Mail", `<body>Yes<div><br><blockquote type="cite"><div>Ann wrote:</div>old</blockquote></div><br></body>`, "Yes …"},
	{"Outlook on the web", `<body><div>Yes</div><div id="appendonsend"></div><hr><div id="divRplyFwdMsg">From: Ann</div>` +
		`<div>old</div></body>`, "Yes …"},
	{"Outlook for Windows", `<div class=WordSection1><p>Yes</p><p>&nbsp;</p><div><div style='border:none;` +
		`border-top:solid #E1E1E1 1.0pt;padding:3.0pt 0cm 0cm 0cm'><p>Von: Ann</p></div></div>` + longQuote +
		`</div>Disclaimer`, "Yes … Disclaimer"},
	{"Outlook, only a header", `<p>Yes</p><p><b><span>From:</span></b> Ann<br><b>Sent:</b> Monday</p><p>old</p>`, "Yes …"},
	{"not a header", `<p>My train</p><p>From: Bern<br>To: Rome</p><p>From: Ann</p>`, "My train From: Bern To: Rome From: Ann"},
	{"Yahoo", `<div>Yes</div><div id="yahoo_quoted_12" class="yahoo_quoted">Ann wrote: old</div>`, "Yes …"},
	{"a separator in the text", `<div>Yes</div><div><span>-----Original Message-----</span></div><div>old</div>`, "Yes …"},
	{"an unmarked quotation", `Yes<br>Ann wrote:<blockquote>old</blockquote>`, "Yes Ann wrote: …"},
	{"only a quotation", `<br><blockquote type="cite">old</blockquote>`, "old"},
	{"the sender's own details", `Yes<details><summary>x</summary> y</details>`, "Yesx y"},
}

func TestQuotationsFold(t *testing.T) {
	for _, c := range replies {
		folded := pageOf(t, NewCleaner(), c.html).Folded("").html
		tree, err := html.Parse(bytes.NewReader(folded))
		if got := strings.Join(visibleWords(tree), " "); err != nil || got != c.want {
			t.Errorf("%s: shows %q, want %q\n%s", c.name, got, c.want, folded)
		}
	}
}

// Folding adds its own tags, and changes nothing else.
func FuzzFold(f *testing.F) {
	for _, c := range replies {
		f.Add(c.html)
	}
	added := regexp.MustCompile(`<details><summary aria-label="">…</summary>|</details>`)
	f.Fuzz(func(t *testing.T, in string) {
		page := pageOf(t, NewCleaner(), in)
		if got := added.ReplaceAll(page.Folded("").html, nil); !bytes.Equal(got, page.html) {
			t.Errorf("%s\nbecomes %s", page.html, got)
		}
	})
}
