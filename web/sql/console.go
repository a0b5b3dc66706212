package sql

import (
	"context"
	"embed"
	"html/template"
	"slices"
	"time"

	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

//go:embed assets
var assets embed.FS

// Limits of the console. The limits for programs are higher; see [Server].
const (
	ConsoleTime = 20 * time.Second // for all statements of one page
	PageRows    = 100              // rows on one page
	ChartRows   = 1000             // rows in a chart
	FacetValues = 12               // values in one facet
	MaxFacets   = 6
	CountedRows = 100_000         // rows of a table or result are counted up to here
	facetTime   = 5 * time.Second // for all facets of a page
)

// countTime is the time limit for counting rows. Only tests change it.
var countTime = 500 * time.Millisecond

// Catalogue is the part of storage that the console uses, and the address of the sql listener.
type Catalogue interface {
	Databases
	Databases(ctx context.Context, dropped bool) ([]storage.Database, error)
	RemoveSavedQuery(ctx context.Context, account int64, database, name string) error
	Note(e storage.JournalEntry)
	CreateDatabaseIn(ctx context.Context, dialect, name, owner string, quota int64) (storage.Database, error)
	GrantDatabase(ctx context.Context, name, address, privilege string) (storage.Database, error)
	Mailboxes(ctx context.Context, account int64) ([]storage.Mailbox, error)
	SharedMailboxes(ctx context.Context, account int64, address string) ([]storage.Shared, error)
	UsesDatabases(ctx context.Context, account int64) (bool, error)
	// SQLAddress returns the name by which clients reach the server, and the port of its sql
	// listener, or 0 if that is off.
	SQLAddress() (host string, port int)
	TeamQueries(ctx context.Context, account int64, database string) ([]storage.TeamQuery, error)
	SaveTeamQuery(ctx context.Context, database string, q storage.TeamQuery) error
	Account(ctx context.Context, id int64) (storage.Account, error)
}

// Freshness describes how up to date a node's data is.
type Freshness struct {
	Node   string
	Index  uint64        // last applied log index
	Age    time.Duration // since the leader was last heard; 0 on the leader itself
	Leader bool
	Alone  bool // there is no other node, so every read is current
}

// Console serves the SQL pages under /sql. The query is part of the URL, so it can be bookmarked,
// shared and revisited. Its handlers run concurrently, each with its own SQL session. Call
// [Console.ScheduleBy] and [Console.RestoreBy] before it serves requests.
type Console struct {
	shell    *web.Shell
	store    Catalogue
	fresh    func() Freshness
	now      func() time.Time
	list     *template.Template
	page     *template.Template
	designer *template.Template
	sharing  *template.Template
	queries  map[string][]NamedQuery

	scheduler scheduler // may be nil

	files     Files
	transfer  *template.Template
	copies    transferSlots
	maxImport int64
}

// NamedQuery is a built-in query of a database.
type NamedQuery struct {
	Name, SQL string            // the name is a key of the catalogue
	Params    map[string]string // initial parameter values
}

// NewConsole mounts the console on a shell. queries holds the built-in queries, keyed by database
// name; those for mail in PostgreSQL's dialect have the key mail.postgresql.
func NewConsole(shell *web.Shell, store Catalogue, files Files, fresh func() Freshness, queries map[string][]NamedQuery) (*Console, error) {
	c := &Console{
		shell:     shell,
		store:     store,
		fresh:     fresh,
		now:       time.Now,
		queries:   queries,
		files:     files,
		copies:    transferSlots{own: map[int64]int{}},
		maxImport: MaxImport,
	}

	if err := shell.AddAssets(assets, "assets"); err != nil {
		return nil, err
	}

	c.list = shell.LazyPage(templates, "templates/databases.html")
	c.page = shell.LazyPage(templates, "templates/console.html", "templates/result.html",
		"templates/chart.html", "templates/schema.html", "templates/edit.html", "templates/preview.html")
	c.transfer = shell.LazyPage(templates, "templates/files.html")
	c.designer = shell.LazyPage(templates, "templates/table.html")
	c.sharing = shell.LazyPage(templates, "templates/access.html")

	user := web.Access{Role: web.User}
	shell.Mount("GET /sql", user, c.showDatabases)
	shell.Mount("POST /sql", web.Access{Role: web.Administrator}, c.createDatabase)
	shell.Mount("GET /sql/{database}", user, c.show)
	shell.Mount("POST /sql/{database}", user, c.write)
	shell.Mount("GET /sql/{database}/cell", user, c.cell)
	shell.Mount("GET /sql/{database}/names", user, c.showNames)
	shell.Mount("POST /sql/{database}/saved", user, c.save)
	shell.Mount("GET /sql/{database}/dashboard", user, c.dashboard)
	shell.Mount("POST /sql/{database}/row", user, c.editRow)
	shell.Mount("GET /sql/{database}/table", user, c.newTable)
	shell.Mount("POST /sql/{database}/table", user, c.newTable)
	shell.Mount("GET /sql/{database}/access", user, c.access)
	shell.Mount("POST /sql/{database}/access", user, c.access)
	shell.Mount("GET /sql/{database}/files", user, c.showFiles)
	shell.Mount("POST /sql/{database}/files", web.Access{Role: web.User, Body: MaxImport + web.DefaultBody, Time: FileTime}, c.importFile)
	shell.Mount("GET /sql/{database}/export", web.Access{Role: web.User, Time: FileTime}, c.export)

	c.addNavigation()
	shell.AddSearch(web.SearchSource{Label: "admin.databases", Icon: "database", Order: 4, Find: c.find})
	return c, nil
}

// databaseEntry is a database with the visitor's privilege on it.
type databaseEntry struct {
	storage.Database
	May   string // read, write or own
	Views bool   // it is the read-only mail database
}

// Writes reports whether the visitor may change the database.
func (d databaseEntry) Writes() bool { return d.May == "write" || d.May == "own" }

// databaseEntries returns the databases that the visitor may use.
func (c *Console) databaseEntries(ctx context.Context, v *web.Visit) ([]databaseEntry, error) {
	all, err := c.store.Databases(ctx, false)
	databaseEntries := []databaseEntry{{Database: storage.Database{Name: storage.MailDatabase}, May: "read", Views: true}}
	for _, d := range all {
		if may := privilegeOf(d, v.Account); may != "" {
			databaseEntries = append(databaseEntries, databaseEntry{Database: d, May: may})
		}
	}
	return databaseEntries, err
}

// databaseEntry returns the named database. It fails with KindNotFound if the database was just
// dropped or revoked.
func (c *Console) databaseEntry(ctx context.Context, v *web.Visit, name string) (databaseEntry, error) {
	databaseEntries, err := c.databaseEntries(ctx, v)
	if err != nil {
		return databaseEntry{}, err
	}

	i := slices.IndexFunc(databaseEntries, func(d databaseEntry) bool { return d.Name == name })
	if i < 0 {
		return databaseEntry{}, &storage.Error{Op: "open database " + name, Kind: storage.KindNotFound}
	}
	return databaseEntries[i], nil
}

// privilegeOf returns an account's privilege on a database. Storage enforces it for statements, but not for grants.
func privilegeOf(d storage.Database, a storage.Account) string {
	if a.Admin || d.Owner == a.Address {
		return "own"
	}
	if i := slices.IndexFunc(d.Grants, func(g storage.DatabaseGrant) bool { return g.Address == a.Address }); i >= 0 {
		return d.Grants[i].Privilege
	}
	return ""
}

// open opens an SQL session for the visitor.
func (c *Console) open(ctx context.Context, v *web.Visit, database string, consistency storage.Consistency) (storage.SQLSession, error) {
	return c.store.OpenSQL(ctx, sqlUserOf(v), database, consistency)
}

// openNewest is like open, for pages that also work without a majority; see [newestOrLocal].
func (c *Console) openNewest(ctx context.Context, v *web.Visit, database string) (storage.SQLSession, error) {
	return newestOrLocal(func(consistency storage.Consistency) (storage.SQLSession, error) {
		return c.open(ctx, v, database, consistency)
	})
}

// sqlUserOf returns the user as whom a visitor's own statements run.
func sqlUserOf(v *web.Visit) storage.SQLUser {
	return storage.SQLUser{AccountID: v.Account.ID, Admin: v.Account.Admin, Mail: true, AtOnce: true}
}
