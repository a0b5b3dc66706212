package sql

import (
	"context"
	"net/http"
	"strings"

	"trivet/internal/base/sidebar"
	"trivet/web"
)

func (c *Console) addNavigation() {
	c.shell.AddNav(web.NavItem{Path: "/sql", Label: "sql.title", Role: web.User, Unless: c.onlyMail})
	c.shell.AddSettings(sidebar.Advanced, sidebar.Link{Path: "/sql/mail", Label: "settings.mail-sql"})
	c.shell.AddSideBar(c.sideBar)
}

// onlyMail reports whether the visitor has no database except the views of their mail.
func (c *Console) onlyMail(v *web.Visit) bool {
	if v.Account.Admin {
		return false
	}
	uses, err := c.store.UsesDatabases(context.Background(), v.Account.ID)
	return err == nil && !uses
}

// sideBar lists the pages of the database that a request is for.
func (c *Console) sideBar(r *http.Request, v *web.Visit) []sidebar.Group {
	rest, ours := strings.CutPrefix(r.URL.Path, "/sql/")
	if !ours {
		return nil
	}

	name, _, _ := strings.Cut(rest, "/")
	d, err := c.databaseEntry(r.Context(), v, name)
	if err != nil {
		return nil // the page reports it
	}

	base := "/sql/" + name
	owns := d.May == "own"
	group := sidebar.Group{Label: name}
	for _, page := range []struct {
		path, label, icon string
		shown             bool
	}{
		{base, "sql.query", "code", true},
		{base + "/dashboard", "sql.dashboard", "chart", true},
		{base + "/access", "sql.access", "person", owns},
		{base + "/schedules", "schedule.title", "send", true},
		{"/account/webhooks?database=" + name, "webhook.title", "route", true},
		{base + "/suppressions", "dbmail.suppressions", "ban", d.Views},
		{base + "/mail", "dbmail.title", "inbox", owns},
		{base + "/files", "sql.files", "down", !d.Views},
		{base + "/restore", "continuous.link", "clock", owns},
		{base + "/table", "sql.new-table", "plus", owns},
	} {
		if page.shown {
			group.Items = append(group.Items, sidebar.Link{Path: page.path, Label: page.label, Icon: page.icon})
		}
	}
	return []sidebar.Group{group}
}
