package sql

import (
	"context"
	"net/http"
	"strings"
	"time"

	"trivet/storage"
	"trivet/web"
)

// databasesPage lists the visitor's databases, with the form for a new one.
type databasesPage struct {
	Databases              []databaseEntry
	Tables                 func(database string) []string // is called only for the databases that are shown
	Name, Dialect, Problem string
	refusal                error
}

func (c *Console) showDatabases(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	return c.renderDatabases(w, r, v, databasesPage{}, http.StatusOK)
}

func (c *Console) renderDatabases(w http.ResponseWriter, r *http.Request, v *web.Visit, p databasesPage, status int) (err error) {
	if p.Databases, err = c.databaseEntries(r.Context(), v); err != nil {
		return err
	}

	for i := range p.Databases {
		p.Databases[i].Grants = nil // a search of the list would reveal other users' grants
	}

	ctx, cancel := context.WithTimeout(r.Context(), cardsTime)
	defer cancel()
	p.Tables = func(database string) []string { return c.firstTables(ctx, v, database) }

	return c.shell.Render(w, r, v, web.View{Title: "sql.title", Page: c.list, Data: p, Status: status, Refusal: p.refusal, Styles: []string{"sql.css"}})
}

const (
	cardTables = 8           // that a database's card names
	cardsTime  = time.Second // for the tables of all cards
)

// firstTables returns the first names of a database's tables, and "…" if it has more or cannot be read in time.
func (c *Console) firstTables(ctx context.Context, v *web.Visit, database string) (names []string) {
	const more = "…"
	if ctx.Err() != nil {
		return []string{more}
	}

	session, err := c.open(ctx, v, database, storage.ConsistencyLocal)
	if err != nil {
		return []string{more}
	}
	defer session.Close()

	s, err := readSchema(ctx, session)
	if err != nil {
		return []string{more}
	}
	for i, t := range s.Tables {
		if i == cardTables {
			return append(names, more)
		}
		names = append(names, t.Label())
	}
	return names
}

// createDatabase creates a database that the visiting administrator owns, and opens it.
func (c *Console) createDatabase(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	p := databasesPage{Name: strings.TrimSpace(r.PostFormValue("name")), Dialect: r.PostFormValue("dialect")}
	_, err := c.store.CreateDatabaseIn(r.Context(), p.Dialect, p.Name, v.Account.Address, 0)
	if err == nil {
		c.audit(v, "database.create", p.Name, "done")
		http.Redirect(w, r, query{Database: p.Name}.url(), http.StatusSeeOther)
		return nil
	}
	if web.StatusOf(err) == http.StatusInternalServerError {
		return err
	}

	problem, detail := v.Wrong(err)
	p.Problem = problem + " " + detail
	p.refusal = err
	return c.renderDatabases(w, r, v, p, web.StatusOf(err))
}

// audit records a change of a database in the audit log.
func (c *Console) audit(v *web.Visit, operation, database, outcome string) {
	c.store.Note(storage.JournalEntry{Kind: storage.JournalChange, Node: c.fresh().Node, Account: v.Account.ID,
		Address: v.Account.Address, Service: operation, Outcome: outcome, Text: database})
}
