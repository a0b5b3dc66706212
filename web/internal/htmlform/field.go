package htmlform

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
)

// Field is one control, or the checkboxes or radio buttons that share a name.
type Field struct {
	Name     string
	index    int // among the fields with this name
	controls []*control
}

// control is an input, a select or a textarea.
type control struct {
	tag, end *token
	labelEnd *token // nil outside a label
	content  *token // the text in a textarea, or after a checkbox; may be nil
	options  []*option
	details  []*token // that enclose it
}

type option struct {
	tag  *token
	text string
}

func (o *option) value() string {
	if value, found := o.tag.lookup("value"); found {
		return value
	}
	return o.text
}

func (c *control) is(types ...string) bool { return slices.Contains(types, c.tag.get("type")) }

func (c *control) checkable() bool { return c.is("checkbox", "radio") }

// read returns the value that the control submits, and the text that the user sees for it.
func (c *control) read() (value, text string) {
	if c.content != nil {
		text = strings.TrimSpace(c.content.Data)
	}
	value, given := c.tag.lookup("value")
	switch {
	case len(c.options) > 0:
		selected := slices.IndexFunc(c.options, func(o *option) bool { return o.tag.has("selected") })
		o := c.options[max(selected, 0)]
		return o.value(), o.text
	case c.tag.DataAtom == atom.Textarea:
		return text, text
	case !c.checkable():
		return value, value
	case !given:
		value = "on"
	}
	return value, cmp.Or(c.tag.get("aria-label"), text, value)
}

func (c *control) write(value string) {
	switch old, _ := c.read(); {
	case normal(old) == normal(value):
	case c.tag.DataAtom == atom.Select:
		for _, o := range c.options {
			o.tag.toggle("selected", o.value() == value)
		}
	case c.tag.DataAtom == atom.Textarea:
		if c.content != nil {
			c.content.raw = ""
		}
		c.tag.after = "\n" + html.EscapeString(strings.ReplaceAll(value, "\r\n", "\n"))
	default:
		c.tag.set("value", value)
	}
}

// normal removes the differences that browsers and handlers make to a value.
func normal(value string) string { return strings.TrimSpace(strings.ReplaceAll(value, "\r\n", "\n")) }

// private reports whether the field's value never appears in a page.
func (f *Field) private() bool {
	c := f.controls[0]
	return c.is("password", "file") || c.tag.has("data-secret")
}

// key identifies the field within its form.
func (f *Field) key() string { return f.Name + "." + strconv.Itoa(f.index) }

// in returns the field's share of the posted values.
func (f *Field) in(posted url.Values) []string {
	values := posted[f.Name]
	if f.controls[0].checkable() {
		return values
	}
	return values[min(f.index, len(values)):min(f.index+1, len(values))]
}

// post replaces the posted values of the field's name by its own.
func (f *Field) post(posted url.Values) {
	posted[f.Name], _ = f.read()
	if len(posted[f.Name]) == 0 {
		posted.Del(f.Name)
	}
}

// typed reports whether the user enters the field's value, and does not choose it.
func (f *Field) typed() bool {
	c := f.controls[0]
	return !c.checkable() && c.tag.DataAtom != atom.Select && !c.tag.has("hidden") && !c.tag.has("readonly")
}

func (f *Field) read() (values, texts []string) {
	for _, c := range f.controls {
		if !c.checkable() || c.tag.has("checked") {
			value, text := c.read()
			values = append(values, value)
			texts = append(texts, text)
		}
	}
	return values, texts
}

// Text returns the field's values as the user sees them.
func (f *Field) Text() string {
	_, texts := f.read()
	return strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), ", ")
}

func (f *Field) write(values []string) {
	for i, c := range f.controls {
		value, _ := c.read()
		if c.checkable() {
			c.tag.toggle("checked", slices.Contains(values, value))
		} else if i < len(values) {
			c.write(values[i])
		}
	}
}

// Mark shows a message beside the field, and marks the field as invalid.
func (f *Field) Mark(message string) {
	c := f.controls[0]
	id := "error-" + digest(f.key())
	c.tag.set("aria-invalid", "true")
	c.tag.set("aria-describedby", strings.TrimSpace(id+" "+c.tag.get("aria-describedby")))
	note := `<span class="error" id="` + id + `" data-field="` + html.EscapeString(f.Name) + `">` +
		html.EscapeString(message) + "</span>"
	if c.labelEnd != nil {
		c.labelEnd.before += note
	} else {
		c.end.after += note
	}
	unfold(c.details)
}

func unfold(details []*token) {
	for _, d := range details {
		d.toggle("open", true)
	}
}
