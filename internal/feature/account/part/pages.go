package part

import (
	"cmp"
	"context"
	"embed"
	"html/template"
	"net/http"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/sidebar"
	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	mailpart "trivet/internal/mail/part"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

const (
	accessPath  = "/account/access"
	forwardPath = "/account/forward"
	// maxChanges limits the records of the audit log on the owner's page.
	maxChanges = 50
)

// ownPages shows users the view of their account, and lets them set their forward.
type ownPages struct {
	Accounts
	shell           *web.Shell
	access, forward *template.Template
}

func (p Accounts) mount(shell *web.Shell) error {
	own := ownPages{p, shell, shell.LazyPage(templates, "templates/access.html"), shell.LazyPage(templates, "templates/forward.html")}
	user := web.Access{Role: web.User, Edits: true}

	shell.AddSettings(sidebar.Account, sidebar.Link{Path: accessPath, Label: "entry.title"})
	shell.Mount("GET "+accessPath, user, own.showAccess)

	shell.AddSettings(sidebar.Incoming, sidebar.Link{Path: forwardPath, Label: "forward.title"})
	shell.Mount("GET "+forwardPath, user, own.showForward)
	shell.Mount("POST "+forwardPath, user, own.setForward)
	return nil
}

type accessPage struct {
	View
	Sections []feature.Section
	Changes  []auditRecord
}

type auditRecord struct {
	At                  time.Time
	By, Operation, Text string
}

func (p ownPages) showAccess(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	view, err := ViewOf(r.Context(), p.Store, v.Account)
	if err != nil {
		return err
	}

	changes, err := feature.Query(r.Context(), p.Store, `SELECT at, address, service, text FROM journal
		WHERE account_id = ? AND kind = ? AND outcome = 'done' ORDER BY id DESC LIMIT ?`,
		func(st *sqlite.Stmt) auditRecord {
			return auditRecord{engine.Millis(st.ColumnInt64(0)), st.ColumnText(1), st.ColumnText(2), st.ColumnText(3)}
		}, v.Account.ID, int64(storage.JournalChange), maxChanges)
	if err != nil {
		return err
	}

	return p.shell.Render(w, r, v, web.View{Title: "entry.title", Page: p.access, Data: accessPage{view, feature.Sections, changes}})
}

type forwardPage struct {
	storage.Forward
	Suspended  string
	Restricted []string // the groups behind the forward that refuse some senders
	Others     []string // the aliases and groups whose mail is forwarded too
	Fed        []feature.Dependent
	Saved      bool
	Problem    string
}

func (p ownPages) showForward(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	f, forwardErr := mailpart.CurrentForward(r.Context(), p.Store, v.Account)
	suspended, err := mailpart.SuspendedForward(r.Context(), p.Store, v.Account.ID)
	to, resolveErr := p.Store.Resolve(r.Context(), v.Account.Address)
	entries, entriesErr := entriesOf(r.Context(), p.Store, v.Account, feature.Addresses)
	fed, fedErr := feature.Fed(r.Context(), p.Store, v.Account)
	if err := cmp.Or(forwardErr, resolveErr, entriesErr, fedErr, err); err != nil {
		return err
	}

	page := forwardPage{Forward: f, Suspended: suspended, Restricted: reach.Restricted(to), Fed: fed, Saved: r.URL.Query().Has("done")}
	for _, e := range entries {
		if !slices.Contains(page.Others, e.Name) {
			page.Others = append(page.Others, e.Name)
		}
	}
	return p.shell.Render(w, r, v, web.View{Title: "forward.title", Page: p.forward, Data: page})
}

func (p ownPages) setForward(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	targets := web.Addresses(r.PostFormValue("targets"))
	f := storage.Forward{Address: v.Account.Address, Targets: targets, Keep: r.PostFormValue("keep") != ""}

	ctx := journal.WithActor(r.Context(), f.Address)
	_, err := p.change(ctx, f.Address, func(View) error {
		if err := cmp.Or(p.checkTargets(ctx, f), p.checkLoop(ctx, f)); err != nil {
			return err
		}
		return mailpart.SetForward(ctx, p.Store, f)
	})
	if err == nil {
		http.Redirect(w, r, forwardPath+"?done", http.StatusSeeOther)
		return nil
	}

	summary, more := v.Wrong(err)
	page := forwardPage{Forward: f, Problem: summary + " " + more}
	return p.shell.Render(w, r, v, web.View{Title: "forward.title", Page: p.forward, Data: page, Status: web.StatusOf(err), Refusal: err})
}

// checkTargets refuses a hosted target that takes no mail, such as a program's account.
func (p Accounts) checkTargets(ctx context.Context, f storage.Forward) error {
	for _, target := range f.Targets {
		if to, err := p.Store.Resolve(ctx, target); err == nil && to.Local && !to.Known() {
			return control.Invalid("forward "+f.Address, "%s takes no mail; choose another address", target)
		}
	}
	return nil
}
