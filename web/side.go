package web

import (
	"net/http"
	"slices"
)

// SideGroup is a part of a side bar.
type SideGroup struct {
	Label  string // a key of the catalogue, or a name
	Items  []NavItem
	Folded bool // the items appear after a click, unless one is the current page
}

// SideBar returns the side bar of a request's page, or nil if the page is not one of its own.
type SideBar func(r *http.Request, v *Visit) []SideGroup

// AddSideBar adds a side bar. It must be called before pages are served.
func (s *Shell) AddSideBar(side SideBar) { s.sides = append(s.sides, side) }

// SettingsGroup is a heading in the side bar of a user's settings.
type SettingsGroup int

// The groups, in their order.
const (
	AccountSettings SettingsGroup = iota
	DeviceSettings
	MailSettings
	GroupwareSettings
	AdvancedSettings // not needed for mail alone
)

var settingsLabels = [...]string{"mail.settings", "account.devices", "mail.title", "settings.groupware", "settings.advanced"}

// AddSettings lists pages among the user's settings and in the search. They and the pages below them
// get the side bar of the settings. It must be called before pages are served.
func (s *Shell) AddSettings(group SettingsGroup, pages ...NavItem) {
	s.settings[group] = append(s.settings[group], pages...)
	slices.SortStableFunc(s.settings[group], firstItemsFirst)
	s.AddSearch(SearchSource{Label: "mail.settings", Commands: withoutFirst(pages)})
}

// withoutFirst returns items that the palette lists only when they are searched for.
func withoutFirst(items []NavItem) []NavItem {
	items = slices.Clone(items)
	for i := range items {
		items[i].First = false
	}
	return items
}

func (s *Shell) side(r *http.Request, v *Visit) []SideGroup {
	if !v.LoggedIn() {
		return nil
	}
	for _, side := range s.sides {
		if groups := side(r, v); groups != nil {
			return groups
		}
	}
	var groups []SideGroup
	for group, items := range s.settings {
		if len(items) > 0 {
			groups = append(groups, SideGroup{settingsLabels[group], items, SettingsGroup(group) == AdvancedSettings})
		}
	}
	if nearest(groups, r.URL.Path) == "" {
		return nil
	}
	return groups
}

// nearest returns the longest path of an item that is at or above a page, or "".
func nearest(groups []SideGroup, page string) (path string) {
	for _, g := range groups {
		for _, item := range g.Items {
			if len(item.Path) > len(path) && below(page, item.Path) {
				path = item.Path
			}
		}
	}
	return path
}

// Here returns the path of the side bar's item for this page.
func (s pageContext) Here() string { return nearest(s.Side, s.Path) }

// Within reports whether this page belongs to a group of the side bar.
func (s pageContext) Within(g SideGroup) bool {
	here := s.Here()
	return slices.ContainsFunc(g.Items, func(item NavItem) bool { return item.Path == here })
}
