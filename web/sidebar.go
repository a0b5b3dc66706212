package web

import (
	"cmp"
	"net/http"
	"slices"

	"trivet/internal/base/sidebar"
)

// sideBar returns the side bar of a request's page, or nil if the page is not one of its own.
type sideBar func(r *http.Request, v *Visit) []sidebar.Group

// AddSideBar adds a side bar for Trivet's own pages. It must be called before pages are served.
func (s *Shell) AddSideBar(side sideBar) { s.sides = append(s.sides, side) }

// settingsEntries has the label and the icon of each [sidebar.Heading].
var settingsEntries = [...]sidebar.Link{
	{Label: "account.title", Icon: "person"}, {Label: "account.devices", Icon: "server"},
	{Label: "settings.mail", Icon: "draft"}, {Label: "settings.incoming", Icon: "inbox"},
	{Label: "settings.folders", Icon: "folder"}, {Label: "mail.tab-moving", Icon: "down"},
	{Label: "settings.groupware", Icon: "clock"}, {Label: "settings.advanced", Icon: "code"},
}

const settingsLabel = "mail.settings"

// AddSettings lists pages among the user's settings and in the search. They and the pages below them
// get the side bar of the settings. It must be called before pages are served.
func (s *Shell) AddSettings(heading sidebar.Heading, pages ...sidebar.Link) {
	source := SearchSource{Label: settingsLabel}
	for _, page := range pages {
		listed := s.settings[heading]
		at := slices.IndexFunc(listed, func(other sidebar.Link) bool { return page.First && !other.First })
		if at < 0 {
			at = len(listed)
		}
		s.settings[heading] = slices.Insert(listed, at, page)
		source.Commands = append(source.Commands, NavItem{Path: page.Path, Label: page.Label})
	}

	s.AddSearch(source)
}

// side returns the side bar of a page: the first added one that claims it, or else that of the settings
// if the page is among them. It returns nil for other pages, and before login.
func (s *Shell) side(r *http.Request, v *Visit) []sidebar.Group {
	if !v.LoggedIn() {
		return nil
	}

	for _, side := range s.sides {
		if groups := side(r, v); groups != nil {
			return groups
		}
	}

	if tabs, _ := s.settingsTabs(r.URL.Path); tabs == nil {
		return nil
	}

	group := sidebar.Group{Label: settingsLabel}
	for heading, entry := range settingsEntries {
		if pages := s.settings[heading]; len(pages) > 0 {
			entry.Path = pages[0].Path
			group.Items = append(group.Items, entry)
		}
	}
	return []sidebar.Group{group}
}

// settingsTabs returns the settings under the heading of a page, and the path of the one that shows the page.
func (s *Shell) settingsTabs(page string) (tabs []sidebar.Link, current string) {
	path := nearest([]sidebar.Group{{Items: slices.Concat(s.settings[:]...)}}, page)
	for _, pages := range s.settings {
		if i := slices.IndexFunc(pages, func(l sidebar.Link) bool { return l.Path == path }); i >= 0 {
			tabs = slices.DeleteFunc(slices.Clone(pages), func(l sidebar.Link) bool { return l.PartOf != "" })
			return tabs, cmp.Or(pages[i].PartOf, path)
		}
	}
	return nil, ""
}

// nearest returns the longest path of an item that is at or above a page, or "".
func nearest(groups []sidebar.Group, page string) (path string) {
	for _, g := range groups {
		for _, item := range g.Items {
			if len(item.Path) > len(path) && below(page, item.Path) {
				path = item.Path
			}
		}
	}
	return path
}

// InSettings reports whether this page has the side bar of the settings.
func (p pageContext) InSettings() bool {
	return !p.View.App && len(p.Side) > 0 && p.Side[0].Label == settingsLabel
}

// Here returns the path of the side bar's item for this page.
func (p pageContext) Here() string {
	if tabs := p.Tabs(); tabs.Items != nil {
		return tabs.Items[0].Path
	}
	return nearest(p.Side, p.Path)
}

type pageTabs struct {
	Items   []sidebar.Link
	Current string // a path
}

// Tabs returns the settings that share this page's item in the side bar.
func (p pageContext) Tabs() (t pageTabs) {
	if p.InSettings() {
		t.Items, t.Current = p.shell.settingsTabs(p.Path)
	}
	return t
}
