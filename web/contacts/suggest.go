package contacts

import (
	"cmp"
	"net/mail"
	"slices"
	"strings"

	"trivet/format/contacts"
	"trivet/format/contentline"
	"trivet/groupware"
	"trivet/storage"
	"trivet/web/collections"
)

// showSuggested offers the correspondents who have no card and were not dismissed.
func (p *page) showSuggested() error {
	known, err := p.handlers.Store.Contacts(p.Context(), p.Account.ID)
	if err != nil {
		return err
	}
	seen := map[string]bool{p.Account.Address: true}
	for _, c := range known {
		seen[c.Address] = true
	}
	all, err := p.handlers.Correspondents(p.Context(), p.Account.ID)
	for _, a := range all {
		if key := strings.ToLower(a.Address); !seen[key] && len(p.Suggested) < pageSize {
			p.Suggested, seen[key] = append(p.Suggested, a), true
		}
	}
	return p.render("suggested", err)
}

// decide adds a correspondent, or dismisses them.
func (p *page) decide() error {
	a, err := mail.ParseAddress(p.Text("address"))
	if err != nil {
		return collections.Invalid("mail.problem-contact")
	}
	if p.Text("do") == "add" {
		card := contacts.New(groupware.NewUID(), cmp.Or(p.Text("title"), a.Address))
		card.SetText("EMAIL", a.Address)
		err = p.User.PutAll(p.Context(), p.Book.ID, []groupware.Edit{written("", "", card)})
	} else {
		err = p.handlers.Store.SetContacts(p.Context(), p.Account.ID,
			[]storage.AddressBookEntry{{Address: strings.ToLower(a.Address), Hidden: true}})
	}
	return p.Redirect(p.To("/suggested"), err)
}

// unhide makes a card's dismissed addresses available for completion again. It applies only to the
// default address book.
func (p *page) unhide(card *contacts.Card) error {
	if !p.Book.Default() {
		return nil
	}
	known, err := p.handlers.Store.Contacts(p.Context(), p.Account.ID)
	var again []storage.AddressBookEntry
	addresses := card.All("EMAIL")
	for _, c := range known {
		same := func(p *contentline.Property) bool { return strings.EqualFold(p.Text(), c.Address) }
		if c.Hidden && slices.ContainsFunc(addresses, same) {
			again = append(again, storage.AddressBookEntry{Address: c.Address})
		}
	}
	if len(again) == 0 {
		return err
	}
	return p.handlers.Store.SetContacts(p.Context(), p.Account.ID, again)
}
