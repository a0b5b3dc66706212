package contacts

import (
	"cmp"
	"fmt"
	"html/template"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/format/recipient"
	"trivet/web/collections"
)

// field describes a property that the form can edit.
type field struct {
	Property, Label string
	Parts           []part   // of a structured value, in the order of the form
	Types           []string // selectable types; a card may have several such fields
	Mode            string   // the inputmode for touch keyboards
	Rare            bool     // hidden while empty
}

type part struct {
	Index int
	Label string
	Rare  bool
}

var places = []string{"home", "work"}

var fields = []field{
	{Property: "N", Label: "name", Parts: []part{{1, "given", false}, {0, "family", false},
		{3, "prefix", true}, {2, "middle", true}, {4, "suffix", true}}},
	{Property: "EMAIL", Label: "email", Types: places, Mode: "email"},
	{Property: "TEL", Label: "phone", Types: []string{"fax", "cell", "home", "work"}, Mode: "tel"},
	{Property: "ORG", Label: "company",
		Parts: []part{{0, "company", false}, {1, "department", false}}},
	{Property: "TITLE", Label: "job"},
	{Property: "ADR", Label: "address", Types: places, Parts: []part{{2, "street", false},
		{1, "extended", true}, {0, "box", true}, {5, "postcode", false}, {3, "city", false},
		{4, "region", false}, {6, "country", false}}},
	{Property: "BDAY", Label: "birthday"},
	{Property: "NOTE", Label: "note"},
	{Property: "FN", Label: "shown", Rare: true},
	{Property: "NICKNAME", Label: "nickname", Rare: true},
	{Property: "URL", Label: "website", Types: places, Mode: "url", Rare: true},
	{Property: "IMPP", Label: "chat", Types: places, Rare: true},
	{Property: "ANNIVERSARY", Label: "anniversary", Rare: true},
	{Property: "ROLE", Label: "role", Rare: true},
	{Property: "CATEGORIES", Label: "categories", Rare: true},
}

// IsDate reports whether the field holds a date.
func (f field) IsDate() bool { return f.Property == "BDAY" || f.Property == "ANNIVERSARY" }

// row is a property in the form.
type row struct {
	field
	Key      string // prefix of its inputs' names
	Values   []string
	Type     string
	Custom   string                // a custom label from an Apple or Google client
	property *contentline.Property // nil for an empty row
}

// maxRows is how many properties of a kind are shown.
const maxRows = 20

// row returns the field's row number i, for a property that may be nil.
func (f field) row(i int, p *contentline.Property) row {
	return row{field: f, Key: fmt.Sprint(f.Label, "-", i), Values: f.read(p), property: p}
}

// rowsOf returns the rows of a card, by field.
func rowsOf(card *contacts.Card) (all [][]row) {
	labels := labelsOf(card)
	for _, f := range fields {
		properties := card.All(f.Property)
		if f.Types != nil {
			properties = append(properties, nil, nil, nil)
		} else if len(properties) == 0 {
			properties = append(properties, nil)
		}
		var rows []row
		for i, p := range properties[:min(len(properties), maxRows)] {
			r := f.row(i, p)
			if p != nil {
				r.Type, r.Custom = f.typeOf(p), labels[p.Group]
			}
			rows = append(rows, r)
		}
		all = append(all, rows)
	}
	return all
}

func labelsOf(card *contacts.Card) map[string]string {
	labels := map[string]string{}
	for _, p := range card.All("X-ABLABEL") {
		labels[p.Group] = strings.TrimSuffix(strings.TrimPrefix(p.Text(), "_$!<"), ">!$_")
	}
	delete(labels, "")
	return labels
}

func (f field) typeOf(p *contentline.Property) string {
	for _, t := range f.Types {
		if slices.Contains(contacts.Types(p), t) {
			return t
		}
	}
	return ""
}

func phoneOf(p *contentline.Property) string { return strings.TrimPrefix(p.Text(), "tel:") }

var dateSyntax = regexp.MustCompile(`^(\d{4}|-)-?(\d\d)-?(\d\d)(T.*)?$`)

// dateOf formats a date property as 1990-04-23, or as --04-23 without a year.
func dateOf(p *contentline.Property) string {
	date := dateSyntax.ReplaceAllString(p.Text(), "$1-$2-$3")
	if year := p.Param("X-APPLE-OMIT-YEAR"); year != "" {
		return strings.Replace(date, year, "-", 1)
	}
	return date
}

// parseDate parses a date in the format of dateOf. A date without a year gets the year 0.
func parseDate(text string) (time.Time, error) {
	return time.Parse(time.DateOnly, strings.Replace(text, "--", "0000-", 1))
}

func (f field) read(p *contentline.Property) []string {
	values := []string{p.Text()}
	switch {
	case f.Property == "NOTE":
		return values
	case f.Property == "TEL":
		values[0] = phoneOf(p)
	case f.IsDate():
		values[0] = dateOf(p)
	case f.Parts != nil:
		values = make([]string, len(f.Parts))
		copy(values, p.Split(';'))
	}
	for i, v := range values {
		values[i] = collections.Line(v)
	}
	return values
}

func join(separator string, texts ...string) string {
	empty := func(text string) bool { return text == "" }
	return strings.Join(slices.DeleteFunc(slices.Clone(texts), empty), separator)
}

// Text returns the row's value for display.
func (r row) Text() string {
	v := r.Values
	switch r.Property {
	case "N":
		return join(" ", v[3], v[1], v[2], v[0], v[4])
	case "ADR":
		return join("\n", v[2], v[1], v[0], join(" ", v[5], v[3]), v[4], v[6])
	default:
		return join(", ", v...)
	}
}

