package sql

import (
	"context"
	"embed"
	"html/template"
	"net/http"
	"slices"
	"time"

	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

//go:embed assets
var assets embed.FS

// Limits of the console. What a program may ask is more: see [Server].
const (
	ConsoleTime  = 20 * time.Second // for a page, all its statements
	PageRows     = 100              // of a result on one page
	ChartRows    = 1000             // that a chart is drawn of
	FacetValues  = 12               // of one facet
	MaxFacets    = 6
	CountedRows  = 100_000                // rows of a table or result are counted up to here
	countTime    = 500 * time.Millisecond // and for so long
	facetTime    = 5 * time.Second        // for all facets of a page
	MaxQueryText = 48 << 10               // octets of a statement that is a URL; longer ones are sent as forms
)

// Catalogue is what the console needs of storage besides [Databases]; [storage.Store] is one.
type Catalogue interface {
	Databases
	Databases(ctx context.Context, dropped bool) ([]storage.Database, error)
	SavedQueries(ctx context.Context, account int64, database string) ([]storage.SavedQuery, error)
	SaveQuery(ctx context.Context, account int64, database, name, sql string) error
	RemoveSavedQuery(ctx context.Context, account int64, database, name string) error
	Note(e storage.JournalEntry)
}

// Freshness is how new what a node answers is.
type Freshness struct {
	Node   string
	Index  uint64        // of the log, up to which everything is in it
	Age    time.Duration // since the leader was last heard; 0 on the leader itself
	Leader bool
}

// Console is SQL for people: the pages below /sql. What is asked is the URL, so that it can be kept, sent and gone back to.
type Console struct {
	shell    *web.Shell
	store    Catalogue
	fresh    func() Freshness
	now      func() time.Time
	list     *template.Template
	page     *template.Template
	designer *template.Template
	queries  map[string][]NamedQuery

	files     Files
	transfer  *template.Template
	copies    copies
	maxImport int64
}

// NamedQuery is a question that a database comes with.
type NamedQuery struct {
	Name, SQL string            // the name is a key of the catalogue
	Params    map[string]string // what its parameters are at first
}

// NewConsole mounts the console on a shell. queries are the questions that come with databases, by their names.
func NewConsole(shell *web.Shell, store Catalogue, files Files, fresh func() Freshness, queries map[string][]NamedQuery) (*Console, error) {
	c := &Console{shell: shell, store: store, fresh: fresh, now: time.Now, queries: queries, files: files, copies: copies{own: map[int64]int{}}, maxImport: MaxImport}
	if err := shell.AddAssets(assets, "assets"); err != nil {
		return nil, err
	}
	c.list = shell.LazyPage(templates, "templates/databases.html")
	c.page = shell.LazyPage(templates, "templates/console.html", "templates/result.html",
		"templates/chart.html", "templates/schema.html", "templates/edit.html")
	c.transfer = shell.LazyPage(templates, "templates/files.html")
	c.designer = shell.LazyPage(templates, "templates/table.html")
	user := web.Access{Role: web.User}
	shell.Mount("GET /sql", user, c.showDatabases)
	shell.Mount("GET /sql/{database}", user, c.show)
	shell.Mount("POST /sql/{database}", user, c.write)
	shell.Mount("GET /sql/{database}/cell", user, c.cell)
	shell.Mount("POST /sql/{database}/saved", user, c.save)
	shell.Mount("GET /sql/{database}/dashboard", user, c.dashboard)
	shell.Mount("POST /sql/{database}/row", user, c.editRow)
	shell.Mount("GET /sql/{database}/table", user, c.newTable)
	shell.Mount("POST /sql/{database}/table", user, c.newTable)
	shell.Mount("GET /sql/{database}/files", user, c.showFiles)
	shell.Mount("POST /sql/{database}/files", web.Access{Role: web.User, Body: MaxImport + web.DefaultBody, Time: FileTime}, c.takeFile)
	shell.Mount("GET /sql/{database}/export", web.Access{Role: web.User, Time: FileTime}, c.export)
	shell.AddNav(web.NavItem{Path: "/sql", Label: "sql.title", Role: web.User})
	return c, nil
}

// shelf is a database as the list of them shows it.
type shelf struct {
	storage.Database
	May   string // read, write or own
	Views bool   // over mail
}

// Writes reports whether more than reading is allowed.
func (s shelf) Writes() bool { return s.May == "write" || s.May == "own" }

func (c *Console) showDatabases(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	shelves, err := c.shelves(r.Context(), v)
	if err != nil {
		return err
	}
	for i := range shelves {
		shelves[i].Grants = nil // a search would tell who else has one
	}
	return c.shell.Render(w, r, v, web.View{Title: "sql.title", Page: c.list, Data: shelves, Styles: []string{"sql.css"}})
}

// shelves are the databases that whoever visits may use.
func (c *Console) shelves(ctx context.Context, v *web.Visit) ([]shelf, error) {
	all, err := c.store.Databases(ctx, false)
	shelves := []shelf{{Database: storage.Database{Name: storage.MailDatabase}, May: "read", Views: true}}
	for _, d := range all {
		if may := privilegeOf(d, v.Account); may != "" {
			shelves = append(shelves, shelf{Database: d, May: may})
		}
	}
	return shelves, err
}

// shelf is one of them. KindNotFound: it was there until now.
func (c *Console) shelf(ctx context.Context, v *web.Visit, name string) (shelf, error) {
	shelves, err := c.shelves(ctx, v)
	if err != nil {
		return shelf{}, err
	}
	i := slices.IndexFunc(shelves, func(s shelf) bool { return s.Name == name })
	if i < 0 {
		return shelf{}, &storage.Error{Op: "open database " + name, Kind: storage.KindNotFound}
	}
	return shelves[i], nil
}

// privilegeOf is what an account may do with a database, for showing: storage decides.
func privilegeOf(d storage.Database, a storage.Account) string {
	if a.Admin || d.Owner == a.Address {
		return "own"
	}
	if i := slices.IndexFunc(d.Grants, func(g storage.DatabaseGrant) bool { return g.Address == a.Address }); i >= 0 {
		return d.Grants[i].Privilege
	}
	return ""
}

// open opens a session for whoever visits.
func (c *Console) open(ctx context.Context, v *web.Visit, database string, consistency storage.Consistency) (storage.SQLSession, error) {
	return c.store.OpenSQL(ctx, storage.SQLUser{AccountID: v.Account.ID, Admin: v.Account.Admin}, database, consistency)
}
