package contacts

import (
	"cmp"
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

// putWithGroups atomically applies edits and updates the members of each group.
func (p *page) putWithGroups(edits []groupware.Edit, members func(*summary) []string) error {
	for _, g := range p.Groups {
		wanted := members(g)
		if g.Name == edits[0].Name || slices.Equal(wanted, g.Members) {
			continue
		}
		_, card, err := p.read(g.Name)
		if err != nil {
			return err
		}
		card.SetMembers(wanted)
		edits = append(edits, written(g.Name, g.ETag, card))
	}
	return p.User.PutAll(p.Context(), p.Book.ID, edits)
}

// saveGroup creates or renames a group.
func (p *page) saveGroup() error {
	o, card, err := p.read(p.Form.Get("name"))
	if err != nil || p.Text("title") == "" {
		return cmp.Or(err, collections.Invalid("collection.no-name"))
	}
	card.SetText("FN", p.Text("title"))
	card.Set("N", contentline.Escape(p.Text("title"), "", "", "", ""))
	if o.ID == 0 {
		card.SetMembers(nil)
	}
	edit := written(o.Name, o.ETag, card)
	return p.Redirect(p.To("", "group", edit.Name, "q", "", "page", ""),
		p.User.PutAll(p.Context(), p.Book.ID, []groupware.Edit{edit}))
}
