package contacts

import (
	"cmp"
	"context"
	"embed"
	"html/template"
	"net/mail"

	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/web"
	"trivet/web/collections"
)

//go:embed templates assets
var files embed.FS

// maxForm is well above maxPhoto, so that an oversized photo gets an error beside the form.
const maxForm = 16 << 20

// Store reads and writes an account's known and dismissed addresses.
type Store interface {
	Contacts(ctx context.Context, account int64) ([]storage.AddressBookEntry, error)
	SetContacts(ctx context.Context, account int64, contacts []storage.AddressBookEntry) error
}

// Config holds the dependencies of the contacts pages.
type Config struct {
	Shell   *web.Shell
	Service *groupware.Service
	Store   Store
	// Correspondents returns the people an account exchanges mail with, closest first.
	Correspondents func(ctx context.Context, account int64) ([]mail.Address, error)
	Index          *Index // shared with the calendar; nil: the pages have their own
}

type handlers struct {
	Config
	template *template.Template
}

// Mount adds the pages below /contacts. Package collections provides their settings pages.
func Mount(cfg Config) error {
	t := cfg.Shell.LazyPage(files, "templates/*.html")
	cfg.Index = cmp.Or(cfg.Index, &Index{})
	m := &handlers{Config: cfg, template: t}
	for pattern, h := range map[string]func(*page) error{
		"GET /contacts":             (*page).show,
		"GET /contacts/edit":        (*page).showEditor,
		"POST /contacts/edit":       (*page).save,
		"POST /contacts/delete":     (*page).delete,
		"POST /contacts/undo":       (*page).undo,
		"GET /contacts/photo":       (*page).photo,
		"GET /contacts/card.vcf":    (*page).download,
		"POST /contacts/group":      (*page).saveGroup,
		"GET /contacts/duplicates":  (*page).showDuplicates,
		"POST /contacts/duplicates": (*page).merge,
		"GET /contacts/suggested":   (*page).showSuggested,
		"POST /contacts/suggested":  (*page).decide,
	} {
		cfg.Shell.Mount(pattern, web.Access{Role: web.User, Body: maxForm}, m.handler(h))
	}
	cfg.Shell.AddNav(
		web.NavItem{Path: "/contacts", Label: "contacts.title", Role: web.User, First: true})
	cfg.Shell.AddSearch(web.SearchSource{Label: "contacts.title", Icon: "person", Order: 1, Find: m.find,
		Commands: []web.NavItem{{Path: "/contacts/edit", Label: "contacts.new", First: true}}})
	return cfg.Shell.AddAssets(files, "assets")
}

func (m *handlers) handler(h func(*page) error) web.Handler {
	return collections.Handler(m.Service, func(q *collections.Request) error {
		p, err := m.newPage(q)
		if err != nil {
			return err
		}
		return h(p)
	}, collection.Cards)
}
