package sql

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/web"
)

// accessPage shows who may use a database.
type accessPage struct {
	databaseEntry
	Form    storage.DatabaseGrant  // as typed
	Changed *storage.DatabaseGrant // the grant that was just set, with an empty privilege if it has ended
	Former  string                 // its privilege before
	Problem string
}

// Privileges returns the choices of the form.
func (accessPage) Privileges() []string { return []string{"read", "write", "own"} }

// ownedDatabase returns a database on which the visitor may grant access.
func (c *Console) ownedDatabase(ctx context.Context, v *web.Visit, name string) (databaseEntry, error) {
	d, err := c.databaseEntry(ctx, v, name)
	if err == nil && d.May != "own" {
		return databaseEntry{}, web.Refusal(storage.KindDenied, "sql.access-denied")
	}
	return d, err
}

// access shows the grants of a database to its owners, after setting or ending the one of a posted form.
func (c *Console) access(w http.ResponseWriter, r *http.Request, v *web.Visit) (err error) {
	var p accessPage
	if p.databaseEntry, err = c.ownedDatabase(r.Context(), v, r.PathValue("database")); err != nil {
		return err
	}

	view := web.View{Title: "sql.access", Page: c.sharing, Data: &p}
	if r.Method == http.MethodPost {
		p.Form = storage.DatabaseGrant{Address: web.Address(r.PostFormValue("address")), Privilege: r.PostFormValue("privilege")}
		view.Refusal = c.grant(r.Context(), v, &p, r.PostForm["undoes"])
	}

	if view.Refusal != nil {
		if view.Status = web.StatusOf(view.Refusal); view.Status == http.StatusInternalServerError {
			return view.Refusal
		}
		problem, detail := v.Wrong(view.Refusal)
		p.Problem = problem + " " + detail
	}
	if privilegeOf(p.Database, v.Account) != "own" { // the visitor has given up their own access
		http.Redirect(w, r, "/sql", http.StatusSeeOther)
		return nil
	}
	return c.shell.Render(w, r, v, view)
}

// grant stores the form of a page, and updates the page. For an Undo, undoes has the privilege that it takes back.
func (c *Console) grant(ctx context.Context, v *web.Visit, p *accessPage, undoes []string) error {
	local, domain, err := storage.CanonicalAddress(p.Form.Address)
	if err != nil {
		return web.Refusal(storage.KindInvalid, "sql.access-unknown", p.Form.Address)
	}

	wanted := storage.DatabaseGrant{Address: local + "@" + domain, Privilege: p.Form.Privilege}
	if strings.EqualFold(wanted.Address, p.Owner) {
		return web.Refusal(storage.KindInvalid, "sql.access-is-owner", p.Owner)
	}
	if i := slices.IndexFunc(p.Grants, func(g storage.DatabaseGrant) bool { return g.Address == wanted.Address }); i >= 0 {
		p.Former = p.Grants[i].Privilege
	}
	if undoes != nil && undoes[0] != p.Former {
		p.Form = storage.DatabaseGrant{}
		return web.Refusal(storage.KindExists, "sql.access-changed", wanted.Address)
	}

	after, err := c.store.GrantDatabase(ctx, p.Name, wanted.Address, wanted.Privilege)
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return web.Refusal(storage.KindInvalid, "sql.access-unknown", p.Form.Address)
	}
	if err != nil {
		return err
	}

	operation := "database.grant"
	if wanted.Privilege == "" {
		operation = "database.revoke"
	}
	c.audit(v, operation, strings.TrimSpace(p.Name+" "+wanted.Address+" "+wanted.Privilege), "done")

	p.Database, p.Changed, p.Form = after, &wanted, storage.DatabaseGrant{}
	return nil
}
