package web

import (
	"net/http"
	"slices"

	"trivet/internal/base/sidebar"
)

// sideBar returns the side bar of a request's page, or nil if the page is not one of its own.
type sideBar func(r *http.Request, v *Visit) []sidebar.Group

// AddSideBar adds a side bar for Trivet's own pages. It must be called before pages are served.
func (s *Shell) AddSideBar(side sideBar) { s.sides = append(s.sides, side) }

var settingsLabels = [...]string{"mail.settings", "account.devices", "mail.title", "settings.groupware", "settings.advanced"}

// AddSettings lists pages among the user's settings and in the search. They and the pages below them
// get the side bar of the settings. It must be called before pages are served.
func (s *Shell) AddSettings(heading sidebar.Heading, pages ...sidebar.Link) {
	source := SearchSource{Label: "mail.settings"}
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

	var groups []sidebar.Group
	for group, items := range s.settings {
		if len(items) > 0 {
			groups = append(groups, sidebar.Group{Label: settingsLabels[group], Items: items,
				Folded: sidebar.Heading(group) == sidebar.Advanced})
		}
	}

	if nearest(groups, r.URL.Path) == "" {
		return nil
	}
	return groups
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
	return !p.View.App && len(p.Side) > 0 && p.Side[0].Label == settingsLabels[0]
}

// Here returns the path of the side bar's item for this page.
func (p pageContext) Here() string { return nearest(p.Side, p.Path) }

// Within reports whether this page belongs to a group of the side bar.
func (p pageContext) Within(g sidebar.Group) bool {
	here := p.Here()
	return slices.ContainsFunc(g.Items, func(item sidebar.Link) bool { return item.Path == here })
}
