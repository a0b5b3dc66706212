package contacts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/format/contentline"
)

// separator separates multiple values in one cell of a Google export.
const separator = ":::"

var columnProperties = [...]string{
	fullName: "FN", organization: "ORG", title: "TITLE", email: "EMAIL", phone: "TEL",
	nickname: "NICKNAME", website: "URL", birthday: "BDAY", anniversary: "ANNIVERSARY",
}

// placeholders lists the values that Outlook writes for an unset date or setting.
var placeholders = []string{"0/0/00", "0.0.00", "00/00/00", "00.00.00", "0-0-00", "unspecified",
	"keine angabe", "normal", "false", "aus", "falsch"}

// row gathers the cells of one row of CSV into a card.
type row struct {
	*table
	card      Card
	labels    map[string]string // by set
	cells     map[role]string   // for roles that form part of a property
	addresses []*address
	notes     []string
}

// address is a postal address. A column set yields several if its cells contain separators.
type address struct {
	column
	position int
	fields   [formattedAddress - poBox + 1]string
}

func (t *table) cardOf(cells []string, line int) Card {
	r := &row{table: t, card: Card{Line: line}, labels: map[string]string{},
		cells: map[role]string{}}
	if slices.ContainsFunc(cells, func(cell string) bool { return len(cell) > maxCell }) {
		return Card{Line: line, Problem: Damaged}
	}
	known := cells[:min(len(cells), len(t.columns))]
	for i, cell := range known {
		if c := t.columns[i]; c.role == label {
			r.labels[c.set] = strings.TrimSpace(strings.TrimPrefix(cell, "*"))
		}
	}
	for i, cell := range known {
		if cell = strings.TrimSpace(cell); cell != "" {
			r.add(t.columns[i], cell)
		}
	}
	if strings.TrimSpace(strings.Join(cells[len(known):], "")) != "" {
		r.card.omit("the row has more cells than the header, and those were left out")
	}
	if t.Hidden() {
		r.card.omit("the sheet hides this row, but it counts")
	}
	r.finish()
	r.card.identity = t.identityOf(known)
	return r.card
}

// identityOf returns the card that [Card.Fingerprint] uses for a row. It must not change when more
// columns become supported, or a repeated import would duplicate contacts.
func (t *table) identityOf(cells []string) *Card {
	c, n := Card{}, make([]string, nameFields)
	for i, cell := range cells {
		switch r := t.columns[i].role; {
		case cell == "" || !t.columns[i].identifies:
		case r <= middleName:
			n[r] = cell
		default:
			for _, value := range valuesOf(cell) {
				c.Add(columnProperties[r], contentline.Escape(value))
			}
		}
	}
	c.Add("N", contentline.Escape(n...))
	c.Name = c.shownName()
	c.Complete()
	return &c
}

func valuesOf(cell string) []string {
	values := strings.Split(cell, separator)
	for i := range values {
		values[i] = strings.TrimSpace(values[i])
	}
	return values
}

func (r *row) add(c column, cell string) {
	switch c.role {
	case label, redundant:
	case note:
		r.notes = append(r.notes, cell)
	case categories:
		r.addCategories(cell)
	case fullName, organization, title, nickname, email, phone, website:
		for _, value := range valuesOf(cell) {
			r.classify(r.card.Add(columnProperties[c.role], contentline.Escape(value)), c)
		}
	case birthday, anniversary:
		r.addDate(c.role, c.heading, cell)
	case photo:
		if !strings.HasPrefix(cell, "https://") || strings.ContainsAny(cell, " \r\n") {
			r.addOther(c, cell)
			return
		}
		r.card.Add("PHOTO", cell).SetParam("VALUE", "uri")
	case other:
		r.addOther(c, cell)
	case poBox, extendedAddress, street, city, region, postalCode, country, formattedAddress:
		for i, value := range valuesOf(cell) {
			field := &r.addressAt(c, i).fields[c.role-poBox]
			*field = strings.TrimSpace(*field + "\n" + value) // "Street 2" goes below "Street"
		}
	default:
		r.cells[c.role] = strings.TrimSpace(r.cells[c.role] + " " + cell)
	}
}

