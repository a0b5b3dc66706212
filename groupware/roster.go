package groupware

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/mail"
	"slices"

	"trivet/format/calendar"
	"trivet/format/itip"
)

const (
	// groupParam marks an attendee who is invited only as a member of the group that it names.
	groupParam = "X-TRIVET-GROUP"
	// membersParam marks a group among the attendees, so that the event follows its members. In the organizer's
	// event it is a digest of those who were invited. In the copy of another server's meeting it is ownMembership.
	membersParam  = "X-TRIVET-MEMBERS"
	ownMembership = "SELF"
	// closedMark follows a digest if the organizer may not write to the group, so new members were left out.
	closedMark = "-CLOSED"
)

func viaGroup(p calendar.Person) bool { return p.Param(groupParam) != "" }

// members returns the sorted addresses of the people in the group that an address names.
func (p *people) members(address string) []string {
	group := p.party(address).group
	found, known := p.groups[group]
	if !known && group != "" && p.err == nil {
		if owners := p.party(address).alias; owners != nil {
			found, p.err = p.peopleAmong(owners)
		} else {
			found, p.err = p.store.Members(p.ctx, group)
		}
		p.groups[group] = found
	}
	return found
}

// peopleAmong returns the sorted addresses of those accounts that attend meetings.
func (p *people) peopleAmong(accounts []int64) (addresses []string, _ error) {
	for _, id := range accounts {
		a, err := p.cfg.Store.Account(p.ctx, id)
		if err != nil {
			return nil, err
		}

		who, err := p.principal(p.ctx, a)
		if err != nil {
			return nil, err
		}
		if who.Resource == "" && !a.Service {
			addresses = append(addresses, a.Address)
		}
	}

	slices.Sort(addresses)
	return addresses, nil
}

// digest identifies the members of a group. It covers their IDs and times of creation, and no addresses, so
// that an organizer cannot test a guess.
func (p *people) digest(group string) string {
	sum := sha256.New()
	for _, address := range p.members(group) {
		a := p.party(address).account
		fmt.Fprintln(sum, a.ID, a.Created.UnixMilli())
	}
	return fmt.Sprintf("%X", sum.Sum(nil)[:6])
}

// groupsIn returns the groups among an event's attendees that the server invites.
func (p *people) groupsIn(e calendar.Event) []calendar.Person {
	return slices.DeleteFunc(e.Attendees(), func(a calendar.Person) bool {
		return !itip.ByServer(a) || p.party(a.Address()).group == "" && a.Param(membersParam) == ""
	})
}

// roster returns the people for whom a group stands in one version of a meeting.
type roster func(group string) []string

// only returns the roster that has one person, in the groups that they belong to.
func (p *people) only(who string) roster {
	return func(group string) []string {
		if slices.Contains(p.members(group), who) {
			return []string{who}
		}
		return nil
	}
}

// expand lists the members of each event's groups as its attendees, in place of those that it lists. They keep
// their answers, which come from earlier if a client has dropped them.
func (p *people) expand(c *calendar.Calendar, members roster, earlier calendar.Index) {
	for id, e := range c.Index() {
		answers := p.membersIn(earlier.For(id))
		maps.Copy(answers, p.membersIn(e))
		dropAttendees(e, viaGroup)

		listed := map[string]bool{p.Organizer(c): true}
		for _, a := range e.Attendees() {
			listed[p.Identify(a.Address())] = true
		}

		for _, group := range p.groupsIn(e) {
			for _, who := range members(group.Address()) {
				if !listed[who] {
					listed[who] = true
					p.inviteMember(e, who, answers[who]).SetParam(groupParam, group.Address())
				}
			}
		}
	}
}

func (p *people) inviteMember(e calendar.Event, who string, answer calendar.Person) calendar.Person {
	if answer.Property == nil {
		return e.Invite(mail.Address{Name: p.party(who).account.Name, Address: who})
	}

	answer.Property = answer.Clone()
	e.Properties = append(e.Properties, answer.Property)
	return answer
}

// expanded returns an expanded copy of c, which may be nil.
func (p *people) expanded(c *calendar.Calendar, members roster) *calendar.Calendar {
	if c != nil {
		c = c.Clone()
		p.expand(c, members, nil)
	}
	return c
}

// membersIn returns the attendees who are invited through a group, by identity. e may be the zero Event.
func (p *people) membersIn(e calendar.Event) map[string]calendar.Person {
	all := map[string]calendar.Person{}
	if e.Exists() {
		for _, a := range e.Attendees() {
			if viaGroup(a) {
				all[p.Identify(a.Address())] = a
			}
		}
	}
	return all
}

// collapse removes the members who have not answered. The organizer may not know who is in a group.
func collapse(c *calendar.Calendar) {
	for _, e := range c.Index() {
		dropAttendees(e, func(a calendar.Person) bool { return viaGroup(a) && a.Status() == calendar.NeedsAction })
	}
}

// shownTo returns a meeting without the members of its groups, except for one person.
func (p *people) shownTo(c *calendar.Calendar, who string) *calendar.Calendar {
	c = c.Clone()
	for _, e := range c.Events() {
		dropAttendees(e, func(a calendar.Person) bool { return viaGroup(a) && p.Identify(a.Address()) != who })
		for _, a := range e.Attendees() {
			a.SetParam(membersParam)
		}
	}
	return c
}

func dropAttendees(e calendar.Event, gone func(calendar.Person) bool) {
	kept := e.Properties[:0]
	for _, p := range e.Properties {
		if p.Name != "ATTENDEE" || !gone(calendar.Person{Property: p}) {
			kept = append(kept, p)
		}
	}
	e.Properties = kept
}

// addressedTo returns a mailed request with an attendee for somebody whom it invites in a group, so that any
// client can answer it.
func (p *people) addressedTo(request *calendar.Calendar, who string) *calendar.Calendar {
	request = p.shownTo(request, "")
	p.expand(request, p.only(who), nil)

	for _, e := range request.Events() {
		for _, group := range p.groupsIn(e) {
			if len(p.membersIn(e)) > 0 {
				group.SetParam(membersParam, ownMembership)
			}
		}
	}
	return request
}

// keepGroupMarks puts back the marks of groups and members that a client has dropped. A member who is still listed
// without a mark and without the group becomes a named guest.
func (p *people) keepGroupMarks(before, after *calendar.Calendar) {
	index := before.Index()
	for id, e := range after.Index() {
		old := index.For(id)
		if !old.Exists() || len(p.groupsIn(old)) == 0 {
			continue
		}

		had := map[string]calendar.Person{}
		for _, a := range old.Attendees() {
			had[a.Address()] = a
		}
		for _, a := range e.Attendees() {
			was := had[a.Address()]
			a.SetParam(membersParam, cmp.Or(was.Param(membersParam), a.Param(membersParam)))
			if _, invited := p.Attendee(e, p.Identify(was.Param(groupParam))); viaGroup(was) && invited {
				a.SetParam(groupParam, was.Param(groupParam))
			}
		}
	}
}
