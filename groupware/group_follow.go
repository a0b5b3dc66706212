package groupware

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/format/calendar"
	"trivet/storage/collection"
)

// FollowGroups gives the current meetings of groups to their new members, and cancels them for those who have
// left. It sends no mail. A meeting that fails holds up no other.
func (s *Service) FollowGroups(ctx context.Context) (failed error) {
	p := s.newPeople(ctx)
	events, err := s.store.GroupEvents(ctx, p.Now)
	for _, e := range events {
		if p.upToDate(e) || p.err != nil {
			continue
		}

		err := s.transact(ctx, func(t *transaction) error { return t.followGroups(e) })
		if permanent(err) { // the organizer's next change meets it too
			s.cfg.Logger.Debug("a meeting cannot follow its groups", "owner", e.Owner, "error", err)
		} else {
			failed = cmp.Or(failed, err)
		}
	}
	return cmp.Or(err, p.err, failed)
}

// upToDate reports whether an event's groups have the members for whom it was sent, or one still has its owner.
func (p *people) upToDate(e collection.GroupEvent) bool {
	same := true
	for entry := range strings.FieldsSeq(e.Groups) {
		mark, group, _ := strings.Cut(entry, ":")
		if mark == ownMembership && slices.Contains(p.members(group), e.Owner) {
			return true
		}
		if digest, closed := strings.CutSuffix(mark, closedMark); closed {
			if admitted, _ := p.admits(p.party(e.Owner).account, group); !admitted { // the next round asks again
				mark = digest
			}
		}
		same = same && mark == p.digest(group)
	}
	return same
}

func (t *transaction) followGroups(e collection.GroupEvent) error {
	o, err := t.store.ByID(t.ctx, e.ID)
	if err != nil || o.Addresses != collection.GroupsPrefix+e.Groups {
		return err // the next round sees the new version
	}

	owner := t.party(e.Owner).account
	copies, err := t.copies(t.ctx, owner.ID, o.UID)
	i := slices.IndexFunc(copies, func(at placed) bool { return at.ID == o.ID && at.ETag == o.ETag })
	if i < 0 {
		return err
	}

	object := Parsed(o)
	if i == 0 && t.Organizer(object) == owner.Address {
		t.silent = true
		err = t.organize(owner, Parsed(o), object)
	} else {
		t.endMembership(object, owner.Address)
	}
	return cmp.Or(err, t.put(copies[i], object.Bytes(), true))
}

// endMembership cancels the events to which somebody was invited by mail, in groups that they have left. No later
// change would reach them.
func (t *transaction) endMembership(c *calendar.Calendar, who string) {
	for _, e := range c.Events() {
		_, asMember := t.membersIn(e)[who]
		for _, a := range e.Attendees() {
			if asMember && a.Param(membersParam) == ownMembership {
				e.Set("STATUS", "CANCELLED")
			}
			a.SetParam(membersParam)
		}
	}
}
