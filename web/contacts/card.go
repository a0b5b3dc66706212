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

func (p *page) open() error {
	o, card, err := p.read(p.Form.Get("name"))
	if err != nil {
		return err
	}
	p.Card = &opened{summarize(o, card), rowsOf(card), map[string]bool{}, card}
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
	if err := p.open(); err != nil {
		return err
	}
	return p.render("card", nil)
}

func (p *page) showEditor() error {
	if err := p.open(); err != nil {
		return err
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

// edit applies the submitted rows to the card. The display name follows the name's parts unless it
// was edited.
func (o *opened) edit(text func(name string) string) (err error) {
	shown, derived := o.card.Text("FN"), nameOf(o.card)
	for _, rows := range o.Rows {
		for i, old := range rows {
			rows[i] = old.sent(text)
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
	if err := p.open(); err != nil {
		return err
	}
	o := p.Card
	for name := range o.Groups {
		o.Groups[name] = slices.Contains(p.Form["member"], name)
	}
	o.Summary.ETag = p.Text("etag")
	if err := cmp.Or(o.edit(p.Text), p.takePhoto(o.card)); err != nil {
		return p.render("editor", err)
	}
	edit := written(o.Summary.Name, o.Summary.ETag, o.card)
	err := p.putWithGroups([]groupware.Edit{edit}, func(g *summary) []string {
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

// delete removes a card or a group.
func (p *page) delete() error {
	o, err := p.User.Object(p.Context(), p.Book.ID, p.Form.Get("name"))
	if err == nil {
		err = p.putWithGroups([]groupware.Edit{{Name: o.Name, ETag: p.Text("etag")}},
			func(g *summary) []string { return without(g.Members, o.UID) })
	}
	return p.Redirect(p.To(""), err)
}
