package groupware

import (
	"cmp"
	"context"
	"strings"

	"trivet/format/contacts"
	"trivet/storage"
	"trivet/storage/collection"
)

// AdoptContacts converts the contact names stored by Store.SetContacts to vCards. The command that
// writes a card also deletes the row, and Store.Contacts reads both, so no contact is ever missing
// or duplicated. An account that is over quota is skipped until a later call.
func (s *Service) AdoptContacts(ctx context.Context) error {
	for after := int64(0); ; {
		var rows []collection.Contact
		err := s.transact(ctx, func(t *transaction) (err error) {
			if rows, err = s.store.Unadopted(ctx, after); len(rows) == 0 {
				return err
			}
			return t.adopt(rows)
		})
		switch {
		case len(rows) > 0 && permanent(err):
			after = rows[0].Account
		case len(rows) == 0 || err != nil:
			return err
		}
	}
}

// Adopted reports whether [Service.AdoptContacts] is known to have converted all contacts of an account.
func (s *Service) Adopted(ctx context.Context, account int64) bool {
	rows, err := s.store.Unadopted(ctx, account-1)
	return err == nil && (len(rows) == 0 || rows[0].Account != account)
}

// adopt converts rows of one account. If a card already has a row's address, it takes the row's
// name.
func (t *transaction) adopt(rows []collection.Contact) error {
	book, err := t.For(storage.Account{ID: rows[0].Account}).Default(t.ctx, collection.Cards)
	if err != nil {
		return err
	}
	cards, renamed := map[string]Object{}, map[string]bool{}
	for o, err := range t.store.Objects(t.ctx, book.ID, Query{}) {
		if err != nil {
			return err
		}
		for address := range strings.FieldsSeq(o.Addresses) {
			cards[address] = o
		}
	}
	for _, row := range rows {
		if o, has := cards[row.Address]; !has {
			card := contacts.New(NewUID(), cmp.Or(row.Name, row.Address))
			card.SetText("EMAIL", row.Address)
			err = cmp.Or(err, t.put(newSlot(book), card.Bytes(), false))
		} else if row.Name != "" && row.Name != o.Title && !renamed[o.Name] {
			renamed[o.Name] = true
			err = cmp.Or(err, t.renameCard(book, o.Name, row.Name))
		}
	}
	t.change.Adopted = rows
	return err
}

func (t *transaction) renameCard(book Collection, object, name string) error {
	at, err := t.slot(book, object)
	if err != nil {
		return err
	}
	card, err := contacts.Parse(at.Data)
	if err != nil { // it has just been deleted
		return collection.ErrConflict
	}
	card.SetName(name)
	card.Complete()
	return t.put(at, card.Bytes(), false)
}
