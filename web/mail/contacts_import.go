package mail

import (
	"cmp"
	"errors"
	"net/http"
	"net/mail"
	"strings"

	"trivet/format/contacts"
	"trivet/format/textfile"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/web"
)

// maxOddCards is how many cards with a problem are named.
const maxOddCards = 10_000

// bookImport is the result of an import. A card is imported if it brings an address or a name
// that is new, and skipped if it has no address that is valid.
type bookImport struct {
	people []person          // each address once
	seen   map[string]bool   // addresses of the file
	names  map[string]string // names in the address book, by address
	hidden map[string]bool   // addresses that were removed from the book

	Found, Imported, Already, Skipped int

	Odd     []contacts.Card // the first that are skipped or have a wrong address
	MoreOdd int

	Whole    bool     // the cards went into an address book, with all their fields
	Problems []string // of those, in English
}

// importContacts streams an address book, which photos can make too large for memory. It refuses
// a file of which only a part would fit.
func (m *Room) importContacts(
	r *http.Request, v *web.Visit, upload *web.Upload,
) (*bookImport, error) {
	if m.hasAddressBooks() {
		return m.importCards(r, v, upload)
	}

	kept, err := m.store.Contacts(r.Context(), v.Account.ID)
	if err != nil {
		return nil, err
	}
	in := &bookImport{seen: map[string]bool{}, names: map[string]string{}, hidden: map[string]bool{}}
	for _, c := range kept {
		in.names[c.Address], in.hidden[c.Address] = c.Name, c.Hidden
	}
	twice, done, err := textfile.Seekable(upload.File, "")
	if err != nil {
		return nil, err
	}
	defer done()

	switch err := contacts.Read(twice, upload.Charset(), in.add); {
	case errors.Is(err, contacts.ErrFormat), err == nil && len(in.people) == 0:
		return in, web.Refusal(storage.KindInvalid, "mail.problem-vcard")
	case err != nil:
		return nil, err
	}
	if err := m.saveContacts(r, v, in.people, false); err != nil {
		return nil, err
	}
	return in, nil
}

// importCards imports a file into the default address book.
func (m *Room) importCards(r *http.Request, v *web.Visit, upload *web.Upload) (*bookImport, error) {
	user := m.calendars.For(v.Account)
	book, err := user.Default(r.Context(), collection.Cards)
	if err != nil {
		return nil, err
	}

	done, err := user.Partial(upload.Fields.Has("partial")).Import(r.Context(), book.ID, upload.File, upload.Charset())
	return &bookImport{Whole: true, Found: done.Found, Imported: done.Saved(), Already: done.Unchanged, Skipped: done.Skipped,
		Problems: append(done.Problems, done.Notes...)}, err
}

func (in *bookImport) add(c contacts.Card) error {
	name := oneLine(c.Name)
	name = strings.Clone(strings.ToValidUTF8(name[:min(len(name), storage.MaxContactName)], ""))
	outcome := &in.Skipped
	for _, address := range c.Addresses {
		switch {
		case !isValidAddress(address):
			c.Problem = contacts.BadAddress
		case in.addAddress(name, address):
			outcome = &in.Imported
		case outcome == &in.Skipped:
			outcome = &in.Already
		}
	}
	in.Found++
	*outcome++
	switch {
	case len(in.names) > storage.MaxContacts:
		return web.Refusal(storage.KindOverQuota, "mail.problem-contacts-many", storage.MaxContacts)
	case c.Problem == "":
	case len(in.Odd) == maxOddCards:
		in.MoreOdd++
	default:
		in.Odd = append(in.Odd, contacts.Card{Line: c.Line, Name: name, Problem: c.Problem})
	}
	return nil
}

// addAddress reports whether an address changes the book, whose name stays if the file has none.
func (in *bookImport) addAddress(name, address string) bool {
	key := strings.ToLower(address)
	if in.seen[key] {
		return false
	}
	old, known := in.names[key]
	in.seen[key], in.names[key] = true, cmp.Or(name, old)
	in.people = append(in.people, person{in.names[key], address})
	return !known || in.hidden[key] || in.names[key] != old
}

func isValidAddress(address string) bool {
	const longest = 254 // RFC 5321, 4.5.3.1.3
	_, err := mail.ParseAddress(address)
	return err == nil && len(address) <= longest
}
