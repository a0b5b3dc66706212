// Package htmlform finds the forms of a rendered page, reads their values, and adds to them. It lets
// the shell detect conflicting changes and place errors for every form, whichever template drew it.
package htmlform

import (
	"bytes"
	"slices"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

// Page is an HTML document from our own templates, which close their forms, labels and options.
type Page struct {
	Forms  []*Form
	tokens []*token
}

// token is a tag or a text.
type token struct {
	html.Token
	raw           string
	before, after string // added markup
}

func (t *token) lookup(name string) (value string, found bool) {
	for _, a := range t.Attr {
		if a.Key == name {
			return a.Val, true
		}
	}
	return "", false
}

func (t *token) get(name string) string {
	value, _ := t.lookup(name)
	return value
}

func (t *token) has(name string) bool {
	_, found := t.lookup(name)
	return found
}

func (t *token) set(name, value string) {
	t.toggle(name, false)
	t.Attr = append(t.Attr, html.Attribute{Key: name, Val: value})
	t.raw = t.String()
}

func (t *token) toggle(name string, on bool) {
	if t.has(name) == on {
		return
	}
	t.Attr = slices.DeleteFunc(t.Attr, func(a html.Attribute) bool { return a.Key == name })
	if on {
		t.Attr = append(t.Attr, html.Attribute{Key: name})
	}
	t.raw = t.String()
}

// Parse finds the forms that are posted.
func Parse(document []byte) *Page {
	var p parser
	for z := html.NewTokenizer(bytes.NewReader(document)); z.Next() != html.ErrorToken; {
		t := &token{raw: string(z.Raw())}
		t.Token = z.Token()
		switch t.Type {
		case html.StartTagToken:
			p.open(t)
		case html.EndTagToken:
			p.close(t)
		case html.TextToken:
			p.text(t)
		}
		p.tokens = append(p.tokens, t)
	}
	return &p.Page
}

// Bytes returns the document with its changes. All else stays byte for byte.
func (p *Page) Bytes() []byte {
	var b bytes.Buffer
	for _, t := range p.tokens {
		b.WriteString(t.before)
		b.WriteString(t.raw)
		b.WriteString(t.after)
	}
	return b.Bytes()
}

// parser holds the elements that are open.
type parser struct {
	Page
	form     *Form
	details  []*token
	labelled *control // the last control since a label began
	control  *control // a select or a textarea
	option   *option
}

func (p *parser) open(t *token) {
	switch tag := t.DataAtom; {
	case tag == atom.Details:
		p.details = append(p.details, t)
	case tag == atom.Form && t.get("method") == "post":
		p.form = &Form{tag: t, details: slices.Clone(p.details)}
		p.Forms = append(p.Forms, p.form)
	case tag == atom.Label:
		p.labelled = nil
	case tag == atom.Option && p.control != nil:
		p.option = &option{tag: t}
		p.control.options = append(p.control.options, p.option)
	case p.form == nil || !t.has("name") || t.has("disabled") || t.get("name") == stampField:
	case tag == atom.Button:
		p.form.buttons = append(p.form.buttons, t)
	case t.get("type") == "hidden":
		p.form.hidden = append(p.form.hidden, t)
	case tag == atom.Input || tag == atom.Select || tag == atom.Textarea:
		p.labelled = &control{tag: t, end: t, details: slices.Clone(p.details)}
		p.form.add(p.labelled)
		if tag != atom.Input {
			p.control = p.labelled
		}
	}
}

func (p *parser) close(t *token) {
	switch tag := t.DataAtom; {
	case tag == atom.Details && len(p.details) > 0:
		p.details = p.details[:len(p.details)-1]
	case tag == atom.Form:
		p.form = nil
	case tag == atom.Label && p.labelled != nil:
		p.labelled.labelEnd = t
		p.labelled = nil
	case tag == atom.Option:
		p.option = nil
	case p.control != nil && tag == p.control.tag.DataAtom:
		p.control.end = t
		p.control = nil
		p.option = nil
	}
}

func (p *parser) text(t *token) {
	switch {
	case p.option != nil:
		p.option.text = t.Data
	case p.control != nil:
		p.control.content = t
	case p.labelled != nil && p.labelled.content == nil && p.labelled.checkable():
		p.labelled.content = t
	}
}
