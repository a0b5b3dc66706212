package form

import (
	"io"
	"net/url"
	"slices"

	"golang.org/x/net/html"

	"trivet/hosting/rules"
)

// Columns maps each form's path to the table columns for its fields.
type Columns map[string][]string

// Add adds columns for the given fields. Fields that get no column are stored in _other.
func (c Columns) Add(f *rules.Form, fields ...string) {
	for _, field := range fields {
		name := rules.SQLName(field[:min(len(field), maxName)])
		if name != "" && field != honeypot && len(c[f.Path]) < maxFields &&
			!slices.Contains(c[f.Path], name) {
			c[f.Path] = append(c[f.Path], name)
		}
	}
}

// Discover adds the fields of the forms on a page.
func (c Columns) Discover(config *rules.Config, path string, page io.Reader) {
	var within *rules.Form
	for z := html.NewTokenizer(page); z.Next() != html.ErrorToken; {
		switch tag := z.Token(); {
		case tag.Type == html.TextToken || tag.Type == html.CommentToken:
		case tag.Data == "form" && tag.Type == html.EndTagToken:
			within = nil
		case tag.Data == "form":
			within = target(config, path, attribute(tag, "action"))
		case within != nil && slices.Contains(controls, tag.Data):
			c.Add(within, attribute(tag, "name"))
		}
	}
}

var controls = []string{"input", "textarea", "select", "button"}

func target(config *rules.Config, page, action string) *rules.Form {
	to, err := (&url.URL{Path: page}).Parse(action)
	if err != nil {
		return nil
	}
	for _, path := range append([]string{to.Path}, rules.Spellings(to.Path)...) {
		if f := config.Form(path); f != nil {
			return f
		}
	}
	return nil
}

func attribute(tag html.Token, name string) string {
	for _, a := range tag.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}
