package groupware

import (
	"slices"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/collection"
)

// rota returns a calendar of Ann's with shares, and makes her a disabled account.
func (f *fixture) rota(shares ...collection.Share) int64 {
	c, err := f.ann.Create(f.ctx, collection.Events, "rota", map[string]string{collection.PropertyName: "Rota"})
	f.Must(err)
	for _, s := range shares {
		f.Must(f.ann.Share(f.ctx, c.ID, s.Grantee, s.Access))
	}

	f.ann.Account.Disabled = true
	return c.ID
}

func (f *fixture) offboard(u *User) {
	f.Must(u.LeaveKnown(f.ctx, f.AddAccount("hr-of-"+u.Account.Address)))
}

func (f *fixture) leavesToColleagues(u *User, want ...string) {
	f.T.Helper()
	if got, err := f.service.OnBehalfOf(u.Account).LeaveToColleagues(f.ctx); err != nil || !slices.Equal(got, want) {
		f.T.Errorf("passed on %q (%v), want %q", got, err, want)
	}
}

func TestColleagueWithMostRightsGetsTheCalendar(t *testing.T) {
	const cat = "cat@example.org"
	f := newTeam(t, cat)
	catUser := f.service.For(f.AddAccount(cat))
	f.calendar = f.rota(collection.Share{Grantee: bob, Access: collection.Read}, collection.Share{Grantee: staff, Access: collection.Write})
	f.put("u", strings.Replace(toStaff, staff, bob, 1))

	f.leavesToColleagues(f.ann, `"Rota", which cat@example.org now owns`)
	f.leavesToColleagues(f.ann)

	f.hasAccess(f.bob, f.calendar, collection.Read)
	if c, err := catUser.Collection(f.ctx, f.calendar); err != nil || c.Access != collection.Own || Opaque(c) {
		t.Errorf("got %+v (%v), want Cat's own calendar, which does not make her busy", c, err)
	}
	if meetings, err := catUser.Meetings(f.ctx); err != nil || len(meetings) != 1 {
		t.Errorf("Cat organizes %v (%v), want the meeting", meetings, err)
	}
}

func TestReadOnlyCalendarOutlivesItsHolderToo(t *testing.T) {
	const cat = "cat@example.org"
	f := newTeam(t, bob, cat)
	catUser := f.service.For(f.AddAccount(cat))
	id := f.rota(collection.Share{Grantee: staff, Access: collection.Read})

	f.offboard(f.ann)
	f.leavesToColleagues(f.ann, `"Rota", which bob@example.org now holds, and only reads`)
	f.hasAccess(f.bob, id, collection.Read)
	if err := f.bob.Share(f.ctx, id, bob, collection.Write); storage.KindOf(err) != storage.KindDenied {
		t.Errorf("Bob gives himself the right to write: %v, want a refusal", err)
	}

	if err := f.bob.SetProperties(f.ctx, id, map[string]string{collection.PropertyName: "Mine"}); storage.KindOf(err) != storage.KindDenied {
		t.Errorf("Bob renames it for all: %v, want a refusal", err)
	}

	f.setStaff(cat)
	f.bob.Account.Disabled = true
	f.offboard(f.bob)
	f.leavesToColleagues(f.bob, `"Rota", which cat@example.org now holds, and only reads`)
	f.hasAccess(catUser, id, collection.Read)
	if f.Sound().Sum != f.Replayed(4).Sum {
		t.Error("a replay gives another state")
	}
}

func TestEnabledOwnerIsNoHeirOfTheDomainsCalendar(t *testing.T) {
	f := newFixture(t)
	f.rota(collection.Share{Grantee: "example.org", Access: collection.Write})
	f.ann.Account.Disabled = false
	f.leavesToColleagues(f.ann, `"Rota", which bob@example.org now owns`)
}
