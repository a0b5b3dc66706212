package groupware

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/mail"
	"slices"
	"strings"
	"sync"

	"trivet/format/calendar"
	"trivet/storage"
	"trivet/storage/collection"
)

// The slugs that a departure makes. Each ends with the ID of the collection that was handed over.
const (
	takenSlug = "taken-from-%d-" // the successor's, by the leaver's ID
	keptSlug  = "kept-from-"     // the leaver's personal objects from it
)

// propertyWasShared marks a collection that its owner has synced as a colleague's, before a departure.
const propertyWasShared = "was-shared"

// Segments returns the names of a collection in the URLs of its reader. The first is the one to list.
func Segments(c Collection) []string {
	shared := fmt.Sprint(SharedPrefix, c.ID)
	switch {
	case c.Access != collection.Own:
		return []string{shared}
	case c.Properties[propertyWasShared] != "":
		return []string{shared, c.Slug}
	}
	return []string{c.Slug, shared}
}

// Passes reports whether a departure gives one of the user's collections to the successor: it is shared, and under
// no legal hold. A default collection is personal unless others may write to it.
func (u *User) Passes(ctx context.Context, c Collection) (bool, error) {
	if c.Owner != u.Account.ID || strings.HasPrefix(c.Slug, keptSlug) {
		return false, nil
	}
	if err := u.store.CheckRemove(ctx, c.ID); permanent(err) {
		return false, nil
	}

	shares, err := u.store.Shares(ctx, c.ID)
	return slices.ContainsFunc(shares, func(s collection.Share) bool { return s.Access >= collection.Write || !IsDefault(c) }), err
}

// Leave gives a successor the collections that [User.Passes] names, with their shares and current meetings. It can
// be repeated.
func (u *User) Leave(ctx context.Context, successor storage.Account) error {
	return u.leaveTo(ctx, successor, false)
}

// LeaveKnown is like [User.Leave], for only the collections that the successor can already read. The others wait
// for [User.LeaveToColleagues].
func (u *User) LeaveKnown(ctx context.Context, successor storage.Account) error {
	return u.leaveTo(ctx, successor, true)
}

func (u *User) leaveTo(ctx context.Context, successor storage.Account, onlyKnown bool) error {
	all, allErr := u.store.List(ctx, u.Account.ID)
	read, err := u.store.List(ctx, successor.ID)
	if err := cmp.Or(allErr, err); err != nil {
		return err
	}

	for _, c := range all {
		known := slices.ContainsFunc(read, func(r Collection) bool { return r.ID == c.ID })
		passes, failure := u.Passes(ctx, c)
		if passes && (known || !onlyKnown) {
			failure = u.passOn(ctx, c, heir{Account: successor, known: known})
		}
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("hand over %q: %w", c.Name(), failure))
		}
	}
	return errors.Join(err, u.passMeetingsOn(ctx, successor))
}

// heir is the next owner of a collection.
type heir struct {
	storage.Account
	known    bool // they read the collection already
	readOnly bool // they are to gain no right to write
	final    bool // the leaver is being removed
}

// passOn hands one collection over.
func (u *User) passOn(ctx context.Context, c Collection, to heir) error {
	for range maxAttempts { // moving the personal objects out changes the collection too
		c, err := u.need(ctx, c.ID, collection.Own)
		if err == nil {
			err = u.keepPersonal(ctx, c, to.final)
		}
		if err == nil {
			properties := u.inherited(c)
			if to.known {
				properties[propertyWasShared] = "1"
			}
			if to.readOnly {
				properties[collection.PropertyReadOnly] = "1"
			}
			err = u.store.HandOver(ctx, collection.HandOver{Guard: collection.Guard{Collection: c.ID, ModSeq: c.ModSeq},
				To: to.ID, Slug: fmt.Sprintf(takenSlug+"%d", u.Account.ID, c.ID), Properties: properties})
		}
		if !errors.Is(err, collection.ErrConflict) {
			return err
		}
	}
	return refuse(storage.KindUnavailable, collection.ErrConflict, "try again")
}

// passMeetingsOn makes an heir the organizer of the user's meetings in the collections that have passed on.
func (u *User) passMeetingsOn(ctx context.Context, to storage.Account) error {
	meetings, err := u.service.For(to).meetingsBy(ctx, u.Account.Address)
	for _, m := range meetings {
		if u.hasPassedOn(m.In) {
			err = errors.Join(err, u.service.transact(ctx, func(t *transaction) error { return t.takeOver(m, u.Account, to) }))
		}
	}
	return err
}

func (u *User) hasPassedOn(c Collection) bool {
	return strings.HasPrefix(c.Slug, fmt.Sprintf(takenSlug, u.Account.ID))
}

// inherited returns the properties of a collection for its next owner, who has default collections too.
func (u *User) inherited(c Collection) map[string]string {
	properties := maps.Clone(c.Properties)
	properties[collection.PropertyName] = c.Name()
	for _, name := range []string{propertyWasShared, collection.PropertyReadOnly} {
		delete(properties, name)
	}
	if IsDefault(c) {
		properties[collection.PropertyName] += " (" + cmp.Or(u.Account.Name, u.Account.Address) + ")"
		properties[collection.PropertyTransparent] = "1"
		delete(properties, collection.PropertyInvitations)
		delete(properties, collection.PropertyResource)
	}
	return properties
}

