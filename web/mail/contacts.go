package mail

import (
	"cmp"
	"io"
	"net/http"
	"net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"trivet/format/contacts"
	"trivet/internal/base/match"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/query"
)

// Limits of the page of contacts.
const (
	contactsPage = 100     // contacts on a page
	MaxVCards    = 1 << 30 // bytes of an imported file, with its photos
)

// addressBook is a page of contacts, by name.
type addressBook struct {
	Query   string
	People  []correspondent
	Total   int
	Page    int // from 1
	Pages   int
	Prefill person // for the form that adds a contact
	Done    string // the key of the text that reports the last action
	N       int
	Import  *bookImport // nil: no file was sent
}

// Back returns the path of the previous page, or "".
func (b *addressBook) Back() string { return b.at(b.Page - 1) }

// Next returns the path of the next page, or "".
func (b *addressBook) Next() string { return b.at(b.Page + 1) }

func (b *addressBook) at(page int) string {
	if page < 1 || page > b.Pages {
		return ""
	}
	return "/mail/contacts?" + url.Values{"q": {b.Query}, "page": {strconv.Itoa(page)}}.Encode()
}

// contactResults has the key of the text for the result of each action.
var contactResults = map[string]string{"saved": "mail.contact-saved", "removed": "mail.contact-removed"}

// hasAddressBooks reports whether the pages below /contacts replace the webmail's own list.
func (m *Room) hasAddressBooks() bool { return m.calendars != nil }

func (m *Room) listContacts(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	browser := strings.Contains(r.Header.Get("Accept"), "text/html") // a script keeps the released page
	if browser && m.hasAddressBooks() && m.calendars.Adopted(r.Context(), v.Account.ID) {
		return redirect(w, r, "/contacts?"+r.URL.RawQuery)
	}

	b := &addressBook{Done: contactResults[r.URL.Query().Get("done")]}
	b.N, _ = strconv.Atoi(r.URL.Query().Get("n")) // 0 if it is malformed
	return m.showContacts(w, r, v, b, "", http.StatusOK)
}

func (m *Room) showContacts(
	w http.ResponseWriter, r *http.Request, v *web.Visit, b *addressBook, problem string,
	status int,
) error {
	all, err := m.addressBook(r.Context(), v)
	if err != nil {
		return err
	}
	q := r.URL.Query()
	b.Query = oneLine(q.Get("q"))
	all = matching(all, b.Query)
	slices.SortStableFunc(all, func(a, b correspondent) int {
		return cmp.Or(strings.Compare(message.Fold(a.Shown()), message.Fold(b.Shown())),
			strings.Compare(a.Address, b.Address))
	})
	b.Total, b.Pages = len(all), max(1, (len(all)+contactsPage-1)/contactsPage)
	page, err := strconv.Atoi(q.Get("page"))
	if err != nil {
		page = 1
	}
	b.Page = min(max(page, 1), b.Pages)
	b.People = all[(b.Page-1)*contactsPage : min(len(all), b.Page*contactsPage)]
	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	p.Contacts, p.Problem = b, problem
	return m.render(w, r, v, p, "mail.contacts", status)
}

// matching returns the contacts whose name or address contains a text.
func matching(all []correspondent, text string) []correspondent {
	wanted := query.Fold(text)
	return slices.DeleteFunc(all, func(c correspondent) bool {
		return !strings.Contains(query.Fold(c.Name+" "+c.Address), wanted)
	})
}

// complete sends the contacts that match what is being typed, one on each line. The compose form
// includes only the most frequent ones.
func (m *Room) complete(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	all, err := m.completions(r.Context(), v)
	if err != nil {
		return err
	}
	const maxMatches = 10
	found := match.Best(match.New(r.URL.Query().Get("q")), all,
		func(c correspondent) string { return c.Name + " " + c.Address })
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	for _, c := range found[:min(len(found), maxMatches)] {
		_, _ = io.WriteString(w, oneLine(c.Typed())+"\n") // fails only when the client has gone away
	}
	return nil
}

// changeContacts saves or removes a contact, or imports a file.
func (m *Room) changeContacts(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	upload, err := web.ReadUpload(r)
	if err != nil {
		return err
	}
	form := upload.Fields
	typed := person{oneLine(form.Get("name")), strings.TrimSpace(form.Get("address"))}
	b, done := &addressBook{Prefill: typed}, "saved"
	switch do := form.Get("do"); {
	case do == "save":
		err = m.saveContacts(r, v, []person{typed}, false)
	case do == "remove":
		q := web.Question{Text: typed.Shown() + ": " + v.T("mail.delete-confirm"), Button: "mail.remove", Back: r.URL.Path}
		if err := web.Ask(r, q); err != nil {
			return err
		}
		done, err = "removed", m.saveContacts(r, v, []person{typed}, true)
	case do == "import" || upload.File != http.NoBody: // the button follows the file in the form
		b.Import, err = m.importContacts(r, v, upload)
		err = upload.AskCharset(r, r.URL.Path, err)
		_, _ = io.Copy(io.Discard, r.Body) // browsers read the response only after sending everything
	default:
		err = &storage.Error{Op: "change contacts", Kind: storage.KindInvalid}
	}
	switch storage.KindOf(err) {
	case storage.KindInvalid, storage.KindTooLarge, storage.KindOverQuota:
		if err != nil {
			problem, _ := v.Wrong(err)
			return m.showContacts(w, r, v, b, problem, http.StatusUnprocessableEntity)
		}
	}
	if err != nil {
		return err
	}
	if b.Import != nil {
		return m.showContacts(w, r, v, b, "", http.StatusOK)
	}
	return redirect(w, r, "/mail/contacts?"+url.Values{"done": {done}, "n": {"1"}}.Encode())
}

// saveContacts stores contacts, or hides their addresses from the address book.
func (m *Room) saveContacts(
	r *http.Request, v *web.Visit, all []person, hidden bool,
) error {
	list := make([]storage.AddressBookEntry, len(all))
	for i, p := range all {
		a, err := mail.ParseAddress(p.Address)
		if err != nil {
			return web.Refusal(storage.KindInvalid, "mail.problem-contact")
		}
		list[i] = storage.AddressBookEntry{Address: strings.ToLower(a.Address),
			Name: cmp.Or(p.Name, a.Name), Hidden: hidden}
	}
	for some := range slices.Chunk(list, storage.MaxContactsAtOnce) {
		if err := m.store.SetContacts(r.Context(), v.Account.ID, some); err != nil {
			return err
		}
	}
	return nil
}

// exportContacts sends the address book in the version of vCard that all programs read.
func (m *Room) exportContacts(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	all, err := m.addressBook(r.Context(), v)
	if err != nil {
		return err
	}
	serveFile(w.Header(), "contacts.vcf", "text/vcard; charset=utf-8")
	for _, c := range all {
		card := contacts.New("", oneLine(c.Shown()))
		card.SetText("EMAIL", c.Address)
		if _, err := w.Write(card.Bytes()); err != nil {
			return nil // the client has gone away
		}
	}
	return nil
}
