package groupware

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"trivet/format/calendar"
	"trivet/internal/base/opening"
	"trivet/storage"
	"trivet/storage/collection"
)

// MaxName is the length limit in bytes of a UID, and of a collection's or object's name or slug.
const MaxName = 1000

// SharedPrefix followed by an ID names another user's collection in a URL. No slug may start with
// it.
const SharedPrefix = "shared~"

// defaults lists the collections that every account has. They are created on first use.
var defaults = [...]struct{ slug, name string }{
	collection.Events: {collection.MainCalendar, "Calendar"},
	collection.Tasks:  {"tasks", "Tasks"},
	collection.Cards:  {"contacts", "Contacts"},
}

// DefaultSlug returns the slug of an account's default collection of the given kind.
func DefaultSlug(kind collection.Kind) string { return defaults[kind].slug }

// IsDefault reports whether a collection is one of the three that its user cannot remove.
func IsDefault(c Collection) bool {
	return c.Access == collection.Own && c.Slug == DefaultSlug(c.Kind)
}

func findDefault(all []Collection, kind collection.Kind) (Collection, bool) {
	for _, c := range all {
		if c.Kind == kind && IsDefault(c) {
			return c, true
		}
	}
	return Collection{}, false
}

// NewUID returns a random UID that is also valid as a name or slug.
func NewUID() string {
	var b [16]byte
	rand.Read(b[:])
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80 // a UUID of version 4
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// Collections returns the collections that the user may read, their own first.
func (u *User) Collections(ctx context.Context) ([]Collection, error) {
	return u.withDefaults(ctx, collection.Events, collection.Tasks, collection.Cards)
}

// Default returns the user's default collection of a kind.
func (u *User) Default(ctx context.Context, kind collection.Kind) (Collection, error) {
	all, err := u.withDefaults(ctx, kind)
	c, _ := findDefault(all, kind)
	return c, err
}

func (u *User) withDefaults(ctx context.Context, kinds ...collection.Kind) ([]Collection, error) {
	all, err := u.store.List(ctx, u.Account.ID)
	for _, kind := range kinds {
		if _, has := findDefault(all, kind); has || err != nil {
			continue
		}
		_, err = u.store.Create(ctx, collection.Creation{
			Owner: u.Account.ID, Kind: kind, Slug: defaults[kind].slug,
			Properties: map[string]string{collection.PropertyName: defaults[kind].name},
		})
		if err == nil || storage.KindOf(err) == storage.KindExists {
			all, err = u.store.List(ctx, u.Account.ID)
		}
	}

	for i, c := range all {
		all[i].Access = u.accessTo(c)
	}
	return all, err
}

func (u *User) accessTo(c Collection) collection.Access {
	if u.onBehalf && c.Owner == u.Account.ID {
		return collection.Own
	}
	return c.Access
}

// Collection returns a collection by ID if the user may read it.
func (u *User) Collection(ctx context.Context, id int64) (Collection, error) {
	if id == DirectoryID {
		return u.service.directoryBook(ctx, u.Account)
	}

	c, err := u.store.Get(ctx, u.Account.ID, id)
	c.Access = u.accessTo(c)
	return c, err
}

func (u *User) need(ctx context.Context, id int64, access collection.Access) (Collection, error) {
	c, err := u.Collection(ctx, id)
	switch {
	case err != nil:
		return c, err
	case c.Access < access && id == DirectoryID:
		return c, errDirectory()
	case c.Access < access && c.Properties[collection.PropertyReadOnly] != "":
		return c, denied("its owner has left; ask an administrator for more access")
	case c.Access < access:
		return c, denied("ask " + c.OwnerAddress + " for more access")
	case access == collection.Write && c.Subscribed:
		return c, denied("a subscription is read-only")
	}
	return c, nil
}

// Usage returns how much of the quota the user's collections take.
func (u *User) Usage(ctx context.Context) (collection.Usage, error) {
	return u.store.Usage(ctx, u.Account.ID)
}

// Create creates a collection. An empty slug is replaced by a random one.
func (u *User) Create(
	ctx context.Context, kind collection.Kind, slug string, properties map[string]string,
) (Collection, error) {
	return u.create(ctx, collection.Creation{Kind: kind, Slug: slug, Properties: properties})
}

func (u *User) create(ctx context.Context, c collection.Creation) (Collection, error) {
	c.Owner, c.Slug = u.Account.ID, cmp.Or(c.Slug, NewUID())
	if c.Slug == "inbox" || c.Slug == "outbox" || strings.HasPrefix(c.Slug, SharedPrefix) {
		return Collection{}, invalid("that name is reserved")
	}
	_, err := u.Collections(ctx) // create the defaults first, to reserve their slugs
	if err := cmp.Or(err, checkName(c.Slug), checkProperties(c.Properties)); err != nil {
		return Collection{}, err
	}
	return u.store.Create(ctx, c)
}

func checkName(name string) error {
	if strings.Trim(name, ".") == "" || len(name) > MaxName || !utf8.ValidString(name) ||
		strings.ContainsFunc(name, unicode.IsControl) {
		return invalid(fmt.Sprintf("a name must be one line of at most %d bytes", MaxName))
	}
	return nil
}

var colorSyntax = regexp.MustCompile(`^#([[:xdigit:]]{2}){3,4}$`)

// CheckProperty returns an error if value is invalid for the named collection property.
func CheckProperty(name, value string) error {
	switch {
	case !utf8.ValidString(name + value), len(name)+len(value) > collection.MaxPropertyBytes:
		return invalid(fmt.Sprintf("a property must be text of at most %d bytes",
			collection.MaxPropertyBytes))
	case value == "":
	case name == collection.PropertyName:
		return checkName(value)
	case name == collection.PropertyColor && !colorSyntax.MatchString(value):
		return invalid("a color must have the form #3366cc")
	case name == collection.PropertyZone && calendar.Location(value) == nil:
		return invalid("unknown time zone; use a name like Europe/Berlin")
	case name == collection.PropertyComponents && value != calendar.KindJournal &&
		value != calendar.KindTask+" "+calendar.KindJournal:
		return invalid("a task list can hold journal entries instead of tasks, or both")
	case name == collection.PropertyResource &&
		!slices.Contains([]string{"room", "resource"}, value):
		return invalid("the resource type must be room or resource")
	}
	return nil
}

func checkProperties(properties map[string]string) (err error) {
	for name, value := range properties {
		err = cmp.Or(err, CheckProperty(name, value))
	}
	return err
}

// SetProperties sets the given properties; an empty value removes one. Properties set on another
// user's collection, such as its color, are visible only to this user.
func (u *User) SetProperties(ctx context.Context, id int64, properties map[string]string) error {
	c, err := u.Collection(ctx, id)
	if err := cmp.Or(err, checkProperties(properties)); err != nil {
		return err
	}
	if id == DirectoryID {
		return errDirectory()
	}
	if name, isSet := properties[collection.PropertyName]; isSet && name != c.Name() && c.Owner == u.Account.ID && c.Access < collection.Write {
		return denied("all its readers would see that name; ask an administrator") // the owner only holds it for them
	}
	if properties[collection.PropertyResource] != "" && !(IsDefault(c) && Opaque(c)) {
		return invalid("a room or resource needs its own account; set this on its default calendar")
	}
	return u.store.Update(ctx,
		collection.Update{ID: id, Account: u.Account.ID, Properties: properties})
}

// InvitationCalendar returns the calendar that receives the user's invitations.
func (u *User) InvitationCalendar(ctx context.Context) (Collection, error) {
	all, err := u.withDefaults(ctx, collection.Events)
	main, _ := findDefault(all, collection.Events)
	for _, c := range all {
		if c.Slug == main.Properties[collection.PropertyInvitations] && takesInvitations(c, main) {
			return c, err
		}
	}
	return main, err
}

// takesInvitations reports whether c can receive invitations. A room is booked in its default
// calendar.
func takesInvitations(c, main Collection) bool {
	return c.Access == collection.Own && c.Kind == collection.Events && !c.Subscribed &&
		(c.ID == main.ID || main.Properties[collection.PropertyResource] == "")
}

// SetInvitationCalendar chooses the calendar that receives the user's new invitations.
func (u *User) SetInvitationCalendar(ctx context.Context, id int64) error {
	c, err := u.Collection(ctx, id)
	if err != nil {
		return err
	}
	main, err := u.Default(ctx, collection.Events)
	if err != nil || !takesInvitations(c, main) {
		return cmp.Or(err, invalid("invitations need a calendar for events that the account owns "+
			"and can write to; a room uses its default calendar"))
	}

	opens, err := u.opensToDelegates(ctx, c, main)
	if err != nil {
		return err
	}
	keep := opening.KeepsClosed(ctx)
	if keep && len(opens) > 0 {
		if err := u.store.CloseInvitations(ctx, u.Account.ID); err != nil {
			return err
		}
	}

	if err := u.SetProperties(ctx, main.ID, map[string]string{collection.PropertyInvitations: c.Slug}); err != nil {
		return err
	}
	opening.Record(ctx, opens, keep)
	return nil
}

// opensToDelegates returns whom a calendar would be opened to if it got the user's invitations.
func (u *User) opensToDelegates(ctx context.Context, c, main Collection) (all []opening.Item, _ error) {
	if c.ID == main.ID {
		return nil, nil
	}

	delegates, err := u.store.InvitationDelegates(ctx, u.Account.ID)
	for _, address := range delegates {
		delegate, err := u.service.cfg.Store.AccountByAddress(ctx, address)
		if err != nil {
			return nil, err
		}

		seen, err := u.store.Get(ctx, delegate.ID, c.ID)
		if err != nil && storage.KindOf(err) != storage.KindNotFound {
			return nil, err
		}
		if seen.Access < collection.Write {
			all = append(all, opening.Item{Kind: opening.Calendar, Name: c.Name(), Of: u.Account.Address, How: address})
		}
	}
	return all, err
}