// keepPersonal moves the user's private objects and invitations out of a collection. A new owner could read the
// former, and would seem to be the guest of the latter.
func (u *User) keepPersonal(ctx context.Context, c Collection, final bool) error {
	if c.Kind == collection.Cards || c.Subscribed {
		return nil
	}

	t := &transaction{people: u.service.newPeople(ctx)}
	rest := sync.OnceValues(func() (Collection, error) { return u.restOf(ctx, c, final) })
	for o, err := range u.store.Objects(ctx, c.ID, Query{Data: true}) {
		if err != nil {
			return err
		}
		if !o.Private && !t.isInvitation(Parsed(o), u.Account.Address) {
			continue
		}

		to, err := rest()
		if err != nil {
			return err
		}
		if _, err := u.Move(ctx, Place{Collection: c.ID, Name: o.Name}, Place{Collection: to.ID, Name: o.Name}); err != nil {
			return err
		}
	}
	return t.err
}

func (t *transaction) isInvitation(c *calendar.Calendar, who string) bool {
	organizer := t.Organizer(c)
	return organizer != "" && organizer != who && t.invites(c, who)
}

// restOf returns the collection for the personal objects of another. Colleagues see there what they saw, but
// cannot add to it. With final, it goes with the account, and is not shared.
func (u *User) restOf(ctx context.Context, c Collection, final bool) (rest Collection, _ error) {
	all, listErr := u.store.List(ctx, u.Account.ID)
	shares, err := u.store.Shares(ctx, c.ID)
	if err := cmp.Or(listErr, err); err != nil {
		return rest, err
	}

	slug, properties := fmt.Sprint(keptSlug, c.ID), u.inherited(c)
	properties[collection.PropertyName] = cmp.Or(u.Account.Name, u.Account.Address)
	if final {
		properties[collection.PropertyName], shares = c.Name()+" (personal)", nil
	}

	if i := slices.IndexFunc(all, func(c Collection) bool { return c.Slug == slug && c.Access == collection.Own }); i >= 0 {
		rest = all[i]
	} else if rest, err = u.store.Create(ctx, collection.Creation{Owner: c.Owner, Kind: c.Kind, Slug: slug, Properties: properties}); err != nil {
		return rest, err
	}

	for _, s := range shares {
		s.Access = min(s.Access, collection.Read)
		err = cmp.Or(err, u.store.SetShare(ctx, rest.ID, s))
	}
	return rest, err
}

// takeOver makes the successor the organizer of a meeting, in all copies here, and tells the guests elsewhere.
func (t *transaction) takeOver(m Meeting, leaver, successor storage.Account) error {
	copies, err := t.attendeeCopies(leaver.Address, Parsed(m.Object))
	own, ownErr := t.copies(t.ctx, successor.ID, m.UID)
	if err := cmp.Or(err, ownErr); err != nil {
		return err
	}

	own = slices.DeleteFunc(own, func(at placed) bool { return !t.isBy(at.Object, leaver.Address) })
	i := slices.IndexFunc(own, func(at placed) bool { return at.ID == m.ID })
	if i < 0 {
		return collection.ErrConflict
	}

	taken := Parsed(own[i].Object)
	home := t.mergeGuestCopies(own[i], taken, slices.Concat(own[:i], own[i+1:]))
	t.replaceOrganizer(taken, leaver, successor)
	err = t.put(home, taken.Bytes(), false)

	for _, at := range copies {
		if object := Parsed(at.Object); err == nil && at.in.Owner != successor.ID {
			t.replaceOrganizer(object, leaver, successor)
			err = t.put(at, object.Bytes(), false)
		}
	}
	if err != nil {
		return err
	}
	return t.introduce(successor, taken)
}

// mergeGuestCopies gives an inherited meeting the successor's alarms, and returns its only place. One that they have
// accepted must go on making them busy, which a transparent calendar does not.
func (t *transaction) mergeGuestCopies(home placed, taken *calendar.Calendar, guests []placed) placed {
	for _, at := range guests {
		guest := Parsed(at.Object)
		index := guest.Index()
		for id, e := range taken.Index() {
			if own := index.For(id); own.Exists() {
				e.Children = own.Children
			}
		}

		self, listed := t.Attendee(guest.Main(), at.in.OwnerAddress)
		if listed && self.Status() == calendar.Accepted && home.in.Properties[collection.PropertyTransparent] != "" {
			home, at = at, home
		}
		t.delete(at)
	}
	return home
}

func (t *transaction) replaceOrganizer(c *calendar.Calendar, leaver, successor storage.Account) {
	for _, e := range c.Events() {
		e.Remove("ORGANIZER")
		e.SetOrganizer(mail.Address{Name: successor.Name, Address: successor.Address})
		dropAttendees(e, func(a calendar.Person) bool { return t.Identify(a.Address()) == leaver.Address })
	}
}

// introduce mails a meeting with its new organizer to the guests on other servers.
func (t *transaction) introduce(organizer storage.Account, c *calendar.Calendar) error {
	here := func(address string) bool {
		p := t.party(address)
		return p.account.ID != 0 || !p.reachable || p.group != "" && !p.leaves
	}

	for _, message := range t.Messages(nil, t.shownTo(c, "")) {
		envelope := Message{Account: organizer, To: slices.DeleteFunc(message.To, here), FollowsUp: true}
		if !message.News {
			continue
		}

		part := t.Mails(message)[0]
		part.Set(noticeField, noticeToGroup)
		if err := t.mail(envelope, part); err != nil {
			return err
		}
	}
	return nil
}

// ClosedGroups returns the groups in the user's meetings that refuse the user's mail. Such a meeting can only be
// cancelled.
func (u *User) ClosedGroups(ctx context.Context) (groups []string, _ error) {
	p := u.service.newPeople(ctx)
	meetings, err := u.Meetings(ctx)
	for _, m := range meetings {
		for _, address := range m.Guests {
			admitted, failure := p.admits(u.Account, address)
			if group := p.party(address).group; group != "" && !admitted && !slices.Contains(groups, group) {
				groups = append(groups, group)
			}
			err = cmp.Or(err, failure)
		}
	}
	return groups, cmp.Or(err, p.err)
}
