package mail

import (
	"cmp"
	"context"
	"net/mail"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/storage"
	"trivet/storage/message"
)

// Limits of the address book.
const (
	bookMessages = 2000 // of what was sent lately that are looked at
	bookEntries  = 300  // addresses that a form offers
	bookAccounts = 1000 // whose books a node remembers
)

// books knows to whom accounts write: it is what the mailbox of what was sent says.
type books struct {
	store Store

	mu    sync.Mutex
	known map[int64]book // by account
}

type book struct {
	mailbox int64
	modseq  uint64 // of the mailbox that it was made from
	entries []correspondent
}

// correspondent is somebody whom one writes to, or put into the book.
type correspondent struct {
	person
	Times int       // messages that went there lately
	Last  time.Time // the newest of them; zero: there is none
}

func newBooks(store Store) *books { return &books{store: store, known: map[int64]book{}} }

// of are those that an account writes to, the most frequent first. The list is shared: it is not to be changed.
func (b *books) of(ctx context.Context, account, sent int64) ([]correspondent, error) {
	if sent == 0 {
		return nil, nil
	}
	view, err := b.store.Select(ctx, sent)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	known, ok := b.known[account]
	b.mu.Unlock()
	if ok && known.mailbox == sent && known.modseq == view.Mailbox.HighestModSeq {
		return known.entries, nil
	}
	entries, err := b.read(ctx, view, recipientsOf)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.known) >= bookAccounts {
		b.known = map[int64]book{}
	}
	b.known[account] = book{sent, view.Mailbox.HighestModSeq, entries}
	return entries, nil
}

func recipientsOf(e *message.Envelope) []person { return persons(slices.Concat(e.To, e.Cc, e.Bcc)) }

func authorsOf(e *message.Envelope) []person { return persons(e.From) }

// Correspondents returns those whom an account has written to lately, then those who have written
// to its inbox, each the most frequent first.
func (m *Room) Correspondents(ctx context.Context, account int64) (all []mail.Address, _ error) {
	boxes, err := m.store.Mailboxes(ctx, account)
	var sent, inbox int64
	for _, b := range boxes {
		if b.SpecialUse == storage.UseSent {
			sent = b.ID
		} else if b.Name == storage.Inbox {
			inbox = b.ID
		}
	}
	if err != nil {
		return nil, err
	}
	written, err := m.contacts.books.of(ctx, account, sent)
	if err != nil {
		return nil, err
	}
	view, err := m.store.Select(ctx, inbox)
	if err != nil {
		return nil, err
	}
	authors, err := m.contacts.books.read(ctx, view, authorsOf)
	names := map[string]string{} // for those who were written to by their address alone
	for _, c := range authors {
		names[strings.ToLower(c.Address)] = c.Name
	}
	for _, c := range slices.Concat(written, authors) {
		c.Name = cmp.Or(c.Name, names[strings.ToLower(c.Address)])
		if canKeep(c.Address) {
			all = append(all, mail.Address(c.person))
		}
	}
	return all, err
}

func (b *books) read(
	ctx context.Context, view storage.View, whom func(*message.Envelope) []person,
) ([]correspondent, error) {
	people := map[string]*correspondent{}
	uids := view.UIDs[max(0, len(view.UIDs)-bookMessages):]
	for rest := ranges(uids); len(rest) > 0; {
		got, err := b.store.Items(ctx, view.Mailbox.ID, rest, storage.FieldEnvelope, len(uids))
		if err != nil {
			return nil, err
		}
		for i := range got {
			e, err := message.ParseEnvelope(got[i].Envelope)
			if err != nil {
				continue
			}
			for _, p := range whom(e) {
				note(people, p, got[i].InternalDate)
			}
		}
		rest = after(rest, got)
	}
	list := make([]correspondent, 0, len(people))
	for _, p := range people {
		list = append(list, *p)
	}
	slices.SortFunc(list, func(a, b correspondent) int {
		return cmp.Or(cmp.Compare(b.Times, a.Times), b.Last.Compare(a.Last), strings.Compare(a.Address, b.Address))
	})
	return list, nil
}

func note(people map[string]*correspondent, p person, at time.Time) {
	key := strings.ToLower(p.Address)
	if !strings.Contains(key, "@") {
		return
	}
	c := people[key]
	if c == nil {
		c = &correspondent{person: p}
		people[key] = c
	}
	if p.Name != "" {
		c.Name = p.Name
	}
	c.Times++
	if at.After(c.Last) {
		c.Last = at
	}
}

// contacts is the book of an account: those it writes to, the most frequent first, then those it added. What it says of them counts: their
// names, and who was taken out.
func (m *contactPages) contacts(ctx context.Context, account, sent int64) ([]correspondent, error) {
	written, err := m.books.of(ctx, account, sent)
	if err != nil {
		return nil, err
	}
	said, err := m.store.Contacts(ctx, account)
	if err != nil {
		return nil, err
	}
	byAddress := make(map[string]storage.AddressBookEntry, len(said))
	for _, c := range said {
		byAddress[c.Address] = c
	}
	out := make([]correspondent, 0, len(written)+len(said))
	for _, w := range written {
		key := strings.ToLower(w.Address)
		c, found := byAddress[key]
		delete(byAddress, key)
		if found && c.Hidden {
			continue
		}
		if c.Name != "" {
			w.Name = c.Name
		}
		out = append(out, w)
	}
	for _, c := range said {
		if _, left := byAddress[c.Address]; left && !c.Hidden {
			out = append(out, correspondent{person: person{c.Name, c.Address}})
		}
	}
	return out, nil
}
