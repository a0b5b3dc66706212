package sanitize

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/microcosm-cc/bluemonday"
	"github.com/tdewolff/parse/v2/css"
	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"

	"trivet/internal/base/lazyregexp"
)

// excerptPolicy extends the display's allowlist by what has a meaning only in mail programs. Styles
// and backgrounds have been rewritten before it is applied.
var excerptPolicy = sync.OnceValue(func() *bluemonday.Policy {
	p := newPolicy()
	p.AllowURLSchemes("cid", "mailto", "tel")
	p.AllowAttrs("style", "background", "nowrap").Globally()
	p.AllowAttrs("type", "role", "hspace", "vspace", "bgcolor").Matching(simpleWords.Compiled()).Globally()
	return p
})

var errUnparsable = errors.New("too many elements are not closed")

// Excerpt sanitises an HTML document for inclusion in an outgoing message. It returns one element,
// and a style sheet that applies only within it, so that the document cannot hide or cover the text
// around it. Links and images keep their URLs: the result is not safe to display without [Cleaner].
// It fails if the document is not [Parsable], is nested too deeply or has too large style sheets.
func Excerpt(document string) (element, sheet string, _ error) {
	if !Parsable(document) {
		return "", "", errUnparsable
	}
	root, err := html.Parse(strings.NewReader(document))
	if err != nil {
		return "", "", err
	}
	e := excerpt{scope: fmt.Sprintf("m%.6x", sha256.Sum256([]byte(document)))}
	e.clean(root)
	if e.css > maxCSS {
		return "", "", errors.New("the style sheets are too large")
	}
	var b strings.Builder
	if err := html.Render(&b, root); err != nil {
		return "", "", err
	}
	element, err = e.enclose(excerptPolicy().Sanitize(b.String()))
	return element, e.sheets.String(), err
}

// excerpt holds the state of [Excerpt].
type excerpt struct {
	scope  string // the class of the enclosing element
	dir    string // the document's writing direction
	css    int    // bytes of style sheets read
	sheets strings.Builder
}

// clean removes the hidden elements below n, collects the style sheets, and rewrites attributes.
func (e *excerpt) clean(n *html.Node) {
	for _, child := range slices.Collect(n.ChildNodes()) {
		if child.Type != html.ElementNode {
			continue
		}
		t := &html.Token{Attr: child.Attr}
		switch {
		case child.Data == "style" && child.FirstChild != nil:
			e.addSheet(child.FirstChild.Data, attribute(t, "media"))
		case child.Data == "html":
			e.dir = attribute(t, "dir")
		case child.Data == "body":
			child.Data, child.Attr = "div", e.bodyAttributes(t)
		}
		if IsHidden(child.Data) && child.Data != "head" {
			n.RemoveChild(child)
			continue
		}
		child.Attr = excerptAttributes(child.Attr)
		e.clean(child)
	}
}

// bodyAttributes returns the attributes for the div that takes the place of a body element.
func (e *excerpt) bodyAttributes(body *html.Token) []html.Attribute {
	style := fmt.Sprintf("background-color:%s;color:%s;background-image:url(%s);%s",
		attribute(body, "bgcolor"), attribute(body, "text"),
		excerptAddress(attribute(body, "background")), attribute(body, "style"))
	return []html.Attribute{
		{Key: "class", Val: strings.TrimSpace(e.scope + "-body " + attribute(body, "class"))},
		{Key: "id", Val: attribute(body, "id")},
		{Key: "dir", Val: cmp.Or(attribute(body, "dir"), e.dir, "auto")},
		{Key: "style", Val: style},
	}
}

var excerptLink = lazyregexp.New(`(?i)^\s*(https?|mailto|tel):`)

// excerptAttributes rewrites styles and URLs, and drops those of which nothing is allowed.
func excerptAttributes(all []html.Attribute) (kept []html.Attribute) {
	for _, a := range all {
		switch a.Key {
		case "style":
			a.Val = stylist{excerptAddress}.declarations(cssTokens([]byte(a.Val)))
		case "src", "background":
			a.Val = excerptAddress(a.Val)
		case "href":
			if !excerptLink.MatchString(a.Val) {
				continue
			}
			a.Val = strings.ReplaceAll(strings.TrimSpace(a.Val), " ", "%20")
		}
		if a.Val != "" || a.Key == "alt" || a.Key == "nowrap" {
			kept = append(kept, a)
		}
	}
	return kept
}

// excerptAddress returns the URL of an embedded or remote image, or "" for any other target.
func excerptAddress(target string) string {
	target = strings.TrimSpace(target)
	scheme, rest, _ := strings.Cut(target, ":")
	switch {
	case strings.EqualFold(scheme, "cid"):
		if id, err := url.PathUnescape(rest); err == nil {
			rest = id
		}
		return "cid:" + strings.ReplaceAll(url.PathEscape(strings.Trim(rest, "<> ")), "&", "%26")
	case strings.EqualFold(scheme, "data") && dataPicture.MatchString(rest):
		return strings.Join(strings.Fields(target), "")
	case strings.HasPrefix(target, "//"):
		return "https:" + escapeAddress.Replace(target)
	case isRemote(target):
		return escapeAddress.Replace(target)
	}
	return ""
}

func (e *excerpt) addSheet(text, media string) {
	if e.css += len(text); e.css > maxCSS {
		return
	}
	if media != "" {
		text = "@media " + media + "{" + text + "}"
	}
	var pending strings.Builder // the text since the last brace
	for _, t := range cssTokens([]byte(stylist{excerptAddress}.sheet([]byte(text)))) {
		if t.kind != css.LeftBraceToken && t.kind != css.RightBraceToken {
			pending.WriteString(t.text)
			continue
		}
		text := pending.String()
		if t.kind == css.LeftBraceToken && !strings.HasPrefix(text, "@") {
			text = e.scoped(text)
		}
		e.sheets.WriteString(text + t.text)
		pending.Reset()
	}
}

// rootSelector matches the start of a selector that names the whole document.
var rootSelector = lazyregexp.New(`(?i)^(?:html[ >]+body|html|:root|body)($|[^\w-])`)

// scoped restricts a list of sanitised selectors to the inside of the enclosing element.
func (e *excerpt) scoped(list string) string {
	selectors := strings.Split(list, ",")
	for i, s := range selectors {
		s = strings.TrimLeft(s, " +~>") // a leading combinator would select the element's siblings
		selectors[i] = "." + e.scope + " " + rootSelector.ReplaceAllString(s, "."+e.scope+"-body$1")
	}
	return strings.Join(selectors, ",")
}

// enclose puts sanitised HTML into an element that clips it. Parsing it again balances its tags.
func (e *excerpt) enclose(content string) (string, error) {
	if !Parsable(content) {
		return "", errUnparsable
	}
	box := &html.Node{Type: html.ElementNode, Data: "div", DataAtom: atom.Div,
		Attr: []html.Attribute{{Key: "class", Val: e.scope}, {Key: "style", Val: "overflow:auto"}}}
	nodes, err := html.ParseFragment(strings.NewReader(content), box)
	if err != nil {
		return "", err
	}
	for _, n := range nodes {
		box.AppendChild(n)
	}
	var b strings.Builder
	err = html.Render(&b, box)
	return b.String(), err
}