// Link returns the URL that the value links to, or "". A card can supply only http and https URLs.
func (r row) Link() template.URL {
	switch text := r.Text(); {
	case r.Property == "EMAIL":
		return template.URL("/mail/compose?to=" + url.QueryEscape(text))
	case r.Property == "TEL":
		return template.URL("tel:" + url.PathEscape(strings.ReplaceAll(text, " ", "")))
	case r.Property == "URL" &&
		(strings.HasPrefix(text, "https://") || strings.HasPrefix(text, "http://")):
		return template.URL(text)
	}
	return ""
}

// sent returns the row with the submitted values.
func (r row) sent(text func(name string) string) row {
	r.Values = make([]string, len(r.Values))
	for i := range r.Values {
		r.Values[i] = text(fmt.Sprint(r.Key, "-", i))
	}
	if r.Type = text(r.Key + "-type"); !slices.Contains(r.Types, r.Type) {
		r.Type = ""
	}
	return r
}

// merge adds to a submitted row what others have changed. A row of which a card may have several is one value, since
// it moves up when an earlier one is removed.
func (r *row) merge(m *collections.Merge, stored row) {
	conflict := collections.Conflict{Label: "contacts.field-" + r.Label, Stored: stored.Text()}
	if r.Types == nil {
		for i := range r.Values {
			collections.MergeField(m, fmt.Sprint(r.Key, "-", i), stored.Values[i], &r.Values[i], conflict)
		}
		return
	}

	whole := r.whole()
	if collections.MergeField(m, r.Key, stored.whole(), &whole, conflict); whole == stored.whole() {
		r.Values, r.Type = stored.Values, stored.Type
	}
}

// followRow moves what was typed into row i to where that row is now. If somebody else has removed the first of two
// addresses, emptying the second would otherwise change nothing. The earlier rows must be merged.
func followRow(m *collections.Merge, typed, stored []row, i int) {
	wasHere := func(r row) bool { return r.whole() != "" && m.BeganAs(typed[i].Key, r.whole()) }
	now := slices.IndexFunc(stored[:i], wasHere)
	if now < 0 || wasHere(stored[i]) || typed[now].whole() != stored[now].whole() {
		return
	}

	typed[now].Values, typed[now].Type = typed[i].Values, typed[i].Type
	typed[i] = stored[i]
}

// whole returns the row's values and type in one text, which is empty for an empty row.
func (r row) whole() string {
	if r.Text() == "" {
		return ""
	}
	return strings.Join(r.Values, "\n") + "\n" + r.Type
}

// write applies the differences from old to the card, keeping parameters and labels.
func (r row) write(card *contacts.Card, old row) error {
	p, same := r.property, slices.Equal(r.Values, old.Values)
	if r.Text() == "" {
		if !same {
			remove(card, p)
		}
		return nil
	}
	if p == nil {
		p = card.Add(r.Property, "")
	}
	if r.Type != old.Type {
		known := func(t string) bool { return slices.Contains(r.Types, t) }
		others := slices.DeleteFunc(contacts.Types(p), known)
		p.SetParam("TYPE", append(others, strings.Fields(r.Type)...)...)
	}
	if same {
		return nil
	}
	return r.writeValue(p.SetParam("VALUE").SetParam("LABEL"), old, card.Text("VERSION"))
}

func (r row) writeValue(p *contentline.Property, old row, version string) error {
	text := r.Values[0]
	switch {
	case r.IsDate():
		return writeDate(p, text, version)
	case r.Property == "URL" || r.Property == "IMPP":
		p.Value = text
	case r.Property == "CATEGORIES" || r.Property == "NICKNAME":
		p.Value = strings.NewReplacer(`\, `, ",", `\,`, ",").Replace(contentline.Escape(text))
	case r.Property == "EMAIL":
		list, err := recipient.Parse(text)
		if err != nil || len(list) != 1 {
			return fmt.Errorf("%q: %w", text, collections.Invalid("mail.problem-contact")) // the value marks its field
		}
		p.Value = contentline.Escape(list[0].Address)
	case r.Parts != nil:
		parts := p.Split(';')
		parts = append(parts, make([]string, max(0, len(r.Values)-len(parts)))...)
		for i, v := range r.Values {
			if v != old.Values[i] {
				parts[i] = v
			}
		}
		p.Value = contentline.Escape(parts...)
	default:
		p.Value = contentline.Escape(text)
	}
	return nil
}

func writeDate(p *contentline.Property, text, version string) error {
	date, err := parseDate(text)
	p.SetParam("X-APPLE-OMIT-YEAR").Value = text
	switch {
	case err != nil:
		return collections.Invalid("contacts.bad-date")
	case date.Year() == 0:
		p.Value = date.Format("--0102")
		alone := contacts.Card{}
		alone.Properties = append(alone.Properties, p)
		alone.Convert(version)
	case version == contacts.Version4:
		p.Value = date.Format("20060102")
	}
	return nil
}

// remove deletes a property with its label.
func remove(card *contacts.Card, gone *contentline.Property) {
	card.Properties = slices.DeleteFunc(card.Properties, func(p *contentline.Property) bool {
		return p == gone || p.Group != "" && p.Group == gone.Group && p.Name == "X-ABLABEL"
	})
}

// nameOf derives a card's display name from properties other than FN.
func nameOf(card *contacts.Card) string {
	name := row{field: fields[0], Values: fields[0].read(card.Get("N"))}
	return cmp.Or(name.Text(), join(", ", card.Get("ORG").Split(';')...), card.Text("EMAIL"),
		phoneOf(card.Get("TEL")))
}
