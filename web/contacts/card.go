package contacts

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/web/collections"
)

// opened is a card that is shown or edited.
type opened struct {
	Summary *summary
	Rows    [][]row
	Groups  map[string]bool // membership, by the group's object name
	Shown   string          // see [collections.Merge]
	card    *contacts.Card
}

// read returns the named card of the address book, or a new card if name is empty.
func (p *page) read(name string) (groupware.Object, *contacts.Card, error) {
	if name == "" {
		return groupware.Object{}, contacts.New(groupware.NewUID(), ""), nil
	}
	o, err := p.User.Object(p.Context(), p.Book.ID, name)
	card, invalid := contacts.Parse(o.Data)
	return o, card, cmp.Or(err, invalid)
}

func (p *page) open(name string) error {
	o, card, err := p.read(name)
	if err != nil {
		return err
	}
	p.Card = &opened{Summary: summarize(o, card), Rows: rowsOf(card), Groups: map[string]bool{}, card: card}
	for _, g := range p.Groups {
		p.Card.Groups[g.Name] = slices.Contains(g.Members, o.UID) || o.ID == 0 && g == p.Group
	}
	return nil
}

// Shown formats a row's value for the visitor.
func (p *page) Shown(r row) string {
	date, err := parseDate(r.Text())
	if err != nil || !r.IsDate() {
		return r.Text()
	}
	month := strings.Fields(p.T("date.months"))[date.Month()-1]
	if date.Year() == 0 {
		return p.T("date.day", date.Day(), month)
	}
	return p.T("date.date", date.Day(), month, date.Year())
}

// bookkeeping are the properties that say nothing about a person.
var bookkeeping = []string{"VERSION", "UID", "REV", "PRODID"}

// Others returns the names and values of the properties that have no form field.
func (o *opened) Others() (all [][2]string) {
	labels := labelsOf(o.card)
	for _, p := range o.card.Properties {
		known := func(f field) bool { return f.Property == p.Name }
		if !slices.ContainsFunc(fields, known) && !slices.Contains(bookkeeping, p.Name) &&
			p.Name != "PHOTO" && p.Name != "X-ABLABEL" && len(all) < pageSize {
			name := cmp.Or(labels[p.Group], p.Name)
			all = append(all, [2]string{name, fmt.Sprintf("%.200s", p.Text())})
		}
	}
	return all
}

func (p *page) show() error {
	if p.Form.Get("name") == "" {
		return p.render("", nil)
	}
	if err := p.open(p.Form.Get("name")); err != nil {
		return err
	}
	return p.render("card", nil)
}

func (p *page) showEditor() error {
	if err := p.open(p.Form.Get("name")); err != nil {
		return err
	}
	if o := p.Card; o.Summary.Name != "" {
		o.merge(collections.NewMerge(""), o.Rows, o.Groups)
	}
	return p.render("editor", nil)
}

func (p *page) download() error {
	o, err := p.User.Object(p.Context(), p.Book.ID, p.Form.Get("name"))
	if err == nil {
		p.Attach(cmp.Or(o.Title, "contact"), collection.Cards)
		_, _ = p.Writer.Write(o.Data) // fails only when the client has gone away
	}
	return err
}

// sent returns the rows of a posted form. If others have removed properties, the card first gets empty rows for theirs.
func (o *opened) sent(text func(name string) string) (all [][]row) {
	for f, rows := range o.Rows {
		for i := len(rows); i < maxRows; i++ {
			rows = append(rows, fields[f].row(i, nil))
			if rows[i].sent(text).Text() != "" {
				o.Rows[f] = rows
			}
		}

		var sent []row
		for _, r := range o.Rows[f] {
			sent = append(sent, r.sent(text))
		}
		all = append(all, sent)
	}
	return all
}

// merge adds to the rows and groups of a form what others have changed since it was shown.
func (o *opened) merge(m *collections.Merge, rows [][]row, groups map[string]bool) {
	for f := range rows {
		for i := range rows[f] {
			followRow(m, rows[f], o.Rows[f], i)
			rows[f][i].merge(m, o.Rows[f][i])
		}
	}

	for name, stored := range o.Groups {
		member := groups[name]
		collections.MergeField(m, "member-"+name, stored, &member, collections.Conflict{}) // two values cannot conflict
		groups[name] = member
	}
	o.Shown = m.Shown()
}

// edit applies the submitted rows to the card. The display name follows the name's parts unless it
// was edited.
func (o *opened) edit(sent [][]row) (err error) {
	shown, derived := o.card.Text("FN"), nameOf(o.card)
	for f, rows := range o.Rows {
		for i, old := range rows {
			rows[i] = sent[f][i]
			err = cmp.Or(err, rows[i].write(o.card, old))
		}
	}
	named := join("", o.card.Get("N").Split(';')...) != ""
	follows := shown == derived || named && nameOf(o.card) != derived
	if now := o.card.Text("FN"); now == "" || now == shown && follows {
		o.card.SetText("FN", nameOf(o.card))
	}
	if o.card.Text("FN") == "" {
		return cmp.Or(err, collections.Invalid("collection.no-name"))
	}
	return err
}

// written returns the edit that saves a card. An empty name creates a new object.
func written(name, etag string, card *contacts.Card) groupware.Edit {
	card.Complete()
	if card.UID() == "" {
		card.Set("UID", contentline.Escape(groupware.NewUID()))
	}
	card.Remove("REV") // now out of date
	name = cmp.Or(name, groupware.NewName(collection.Cards))
	return groupware.Edit{Name: name, ETag: etag, Data: card.Bytes()}
}

func (p *page) save() error {
	if err := p.ParseMultipartForm(maxForm); err != nil {
		return &storage.Error{Op: "read the form", Kind: storage.KindInvalid, Err: err}
	}

	var gone error
	err := p.open(p.Form.Get("name"))
	if collections.IsMissing(err) {
		gone, err = collections.ErrGone, p.open("")
	}
	if err != nil {
		return err
	}

	o := p.Card
	if refused := p.takeForm(o); gone != nil || refused != nil {
		return p.render("editor", cmp.Or(gone, refused))
	}

	edit := written(o.Summary.Name, o.Summary.ETag, o.card)
	_, err = p.putWithGroups([]groupware.Edit{edit}, func(g *summary) []string {
		if o.Groups[g.Name] {
			return with(g.Members, o.card.UID())
		}
		return without(g.Members, o.card.UID())
	})
	if err != nil {
		return p.render("editor", err)
	}
	return p.Redirect(p.To("", "name", edit.Name), p.unhide(o.card))
}

// takeForm applies the posted form to a card. Even after an error, the card's rows have all that was typed.
func (p *page) takeForm(o *opened) error {
	rows, groups := o.sent(p.Text), map[string]bool{}
	for _, name := range p.Form["member"] {
		groups[name] = true
	}

	m := collections.NewMerge(p.Text("shown"))
	if o.Summary.Name != "" {
		o.merge(m, rows, groups)
	}
	o.Groups = groups

	invalid := o.edit(rows)
	if err := cmp.Or(m.Err(p.Visit), invalid); err != nil {
		return err
	}
	return p.takePhoto(o.card)
}
