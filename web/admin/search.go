package admin

import "trivet/web"

// searchSource offers the pages of the side bar, and their tabs, in the command palette.
func (a *Admin) searchSource() web.SearchSource {
	source := web.SearchSource{Label: "admin.title", Order: 5}
	for _, s := range a.sections {
		item := web.NavItem{Path: s.path, Label: s.Label, Role: web.Administrator}
		if s.scoped {
			item.Role, item.Unless = web.User, a.outsider
		}
		if s.Sign != "" || s.tabOf != "" {
			source.Commands = append(source.Commands, item)
		}
	}
	return source
}
