package collections

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strconv"
	"time"

	"trivet/dav/migrate"
	"trivet/groupware"
	"trivet/internal/base/sidebar"
	"trivet/storage/collection"
	"trivet/web"
)

//go:embed templates assets
var files embed.FS

const (
	maxUpload    = 1 << 30 // an address book with its photos
	transferTime = 15 * time.Minute
	maxVersions  = 30 // offered for restoring
)

// Config holds the dependencies of the settings pages.
type Config struct {
	Shell   *web.Shell
	Service *groupware.Service
	// Transport reaches the servers that users import from.
	Transport http.RoundTripper
}

// settings serves the pages below /calendar/settings or /contacts/settings.
type settings struct {
	Config
	template *template.Template
	Room     string
	Kinds    []collection.Kind
	protocol migrate.Protocol
}

// Mount adds the settings pages and the style sheet colors.css.
func Mount(cfg Config) error {
	t := cfg.Shell.LazyPage(files, "templates/*.html")
	calendars := []collection.Kind{collection.Events, collection.Tasks}
	for _, s := range []*settings{
		{cfg, t, "calendar", calendars, migrate.CalDAV},
		{cfg, t, "contacts", []collection.Kind{collection.Cards}, migrate.CardDAV},
	} {
		s.mount("GET", "", 0, (*page).show)
		s.mount("POST", "", 0, (*page).add)
		s.mount("GET", "/{id}", 0, (*page).show)
		s.mount("POST", "/{id}", 0, (*page).change)
		s.mount("GET", "/{id}/export", 0, (*page).export)
		s.mount("POST", "/{id}/import", maxUpload, (*page).importFile)
	}
	cfg.Shell.AddSettings(sidebar.Groupware,
		sidebar.Link{Path: "/calendar/settings", Label: "calendar.settings"},
		sidebar.Link{Path: "/contacts/settings", Label: "contacts.settings"})
	return cfg.Shell.AddAssets(files, "assets")
}

// Base returns the path of the list of collections.
func (s *settings) Base() string { return "/" + s.Room + "/settings" }

func (s *settings) mount(method, path string, body int64, h func(*page) error) {
	access := web.Access{Role: web.User, Body: body, Time: transferTime, Edits: body == 0}
	serve := func(q *Request) (err error) {
		p := &page{settings: s, Request: q, Palette: palette}
		if id := q.PathValue("id"); id != "" {
			if p.One, err = q.Find(id, s.Kinds...); err != nil {
				return err
			}
		}
		err = h(p)
		if _, asks := errors.AsType[*web.Question](err); err != nil && !asks && method == "POST" {
			return p.render(err)
		}
		return err
	}
	s.Shell.Mount(method+" "+s.Base()+path, access, Handler(s.Service, serve, s.Kinds...))
}

// page lists the collections, or shows one.
type page struct {
	*settings
	*Request
	One      Shown
	Palette  []Color
	Shares   []collection.Share
	Wider    []collection.Share // by which the grantee of the form keeps more access
	Versions []collection.Version
	Imported *groupware.Imported
	Refusal  string
	// Receiving is the calendar that receives invitations.
	Receiving groupware.Collection
}

// Manages reports whether the visitor may share the collection.
func (p *page) Manages() bool { return p.One.Access >= collection.Manage }

// Origin returns the origin for devices. It is always HTTPS, possibly through a proxy.
func (p *page) Origin() string { return "https://" + p.Visit.PublicHost() }

// SecretLink returns the collection's public URL.
func (p *page) SecretLink() string { return p.Origin() + groupware.LinkPath(p.One.Link) }

func (p *page) show() error { return p.render(nil) }

func (p *page) render(refused error) error {
	status, text, err := p.Refuse(refused)
	p.Refusal = text
	if err == nil && p.Manages() {
		p.Shares, err = p.User.Shares(p.Context(), p.One.ID)
	}
	if err == nil && p.One.Kind == collection.Events {
		p.Receiving, err = p.User.InvitationCalendar(p.Context())
	}
	if err == nil && p.One.Own() && p.One.Writable() {
		p.Versions, err = p.User.Versions(p.Context(), p.One.ID)
		p.Versions = p.Versions[:min(len(p.Versions), maxVersions)]
	}
	if err != nil {
		return err
	}
	return p.Shell.Render(p.Writer, p.Request.Request, p.Visit, web.View{Page: p.template, Data: p,
		Title: p.Room + ".settings", Status: status, Refusal: refused, Styles: []string{"colors.css"},
		Modules: []string{"save.js"}})
}

func (p *page) saved(id int64, err error) error {
	return p.Redirect(fmt.Sprintf("%s/%d?saved=1", p.Base(), id), err)
}

func (p *page) add() error {
	properties := map[string]string{collection.PropertyColor: unusedColor(p.Collections).Value}
	named := func(k collection.Kind) bool { return k.String() == p.Text("do") }
	switch kind := slices.IndexFunc(p.Kinds, named); {
	case p.Text("do") == "pull":
		return p.pull()
	case p.Text("do") == "subscribe":
		c, err := p.User.Subscribe(p.Context(), p.Text("feed"), properties)
		return p.saved(c.ID, err)
	case kind >= 0 && p.Text("name") != "":
		properties[collection.PropertyName] = p.Text("name")
		c, err := p.User.Create(p.Context(), p.Kinds[kind], "", properties)
		return p.saved(c.ID, err)
	}
	return Invalid("collection.no-name")
}

var levels = map[string]collection.Access{
	"read": collection.Read, "write": collection.Write, "manage": collection.Manage,
}

func (p *page) change() (err error) {
	ctx, id := p.Context(), p.One.ID
	switch do := p.Text("do"); do {
	case "save":
		err = p.User.SetProperties(ctx, id, p.properties())
	case "invitations":
		err = p.User.SetInvitationCalendar(ctx, id)
	case "share":
		return p.share()
	case "publish", "unpublish":
		_, err = p.User.Publish(ctx, id, do == "publish")
	case "refresh":
		err = p.User.Refresh(ctx, id)
	case "revert":
		version, _ := strconv.ParseInt(p.Text("version"), 10, 64) // 0 is not found
		err = p.User.Revert(ctx, id, version)
	case "remove":
		silent := p.Text("silent") != ""
		return p.Redirect(p.Base(),
			p.User.RemoveWith(ctx, id, groupware.Removal{NoCancel: silent, NoReply: silent}))
	default:
		err = web.ErrNotFound
	}
	return p.saved(id, err)
}

// share changes one share, and says so if its grantee keeps more access by others.
func (p *page) share() error {
	with, access := web.Address(p.Text("with")), levels[p.Text("access")]
	err := p.User.Share(p.Context(), p.One.ID, with, access)
	if err == nil {
		p.Wider, err = p.User.WiderShares(p.Context(), p.One.ID, with, access)
	}
	if err == nil && len(p.Wider) > 0 {
		return p.render(nil)
	}
	return p.saved(p.One.ID, err)
}

// properties returns the properties from the form. A colour set by a device is kept unless the user
// picked another.
func (p *page) properties() map[string]string {
	all := map[string]string{collection.PropertyName: cmp.Or(p.Text("name"), p.One.Name())}
	if color := p.Text("color"); color != "" && color != p.One.Color.Value {
		all[collection.PropertyColor] = color
	}
	if p.One.Own() && p.One.Kind == collection.Events {
		all[collection.PropertyZone] = p.Text("zone")
		all[collection.PropertyTransparent] = p.Text("transparent")
	}
	return all
}
