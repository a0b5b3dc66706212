package htmlform

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"golang.org/x/net/html"

	"trivet/internal/base/unicode15"
)

// stampField is the name of the hidden field that holds a form's stamp.
const stampField = "_seen"

// Stamp records what a form showed. It protects users from each other's changes, and grants nothing.
type Stamp struct {
	Page   string // the URL at which the form is shown
	form   string
	fields []string // a digest of each field's name and values
}

// ReadStamp returns the stamp of a posted form, if it has one.
func ReadStamp(posted url.Values) (Stamp, bool) {
	parts := strings.Fields(posted.Get(stampField))
	if len(parts) < 2 {
		return Stamp{}, false
	}
	return Stamp{Page: parts[0], form: parts[1], fields: parts[2:]}, true
}

// Form returns the key of the stamped form within its page.
func (s Stamp) Form() string { return s.form }

func (s Stamp) has(field *Field, values []string) bool {
	return slices.Contains(s.fields, digest(field.key(), values...))
}

func digest(name string, values ...string) string {
	h := sha256.New()
	for _, text := range append([]string{name}, values...) {
		h.Write(unicode15.Quotef("%q", normal(text)))
	}
	return hex.EncodeToString(h.Sum(nil)[:6])
}

// Edits reports whether the form shows stored values and replaces them.
func (f *Form) Edits() bool { return f.tag.has("data-save") || f.tag.has("data-edits") }

// MayEdit reports, without parsing a document, whether one of its forms may edit stored values.
func MayEdit(document []byte) bool {
	return slices.ContainsFunc([]string{"-save>", "-save ", "-edits"}, func(mark string) bool {
		return bytes.Contains(document, []byte(mark))
	})
}

// Draft reports whether the form shows values that were posted but not stored, as in a preview.
func (f *Form) Draft() bool { return f.tag.has("data-draft") }

// key identifies the form within its page, by what it does and to which object.
func (f *Form) key() string {
	var parts []string
	for _, t := range slices.Concat(f.hidden, f.buttons[:min(len(f.buttons), 1)]) {
		parts = append(parts, t.get("name"), t.get("value"))
	}
	if len(f.fields) > 0 {
		parts = append(parts, f.fields[0].Name)
	}
	return digest(f.tag.get("action"), parts...)
}

// Stamp returns the stamp for the form's values. The attribute data-edits may name another page.
// A field that proposes a new value gives the stored one in data-stored.
func (f *Form) Stamp(page string) Stamp {
	s := Stamp{Page: cmp.Or(f.tag.get("data-edits"), page), form: f.key()}
	for _, field := range f.fields {
		values, _ := field.read()
		if tag := field.controls[0].tag; tag.has("data-stored") {
			values = []string{tag.get("data-stored")}
		}
		s.fields = append(s.fields, digest(field.key(), values...))
	}
	return s
}

// Attach adds a stamp to the form.
func (f *Form) Attach(s Stamp) {
	value := strings.Join(append([]string{s.Page, s.form}, s.fields...), " ")
	f.tag.after += fmt.Sprintf(`<input type="hidden" name="%s" value="%s" data-form="%s">`,
		stampField, html.EscapeString(value), html.EscapeString(s.form))
}

// Stamped returns the form that a stamp was made for, or nil.
func (p *Page) Stamped(s Stamp) *Form {
	for _, f := range p.Forms {
		if f.Edits() && f.key() == s.form {
			return f
		}
	}
	return nil
}

// Conflicts returns the fields that have changed since the stamp, and that posted would overwrite.
func (f *Form) Conflicts(seen Stamp, posted url.Values) (changed []*Field) {
	for _, field := range f.fields {
		now, _ := field.read()
		if !field.private() && !seen.has(field, now) && digest("", now...) != digest("", field.in(posted)...) {
			changed = append(changed, field)
		}
	}
	return changed
}

// Merge gives each posted field that the user has not edited its current value, so that saving keeps
// somebody else's change. It leaves all as it is where the user must look first: if they have edited nothing
// or entered a secret, or if fields have come or gone, which may have moved the others. Nor does it merge fields
// that share a name: the second row may be another one now, and would get the edit that was meant for its predecessor.
func (f *Form) Merge(seen Stamp, posted url.Values) {
	edited := func(field *Field) bool { return !field.private() && !seen.has(field, field.in(posted)) }
	hasSecret := func(field *Field) bool { return field.private() && strings.Join(field.in(posted), "") != "" }
	if len(f.fields) != len(seen.fields) || !slices.ContainsFunc(f.fields, edited) || slices.ContainsFunc(f.fields, hasSecret) {
		return
	}

	for _, field := range f.Conflicts(seen, posted) {
		if !edited(field) && !f.repeats(field.Name) {
			field.post(posted)
		}
	}
}

func (f *Form) repeats(name string) bool {
	return slices.ContainsFunc(f.fields, func(field *Field) bool { return field.Name == name && field.index > 0 })
}

// KeepEdits restores the fields that the user has changed since the stamp.
func (f *Form) KeepEdits(seen Stamp, posted url.Values) {
	for _, field := range f.fields {
		if !field.private() && !seen.has(field, field.in(posted)) {
			field.write(field.in(posted))
		}
	}
}
