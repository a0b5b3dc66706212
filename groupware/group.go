package groupware

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"trivet/format/calendar"
	"trivet/format/itip"
	"trivet/storage"
	"trivet/storage/collection"
)

// The members' copies of a meeting are written in one command. Above these limits they get only the mail.
const (
	maxMembers     = 500
	maxMemberBytes = 1 << 20 // the meeting's size for each member
	maxMemberLines = 50_000  // members times changed instances
)

// audience says for whom the groups of a meeting stand, before and after a change.
type audience struct {
	had, has map[string][]string // by the group's address in the meeting
	byMail   bool                // the members' copies follow the mail to the group
	holders  map[string][]string // who has a copy as a member
	closed   map[string]string   // closedMark for the groups that refuse the organizer
}

func (a audience) before(group string) []string { return a.had[group] }
func (a audience) after(group string) []string  { return a.has[group] }

// groupMarks returns the membersParam of each group of a meeting, which may be nil.
func (p *people) groupMarks(c *calendar.Calendar) map[string]string {
	all := map[string]string{}
	for _, e := range c.Index() {
		for _, group := range p.groupsIn(e) {
			all[group.Address()] = group.Param(membersParam)
		}
	}
	return all
}

// onlyByMail reports whether the members of a meeting's groups get no copies from the organizer's change.
func (t *transaction) onlyByMail(c *calendar.Calendar) bool {
	members := 0
	for group := range t.groupMarks(c) {
		members += len(t.members(group))
	}

	return t.cfg.Admits == nil || members > 0 && (members > maxMembers ||
		members*len(t.shownTo(c, "").Bytes()) > maxMemberBytes || members*len(c.Events()) > maxMemberLines)
}

// audienceOf finds the members who have a meeting, and those who are to have it. An organizer who may not send
// to a group reaches no further member.
func (t *transaction) audienceOf(organizer storage.Account, before, after *calendar.Calendar) (audience, error) {
	old, current := t.groupMarks(before), t.groupMarks(after)
	a := audience{had: map[string][]string{}, has: map[string][]string{}, holders: map[string][]string{},
		closed: map[string]string{}, byMail: t.onlyByMail(before) || t.onlyByMail(after)}
	if len(old)+len(current) == 0 {
		return a, nil
	}

	copies, err := t.attendeeCopies(organizer.Address, cmp.Or(before, after))
	if err != nil {
		return a, err
	}

	for group, digest := range old {
		a.holders[group] = t.holdersThrough(group, copies)
		a.had[group] = slices.Concat(a.holders[group], t.answeredThrough(group, before))
		if digest == t.digest(group) { // a member without a copy has deleted it
			a.had[group] = append(a.had[group], t.members(group)...)
		}
	}

	for group := range current {
		if a.has[group], err = t.reachedIn(group, organizer, a, before); err != nil {
			return a, err
		}
	}
	return a, nil
}

// reachedIn returns the members of a group who are to be attendees after a change.
func (t *transaction) reachedIn(group string, organizer storage.Account, a audience, before *calendar.Calendar) ([]string, error) {
	members, known := t.members(group), a.holders[group]
	if a.byMail {
		known = t.answeredThrough(group, before)
	} else if admitted, err := t.admits(organizer, group); admitted || err != nil {
		return members, err
	}

	a.closed[group] = closedMark
	return slices.DeleteFunc(slices.Clone(members), func(who string) bool { return !slices.Contains(known, who) }), nil
}

func (p *people) admits(organizer storage.Account, address string) (bool, error) {
	if p.party(address).alias != nil {
		return true, nil
	}
	if group := p.party(address).group; group != "" && p.cfg.Admits != nil {
		return p.cfg.Admits(p.ctx, organizer, group)
	}
	return false, nil
}

// attendeeCopies returns the copies of an organizer's meeting that other accounts have.
func (t *transaction) attendeeCopies(organizer string, meeting *calendar.Calendar) (all []placed, _ error) {
	uid := meeting.Main().Text("UID")
	holders, err := t.store.Holders(t.ctx, uid)
	for _, who := range holders {
		found, err := t.copies(t.ctx, t.party(who).account.ID, uid)
		if err != nil {
			return nil, err
		}
		if who != organizer && len(found) > 0 && t.isBy(found[0].Object, organizer) {
			all = append(all, found[0])
		}
	}
	return all, err
}

// holdersThrough returns who has a copy as a member of a group, or had one before members were marked.
func (t *transaction) holdersThrough(group string, copies []placed) (all []string) {
	for _, at := range copies {
		who := at.in.OwnerAddress
		holds := func(e calendar.Event) bool {
			own, listed := t.Attendee(e, who)
			_, invited := t.Attendee(e, group)
			indirect := !listed || viaGroup(own) || e.Get(itip.Received) != nil
			return invited && !e.Cancelled() && (own.Param(groupParam) == group || indirect && slices.Contains(t.members(group), who))
		}
		if slices.ContainsFunc(Parsed(at.Object).Events(), holds) {
			all = append(all, who)
		}
	}
	return all
}

// answeredThrough returns the members of a group whom the organizer's event lists.
func (t *transaction) answeredThrough(group string, c *calendar.Calendar) (all []string) {
	for _, e := range c.Index() {
		for who, a := range t.membersIn(e) {
			if a.Param(groupParam) == group {
				all = append(all, who)
			}
		}
	}
	return all
}

// markGroups records in the organizer's event for which members it was sent.
func (m meeting) markGroups(c *calendar.Calendar) {
	digests := m.groupMarks(c)
	for group := range digests {
		if digests[group] = ""; !m.audience.byMail && m.party(group).group != "" {
			digests[group] = m.digest(group) + m.audience.closed[group]
		}
	}

	for _, e := range c.Index() {
		for _, a := range e.Attendees() {
			a.SetParam(membersParam, digests[a.Address()])
		}
	}
}

// summarizeGroups returns the [collection.Summary.Addresses] of an event: each marked group as MARK:ADDRESS.
func summarizeGroups(c *calendar.Calendar) string {
	const most, longest = 50, 300

	marked := map[string]bool{}
	for _, e := range c.Events() {
		for _, a := range e.Attendees() {
			if mark := a.Param(membersParam); mark != "" && len(marked) < most && len(mark+a.Address()) <= longest {
				marked[mark+":"+a.Address()] = true
			}
		}
	}

	if len(marked) == 0 {
		return ""
	}
	return collection.GroupsPrefix + strings.Join(slices.Sorted(maps.Keys(marked)), " ")
}
