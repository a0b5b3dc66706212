package site

import (
	"cmp"
	"context"
	"fmt"
	"regexp"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature/level"
	"trivet/storage/engine"
)

// maxHosts bounds the host names of an environment.
const maxHosts = 50

var validName = regexp.MustCompile(`^[a-z][a-z0-9-]{0,39}$`)

const nameHint = "a name must begin with a letter and have up to 40 characters of a-z, 0-9 and -"

// Change is a change of a site's settings. Nil fields stay unchanged.
type Change struct {
	Site  int64   `cbor:"1,keyasint"`
	Rules *string `cbor:"2,keyasint"`
	// Environment is the environment whose Hosts and Public change. A new one is created if Hosts
	// is given.
	Environment string   `cbor:"3,keyasint"`
	Hosts       []string `cbor:"4,keyasint"` // in canonical form
	Public      *bool    `cbor:"5,keyasint"`
}

type (
	createSite struct {
		Name    string   `cbor:"1,keyasint"`
		Hosts   []string `cbor:"2,keyasint"`
		Rules   string   `cbor:"3,keyasint"`
		Created int64    `cbor:"4,keyasint,omitempty"` // 0: now
		Private bool     `cbor:"5,keyasint,omitempty"`
	}
	removeSite struct {
		Site int64 `cbor:"1,keyasint"`
	}
	setSiteSetting struct {
		Name  string `cbor:"1,keyasint"`
		Value string `cbor:"2,keyasint"`
	}
)

// Create creates a site whose production environment has the given host names.
func (s *Store) Create(ctx context.Context, name string, hosts []string, rules string) error {
	return s.create(ctx, createSite{Name: name, Hosts: hosts, Rules: rules})
}

// Recreate is like [Store.Create] for a site from a backup. The site keeps its time of creation,
// which tells it from other sites that have had its name.
func (s *Store) Recreate(ctx context.Context, old *Site) error {
	e := cmp.Or(old.Environment(Production), &Environment{})
	return s.create(ctx, createSite{old.Name, e.Hosts, old.Rules, old.Created.UnixMilli(), !e.Public})
}

func (s *Store) create(ctx context.Context, b createSite) error {
	if !validName.MatchString(b.Name) {
		return engine.Fail("add site "+engine.Quote(b.Name), engine.KindInvalid, nameHint)
	}
	return s.engine.Decide(ctx, kindCreate, b)
}

// Layout implements [engine.Layered]. Layout 2 recreates a site.
func (b createSite) Layout() uint8 {
	if b.Created != 0 {
		return 2
	}
	return 1
}

// Configure applies a change atomically.
func (s *Store) Configure(ctx context.Context, c Change) error {
	return s.engine.Decide(ctx, kindConfigure, c)
}

// Remove removes a site and drops its databases.
func (s *Store) Remove(ctx context.Context, site int64) error {
	return s.engine.Decide(ctx, kindRemove, removeSite{site})
}

// SetSetting sets one of [Catalogue.Settings].
func (s *Store) SetSetting(ctx context.Context, name, value string) error {
	return s.engine.Decide(ctx, kindSetSetting, setSiteSetting{name, value})
}

// Require returns an error unless the site exists and has the environment.
func Require(t *engine.Tx, site int64, environment string) error {
	found, err := t.DB.Row("SELECT 1 FROM site_environment WHERE site_id = ? AND name = ?", nil,
		site, environment)
	if err == nil && !found {
		err = engine.Fail("find the site's "+environment, engine.KindNotFound, seeList)
	}
	return err
}

// integer returns the first column of a query's first row, or 0 if there is none.
func integer(c *engine.Conn, sql string, args ...any) (n int64, err error) {
	_, err = c.Row(sql, func(st *sqlite.Stmt) { n = st.ColumnInt64(0) }, args...)
	return n, err
}

func applyCreate(t *engine.Tx, b createSite) (any, error) {
	id := t.NewID()
	n, err := t.DB.Exec("INSERT OR IGNORE INTO site VALUES (?, ?, ?, ?, 0, ?)",
		id, b.Name, b.Rules, cmp.Or(b.Created, t.At), level.Now(t))
	if err != nil {
		return nil, err
	}
	if n == 0 {
		return nil, engine.Fail("add site "+engine.Quote(b.Name), engine.KindExists, seeList)
	}
	if err := setHosts(t, id, Production, b.Hosts); err != nil || !b.Private {
		return nil, err
	}
	return applyConfigure(t, Change{Site: id, Environment: Production, Public: new(false)})
}

func applyConfigure(t *engine.Tx, b Change) (any, error) {
	err := Require(t, b.Site, Production)
	if err == nil && b.Rules != nil {
		_, err = t.DB.Exec("UPDATE site SET rules = ? WHERE id = ?", *b.Rules, b.Site)
	}
	if err == nil && len(b.Hosts) > 0 {
		err = setHosts(t, b.Site, b.Environment, b.Hosts)
	}
	if err != nil || b.Public == nil {
		return nil, err
	}
	if err := Require(t, b.Site, b.Environment); err != nil {
		return nil, err
	}
	_, err = t.DB.Exec("UPDATE site_environment SET public = ? WHERE site_id = ? AND name = ?",
		*b.Public, b.Site, b.Environment)
	return nil, err
}

func setHosts(t *engine.Tx, site int64, environment string, hosts []string) error {
	if len(hosts) == 0 || len(hosts) > maxHosts {
		return engine.Fail("set host names", engine.KindInvalid,
			fmt.Sprintf("give 1 to %d host names with --host", maxHosts))
	}
	if _, err := t.DB.Exec("INSERT OR IGNORE INTO site_environment VALUES (?, ?, ?, 0)",
		site, environment, environment == Production); err != nil {
		return err
	}
	if _, err := t.DB.Exec("DELETE FROM site_host WHERE site_id = ? AND environment = ?",
		site, environment); err != nil {
		return err
	}
	for position, host := range hosts {
		n, err := t.DB.Exec("INSERT OR IGNORE INTO site_host VALUES (?, ?, ?, ?)",
			host, site, environment, position)
		if err != nil {
			return err
		}
		if n == 0 {
			return engine.Fail("add host name "+engine.Quote(host), engine.KindExists, seeList)
		}
	}
	return nil
}

func applyRemove(t *engine.Tx, b removeSite) (any, error) {
	if err := Require(t, b.Site, Production); err != nil {
		return nil, err
	}
	return nil, recordRemoval(t, b.Site, func() error { return dropSite(t, b.Site) })
}

func dropSite(t *engine.Tx, id int64) error {
	if err := engine.Emit(t, Removed{id}); err != nil {
		return err
	}
	if err := dropDatabases(t, id); err != nil {
		return err
	}
	if err := dropDeployments(t, id); err != nil {
		return err
	}
	err := t.DeleteRows("site_id", id,
		"site_release", "site_host", "site_environment", "site_role", "site_token")
	if err != nil {
		return err
	}
	return t.DeleteRows("id", id, "site")
}

func applySetSetting(t *engine.Tx, b setSiteSetting) (any, error) {
	_, err := t.DB.Exec("INSERT OR REPLACE INTO site_setting VALUES (?, ?)", b.Name, b.Value)
	return nil, err
}
