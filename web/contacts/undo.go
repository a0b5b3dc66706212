package contacts

import (
	"slices"

	"trivet/format/contacts"
	"trivet/groupware"
	"trivet/web/collections"
)

// delete removes a card or a group, and offers to undo that.
func (p *page) delete() error {
	o, err := p.User.Object(p.Context(), p.Book.ID, p.Form.Get("name"))
	if collections.IsMissing(err) {
		return p.Redirect(p.To(""), nil)
	}
	if err != nil {
		return err
	}

	edits, err := p.putWithGroups([]groupware.Edit{{Name: o.Name, ETag: p.Text("etag")}},
		func(g *summary) []string { return without(g.Members, o.UID) })
	if err != nil {
		return p.refuseDeletion(o.Name, err)
	}
	return p.Redirect(p.To("", "undo", p.UndoField(p.Book.ID, edits, "did", "delete")), nil)
}

// refuseDeletion shows a card or a group as it is now, with the reason why it is still there.
func (p *page) refuseDeletion(name string, refused error) error {
	if i := slices.IndexFunc(p.Groups, func(g *summary) bool { return g.Name == name }); i >= 0 {
		p.Group = p.Groups[i]
		return p.render("", refused)
	}

	if err := p.open(name); err != nil {
		return err
	}
	return p.render("card", refused)
}

// undoNotice says what an action has done.
type undoNotice struct{ Text, Field string }

// UndoNotice returns the notice of the deletion or the merge that has led to the page, or nil.
func (p *page) UndoNotice() *undoNotice {
	switch u := p.OfferedUndo(); {
	case u == nil:
		return nil
	case u.About.Get("did") == "merge":
		return &undoNotice{p.T("contacts.merged"), u.Field}
	default:
		return &undoNotice{p.T("collection.deleted", u.Steps[0].Former.Title), u.Field}
	}
}

// undo brings back deleted or merged cards, in their groups.
func (p *page) undo() error {
	u, err := p.ReadUndo()
	if err != nil {
		return p.render("", err)
	}

	for i := range u.Steps {
		keepLaterMembers(&u.Steps[i], u.Steps)
	}
	if err := p.Revert(u); err != nil {
		return p.render("", err)
	}

	first := u.Steps[0].Former
	if card, err := contacts.Parse(first.Data); err == nil && card.IsGroup() {
		return p.Redirect(p.To("", "group", first.Name), nil)
	}
	return p.Redirect(p.To("", "name", first.Name), nil)
}

// keepLaterMembers makes the step of a group that has changed again restore only the membership of the other steps' cards.
func keepLaterMembers(s *collections.Step, all []collections.Step) {
	former, err := contacts.Parse(s.Former.Data)
	if !s.Outdated || err != nil || !former.IsGroup() || s.Former.Name == all[0].Former.Name {
		return
	}
	present, err := contacts.Parse(s.Present.Data)
	if err != nil {
		return
	}

	members := present.Members()
	for _, other := range all {
		if uid := other.Former.UID; slices.Contains(former.Members(), uid) {
			members = with(members, uid)
		} else {
			members = without(members, uid)
		}
	}

	present.SetMembers(members)
	s.Former.Data, s.Outdated = present.Bytes(), false
}
