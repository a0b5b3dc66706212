package htmlform

import (
	"net/url"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/html"
)

// Form is a form of a page.
type Form struct {
	tag     *token
	details []*token // that enclose it
	hidden  []*token
	buttons []*token
	fields  []*Field
}

func (f *Form) add(c *control) {
	added := &Field{Name: c.tag.get("name"), controls: []*control{c}}
	for _, field := range f.fields {
		switch {
		case field.Name != added.Name:
		case c.checkable():
			field.controls = append(field.controls, c)
			return
		default:
			added.index++
		}
	}
	f.fields = append(f.fields, added)
}

// Field returns the first of the named fields that the form has, or nil.
func (f *Form) Field(names ...string) *Field {
	for _, name := range names {
		if i := slices.IndexFunc(f.fields, func(f *Field) bool { return f.Name == name }); i >= 0 {
			return f.fields[i]
		}
	}
	return nil
}

// Sender returns the form that has posted values to a path, or nil if no form or several fit.
func (p *Page) Sender(path string, posted url.Values) *Form {
	if seen, stamped := ReadStamp(posted); stamped {
		return p.Stamped(seen)
	}
	fitting := slices.DeleteFunc(slices.Clone(p.Forms), func(f *Form) bool { return !f.fits(path, posted) })
	if len(fitting) != 1 {
		return nil
	}
	return fitting[0]
}

func (f *Form) fits(path string, posted url.Values) bool {
	action, err := url.Parse(f.tag.get("action"))
	if err != nil || action.Path != "" && action.Path != path || len(f.fields) == 0 {
		return false
	}
	sent := func(t *token) bool { return slices.Contains(posted[t.get("name")], t.get("value")) }
	for _, t := range f.hidden {
		if !sent(t) {
			return false
		}
	}
	for _, field := range f.fields {
		if c := field.controls[0]; c.tag.has("required") && !c.is("file") && !posted.Has(field.Name) {
			return false
		}
	}
	return len(f.buttons) == 0 || slices.ContainsFunc(f.buttons, sent) ||
		len(f.hidden) > 0 && !posted.Has(f.buttons[0].get("name")) // sent by a button without a name
}

// Quoted returns the one typed field that has a value which a message repeats, or nil. If several
// have, it is the one that is repeated last: an error names its operation first, and then its cause.
func (f *Form) Quoted(message string, posted url.Values) *Field {
	const maxMessage = 1000 // bounds the work for each posted word
	message = strings.ToLower(message[:min(len(message), maxMessage)])
	owners := map[string][]*Field{}
	for _, field := range f.fields {
		if !field.typed() || field.private() {
			continue
		}
		for _, word := range slices.Compact(slices.Sorted(slices.Values(words(strings.Join(field.in(posted), " "))))) {
			if strings.ContainsAny(word, "@./") || isQuoted(word, message) || isMalformed(word, message) {
				owners[word] = append(owners[word], field)
			}
		}
	}
	for _, word := range slices.Backward(words(message)) {
		if len(owners[word]) == 1 {
			return owners[word][0]
		}
	}
	return nil
}

func words(text string) []string {
	all := strings.FieldsFunc(strings.ToLower(text), func(r rune) bool {
		return unicode.IsSpace(r) || strings.ContainsRune(`,;"“”'`, r)
	})
	for i := range all {
		all[i] = strings.TrimRight(all[i], ":.")
	}
	return all
}

// isQuoted reports whether a quotation in a message begins with word.
func isQuoted(word, message string) bool {
	return word != "" && (strings.Contains(message, `"`+word) || strings.Contains(message, "“"+word))
}

// isMalformed reports whether a message rejects word as an address or a domain.
func isMalformed(word, message string) bool {
	return strings.Contains(message, "address "+word+": invalid") || strings.Contains(message, "domain "+word+": invalid")
}

// Only returns the form's typed field if it has just one, or else nil.
func (f *Form) Only() *Field {
	typed := slices.DeleteFunc(slices.Clone(f.fields), func(f *Field) bool { return !f.typed() })
	if len(typed) != 1 {
		return nil
	}
	return typed[0]
}

// Refill restores what the user has entered, except secrets and files. It leaves the fields that share a
// name alone if the page has added or dropped one.
func (f *Form) Refill(posted url.Values) {
	namesakes := map[string]int{}
	for _, field := range f.fields {
		namesakes[field.Name]++
	}

	for _, field := range f.fields {
		if !field.private() && (field.controls[0].checkable() || namesakes[field.Name] == len(posted[field.Name])) {
			field.write(field.in(posted))
		}
	}
	f.Unfold()
}

// Warn shows a message at the top of the form.
func (f *Form) Warn(message string) {
	f.tag.after += `<p class="notice fail" role="alert">` + html.EscapeString(message) + "</p>"
	f.Unfold()
}

// MarkTyped tells the page's script that the form has input which is not stored, if it has any.
func (f *Form) MarkTyped(posted url.Values) {
	hasText := func(field *Field) bool {
		return field.typed() && !field.private() && strings.Join(field.in(posted), "") != ""
	}
	f.tag.toggle("data-typed", f.Edits() || slices.ContainsFunc(f.fields, hasText))
}

// Unfold opens the details in which the form lies.
func (f *Form) Unfold() { unfold(f.details) }
