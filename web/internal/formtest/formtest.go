// Package formtest fills in and posts the forms of pages as a browser without JavaScript does, for tests of handlers.
package formtest

import (
	"bytes"
	"cmp"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"
)

// Page is a loaded page, with what was typed into it.
type Page struct {
	Status int
	URL    *url.URL
	Body   string // with its entities decoded

	t      *testing.T
	client *http.Client
	nodes  []*html.Node
}

// Open loads a page.
func Open(t *testing.T, client *http.Client, address string) *Page {
	t.Helper()
	response, err := client.Get(address)
	return (&Page{t: t, client: client}).read(response, err)
}

func (p *Page) read(response *http.Response, err error) *Page {
	p.t.Helper()
	p.must(err)
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	p.must(err)
	root, err := html.Parse(bytes.NewReader(body))
	p.must(err)
	return &Page{response.StatusCode, response.Request.URL, html.UnescapeString(string(body)), p.t, p.client, slices.Collect(root.Descendants())}
}

func (p *Page) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

// Says checks that the page has some texts, and none of those that begin with "!".
func (p *Page) Says(texts ...string) *Page {
	p.t.Helper()
	for _, text := range texts {
		if wanted, absent := strings.CutPrefix(text, "!"); strings.Contains(p.Body, wanted) == absent {
			_, main, _ := strings.Cut(p.Body, "<main")
			p.t.Errorf("want %q in the page with status %d:\n%s", text, p.Status, main)
		}
	}
	return p
}

// Type sets pairs of a field's name and its value. For a checkbox or a radio button, it chooses the one with that value.
func (p *Page) Type(pairs ...string) *Page {
	p.t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		fits := func(n *html.Node) bool {
			return isField(n) && attribute(n, "name") == pair[0] && attribute(n, "type") != "hidden"
		}

		p.find(pair[0], fits)
		for _, n := range p.nodes {
			if fits(n) {
				n.Attr = append([]html.Attribute{{Key: "typed", Val: pair[1]}}, n.Attr...)
			}
		}
	}
	return p
}

// Click follows the first link, or presses the first button, that has a text, a label, an id or a value.
func (p *Page) Click(what string) *Page {
	p.t.Helper()
	n := p.find(what, func(n *html.Node) bool {
		isControl := n.Data == "a" || n.Data == "button" || attribute(n, "type") == "submit"
		names := []string{text(n), attribute(n, "aria-label"), attribute(n, "id"), attribute(n, "value"), attribute(n, "title")}
		return n.Type == html.ElementNode && isControl && !has(n, "aria-hidden") && !has(n, "hidden") && slices.Contains(names, what)
	})
	if n.Data == "a" {
		return p.read(p.client.Get(p.resolve(attribute(n, "href"))))
	}

	form := p.formOf(n)
	values := p.values(form)
	if has(n, "name") {
		values.Add(attribute(n, "name"), attribute(n, "value"))
	}
	return p.post(form, p.resolve(cmp.Or(attribute(n, "formaction"), attribute(form, "action"))), values)
}

func (p *Page) post(form *html.Node, target string, values url.Values) *Page {
	p.t.Helper()
	if !has(form, "enctype") {
		return p.read(p.client.PostForm(target, values))
	}

	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for name, list := range values {
		for _, value := range list {
			p.must(w.WriteField(name, value))
		}
	}
	p.must(w.Close())
	return p.read(p.client.Post(target, w.FormDataContentType(), &body))
}

func (p *Page) resolve(reference string) string {
	target, err := p.URL.Parse(reference)
	p.must(err)
	return target.String()
}

func (p *Page) find(what string, fits func(*html.Node) bool) *html.Node {
	p.t.Helper()
	i := slices.IndexFunc(p.nodes, fits)
	if i < 0 {
		p.t.Fatalf("no %q in the page with status %d:\n%s", what, p.Status, p.Body)
	}
	return p.nodes[i]
}

func (p *Page) formOf(control *html.Node) *html.Node {
	if id := attribute(control, "form"); id != "" {
		return p.find(id, func(n *html.Node) bool { return n.Data == "form" && attribute(n, "id") == id })
	}
	for n := range control.Ancestors() {
		if n.Data == "form" {
			return n
		}
	}
	return nil
}

func (p *Page) values(form *html.Node) url.Values {
	values := url.Values{}
	for _, n := range p.nodes {
		if value, sent := valueOf(n); isField(n) && sent && p.formOf(n) == form {
			values.Add(attribute(n, "name"), value)
		}
	}
	return values
}

func valueOf(n *html.Node) (value string, sent bool) {
	switch kind := attribute(n, "type"); {
	case !isField(n) || kind == "file":
		return "", false
	case kind == "checkbox" || kind == "radio":
		value = cmp.Or(attribute(n, "value"), "on")
		return value, attribute(n, "typed") == value || !has(n, "typed") && has(n, "checked")
	case has(n, "typed"):
		return attribute(n, "typed"), true
	case n.Data == "textarea":
		return text(n), true
	case n.Data == "select":
		options := slices.DeleteFunc(slices.Collect(n.Descendants()), func(o *html.Node) bool { return o.Data != "option" })
		chosen := options[max(0, slices.IndexFunc(options, func(o *html.Node) bool { return has(o, "selected") }))]
		if has(chosen, "value") {
			return attribute(chosen, "value"), true
		}
		return text(chosen), true
	}
	return attribute(n, "value"), true
}

func isField(n *html.Node) bool {
	return n.Type == html.ElementNode && slices.Contains([]string{"input", "select", "textarea"}, n.Data) && has(n, "name")
}

func has(n *html.Node, name string) bool {
	return slices.ContainsFunc(n.Attr, func(a html.Attribute) bool { return a.Key == name })
}

func attribute(n *html.Node, name string) string {
	for _, a := range n.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}

func text(n *html.Node) string {
	var all strings.Builder
	for d := range n.Descendants() {
		if d.Type == html.TextNode {
			all.WriteString(d.Data)
		}
	}
	return strings.TrimSpace(all.String())
}
