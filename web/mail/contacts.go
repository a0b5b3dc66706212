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
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/query"
)

// Limits of the page of contacts.
const (
	contactsPage = 100     // of a page
	MaxVCards    = 1 << 30 // bytes of a file of them, with its photos
)

// addressBook is a page of contacts, by name.
type addressBook struct {
	Query   string
	People  []correspondent
	Total   int
	Page    int // from 1
	Pages   int
	Prefill person // of the form that adds one
	Done    string // what was done last: a key of the catalogue
	N       int
	Import  *bookImport // nil: no file was sent
}

// Back and Next are the pages beside this one; empty: there is none.
func (b *addressBook) Back() string { return b.at(b.Page - 1) }

// Next is the page behind this one.
func (b *addressBook) Next() string { return b.at(b.Page + 1) }

func (b *addressBook) at(page int) string {
	if page < 1 || page > b.Pages {
		return ""
	}
	return "/mail/contacts?" + url.Values{"q": {b.Query}, "page": {strconv.Itoa(page)}}.Encode()
}

// deedsOfBook are what can have been done to the book.
var deedsOfBook = map[string]string{"saved": "mail.contact-saved", "removed": "mail.contact-removed"}

// contactsShown shows the book.
func (m *contactPages) contactsShown(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	b := &addressBook{Done: deedsOfBook[r.URL.Query().Get("done")]}
	b.N, _ = strconv.Atoi(r.URL.Query().Get("n")) // 0 for what is no number
	return m.showContacts(w, r, v, b, "", http.StatusOK)
}

func (m *contactPages) showContacts(
	w http.ResponseWriter, r *http.Request, v *web.Visit, b *addressBook, problem string,
	status int,
) error {
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	all, err := m.contacts(r.Context(), v.Account.ID, f.With(storage.UseSent).ID)
	if err != nil {
		return err
	}
	q := r.URL.Query()
	b.Query = oneLine(q.Get("q"))
	all = matching(all, b.Query)
	slices.SortStableFunc(all, func(a, b correspondent) int {
		return cmp.Or(strings.Compare(message.Fold(a.Shown()), message.Fold(b.Shown())), strings.Compare(a.Address, b.Address))
	})
	b.Total, b.Pages = len(all), max(1, (len(all)+contactsPage-1)/contactsPage)
	page, err := strconv.Atoi(q.Get("page"))
	if err != nil {
		page = 1
	}
	b.Page = min(max(page, 1), b.Pages)
	b.People = all[(b.Page-1)*contactsPage : min(len(all), b.Page*contactsPage)]
	f.Contacts, f.Problem = b, problem
	return m.render(w, r, v, f, "mail.contacts", status)
}

// matching are those whose names or addresses have a text.
func matching(all []correspondent, text string) []correspondent {
	wanted := query.Fold(text)
	return slices.DeleteFunc(all, func(c correspondent) bool {
		return !strings.Contains(query.Fold(c.Name+" "+c.Address), wanted)
	})
}

// complete answers the form for writing with the contacts that fit what is typed, a line each: it has only the most frequent ones itself.
func (m *contactPages) complete(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	all, err := m.contacts(r.Context(), v.Account.ID, f.With(storage.UseSent).ID)
	if err != nil {
		return err
	}
	const most = 10
	found := matching(all, oneLine(r.URL.Query().Get("q")))
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	for _, c := range found[:min(len(found), most)] {
		_, _ = io.WriteString(w, oneLine(c.Typed())+"\n") // fails only when the client has gone away
	}
	return nil
}

// changeContacts keeps a contact, takes one out or reads a file of them.
func (m *contactPages) changeContacts(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	form, file, err := formFile(r)
	if err != nil {
		return err
	}
	typed := person{oneLine(form.Get("name")), strings.TrimSpace(form.Get("address"))}
	b, done := &addressBook{Prefill: typed}, "saved"
	switch do := form.Get("do"); {
	case do == "save":
		err = m.keepContacts(r, v, []person{typed}, false)
	case do == "remove":
		done, err = "removed", m.keepContacts(r, v, []person{typed}, true)
	case do == "import" || file != http.NoBody: // the button comes behind the file
		b.Import, err = m.importContacts(r, v, file)
		_, _ = io.Copy(io.Discard, r.Body) // browsers look at the answer when they have sent all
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
	http.Redirect(w, r, "/mail/contacts?"+url.Values{"done": {done}, "n": {"1"}}.Encode(), http.StatusSeeOther)
	return nil
}

// keepContacts notes names of addresses, or that these are not wanted in the book.
func (m *contactPages) keepContacts(r *http.Request, v *web.Visit, people []person, hidden bool) error {
	list := make([]storage.AddressBookEntry, len(people))
	for i, p := range people {
		a, err := mail.ParseAddress(p.Address)
		if err != nil {
			return web.Refusal(storage.KindInvalid, "mail.problem-contact")
		}
		list[i] = storage.AddressBookEntry{Address: strings.ToLower(a.Address), Name: cmp.Or(p.Name, a.Name), Hidden: hidden}
	}
	for some := range slices.Chunk(list, storage.MaxContactsAtOnce) {
		if err := m.store.SetContacts(r.Context(), v.Account.ID, some); err != nil {
			return err
		}
	}
	return nil
}

// exportContacts sends the book as vCards of the version that all programs read.
func (m *contactPages) exportContacts(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	all, err := m.contacts(r.Context(), v.Account.ID, f.With(storage.UseSent).ID)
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
