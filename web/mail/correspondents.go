package mail

import (
	"cmp"
	"context"
	"net/mail"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/web"
)

// correspondent is an entry of the address book.
type correspondent struct {
	person
	Times int       // recent messages to the address
	Last  time.Time // the date of the newest one, or zero
}

// Correspondents returns the people whom an account has written to recently, followed by the
// authors of the recent mail in its inbox. In each group the most frequent come first.
func (m *Room) Correspondents(ctx context.Context, account int64) (all []mail.Address, _ error) {
	u := m.mail.For(storage.Account{ID: account})
	recipients, err := u.RecentRecipients(ctx)
	if err != nil {
		return nil, err
	}
	senders, err := u.RecentSenders(ctx)
	names := map[string]string{} // for recipients that were addressed without a name
	for _, c := range senders {
		names[strings.ToLower(c.Address)] = c.Name
	}
	for _, c := range slices.Concat(recipients, senders) {
		name := cmp.Or(c.Name, names[strings.ToLower(c.Address)])
		if isValidAddress(c.Address) {
			all = append(all, mail.Address{Name: textutil.Abbreviate(name, maxName), Address: c.Address})
		}
	}
	return all, err
}

// addressBook returns the visitor's recent recipients, the most frequent first, followed by the
// other stored contacts. A stored contact overrides a recipient's name, or hides the recipient.
// Entries in more count as stored contacts, unless there is one for their address.
func (m *backend) addressBook(
	ctx context.Context, v *web.Visit, more ...storage.AddressBookEntry,
) ([]correspondent, error) {
	recipients, err := m.user(v).RecentRecipients(ctx)
	if err != nil {
		return nil, err
	}
	stored, err := m.store.Contacts(ctx, v.Account.ID)
	if err != nil {
		return nil, err
	}
	stored = append(stored, more...)
	unlisted := make(map[string]storage.AddressBookEntry, len(stored))
	for _, c := range slices.Backward(stored) {
		unlisted[c.Address] = c
	}
	book := make([]correspondent, 0, len(recipients)+len(stored))
	for _, r := range recipients {
		key := strings.ToLower(r.Address)
		if c := unlisted[key]; !c.Hidden {
			name := cmp.Or(c.Name, textutil.Abbreviate(r.Name, maxName))
			book = append(book, correspondent{person{name, r.Address}, r.Count, r.Last})
		}
		delete(unlisted, key)
	}
	for _, c := range stored {
		if _, left := unlisted[c.Address]; left && !c.Hidden {
			book = append(book, correspondent{person: person{c.Name, c.Address}})
		}
		delete(unlisted, c.Address)
	}
	return book, nil
}

// completions returns the address book, followed by the rest of the domain's directory.
func (m *backend) completions(ctx context.Context, v *web.Visit) ([]correspondent, error) {
	if m.calendars == nil {
		return m.addressBook(ctx, v)
	}
	entries, err := m.calendars.Directory(ctx, v.Account.ID)
	if err != nil {
		return nil, err
	}
	colleagues := make([]storage.AddressBookEntry, len(entries))
	for i, e := range entries {
		colleagues[i] = storage.AddressBookEntry{Address: e.Address, Name: e.Name}
	}
	return m.addressBook(ctx, v, colleagues...)
}
