package contacts

import (
	"slices"

	"trivet/format/contentline"
	"trivet/groupware"
	"trivet/web/collections"
)

func with(members []string, uid string) []string {
	if slices.Contains(members, uid) {
		return members
	}
	return append(slices.Clone(members), uid)
}

func without(members []string, uids ...string) []string {
	return slices.DeleteFunc(slices.Clone(members),
		func(member string) bool { return slices.Contains(uids, member) })
}

// putWithGroups atomically applies edits and updates the members of each group. It returns all its edits.
func (p *page) putWithGroups(edits []groupware.Edit, members func(*summary) []string) ([]groupware.Edit, error) {
	for _, g := range p.Groups {
		wanted := members(g)
		if g.Name == edits[0].Name || slices.Equal(wanted, g.Members) {
			continue
		}
		_, card, err := p.read(g.Name)
		if err != nil {
			return nil, err
		}
		card.SetMembers(wanted)
		edits = append(edits, written(g.Name, g.ETag, card))
	}
	return edits, p.User.PutAll(p.Context(), p.Book.ID, edits)
}

// saveGroup creates or renames a group.
func (p *page) saveGroup() error {
	name, err := p.nameGroup(p.Form.Get("name"), p.Text("title"))
	if err != nil {
		p.GroupTitle = p.Text("title")
		return p.render("", err)
	}
	return p.Redirect(p.To("", "group", name, "q", "", "page", ""), nil)
}

// nameGroup stores the title of a group, and returns the name of its object.
func (p *page) nameGroup(name, title string) (string, error) {
	o, card, err := p.read(name)
	switch {
	case collections.IsMissing(err):
		return "", collections.ErrGone
	case err != nil:
		return "", err
	case title == "":
		return "", collections.Invalid("collection.no-name")
	}

	card.SetText("FN", title)
	card.Set("N", contentline.Escape(title, "", "", "", ""))
	if o.ID == 0 {
		card.SetMembers(nil)
	}
	edit := written(o.Name, o.ETag, card)
	return edit.Name, p.User.PutAll(p.Context(), p.Book.ID, []groupware.Edit{edit})
}