// classify sets the TYPE of a number or address. A label with no vCard type is stored in X-ABLABEL,
// as Apple does.
func (r *row) classify(p *contentline.Property, c column) {
	if !slices.Contains([]string{"EMAIL", "TEL", "URL", "ADR"}, p.Name) {
		return
	}
	name := r.labels[c.set]
	switch types := slices.Concat(c.types, typesIn(name)); {
	case len(types) > 0:
		p.SetParam("TYPE", types...)
	case name != "" && !is(name, "other"):
		p.Group = fmt.Sprint("item", len(r.card.Properties))
		r.card.Add("X-ABLABEL", contentline.Escape(name)).Group = p.Group
	}
}

func (r *row) addressAt(c column, position int) *address {
	position = min(position, maxAddresses-1)
	for _, a := range r.addresses {
		if a.set == c.set && a.position == position {
			return a
		}
	}
	r.addresses = append(r.addresses, &address{column: c, position: position})
	return r.addresses[len(r.addresses)-1]
}

// maxAddresses limits the addresses of one column set. Further values are appended to the last.
const maxAddresses = 10

func (r *row) addCategories(cell string) {
	var names []string
	for _, name := range valuesOf(strings.ReplaceAll(cell, ";", separator)) {
		if name != "" && name != "* myContacts" && name != "* My Contacts" { // Google's "all"
			names = append(names, contentline.Escape(strings.TrimPrefix(name, "* ")))
		}
	}
	if len(names) > 0 {
		r.card.Add("CATEGORIES", strings.Join(names, ","))
	}
}

func (r *row) addDate(which role, heading, cell string) {
	date, err := r.order.parse(cell)
	switch {
	case slices.Contains(placeholders, cell):
	case err != nil:
		r.notes = append(r.notes, heading+": "+cell)
		r.card.omit(fmt.Sprintf("%.40q in column %.40q %v, so it is kept in the note; "+
			"write it like 1980-12-31", cell, heading, err))
	case date.Year() == 0:
		r.card.Add(columnProperties[which], noYear+date.Format("-01-02")).SetParam(omitYear, noYear)
	default:
		r.card.Add(columnProperties[which], date.Format(time.DateOnly))
	}
}

// addOther stores a cell that has no vCard property in the card's note.
func (r *row) addOther(c column, cell string) {
	name := cmp.Or(r.labels[c.set], c.heading)
	switch {
	case slices.Contains(placeholders, strings.ToLower(cell)):
	case is(name, "anniversary"):
		r.addDate(anniversary, name, cell)
	default:
		r.notes = append(r.notes, strings.TrimPrefix(name+": "+cell, ": "))
		if !r.noted[c.heading] {
			r.noted[c.heading] = true
			r.card.remark(fmt.Sprintf("a card has no field for column %.40q, so it is kept in the "+
				"note, here and in later cards", c.heading))
		}
	}
}

// finish adds the properties that are made of several cells.
func (r *row) finish() {
	n := make([]string, nameFields)
	for field := range n {
		n[field] = r.cells[role(field)]
	}
	r.card.Add("N", contentline.Escape(n...))
	if unit := r.cells[department]; unit != "" {
		org := r.card.Get("ORG")
		if org == nil {
			org = r.card.Add("ORG", "")
		}
		org.Value += ";" + contentline.Escape(unit)
	}
	year, month, day := r.cells[birthYear], r.cells[birthMonth], r.cells[birthDay]
	if strings.Trim(year+month+day, "0") != "" {
		r.addDate(birthday, "Birthday", cmp.Or(year, "-")+"-"+month+"-"+day)
	}
	for _, a := range r.addresses {
		fields, formatted := a.fields[:formattedAddress-poBox], a.fields[formattedAddress-poBox]
		if strings.Join(fields, "") == "" {
			fields[street-poBox] = formatted
		}
		if strings.Join(fields, "") != "" {
			r.classify(r.card.Add("ADR", contentline.Escape(fields...)), a.column)
		}
	}
	r.card.SetText("NOTE", strings.Join(r.notes, "\n"))
}
