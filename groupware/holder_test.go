package groupware

import (
	"testing"

	"trivet/format/calendar"
	"trivet/storage/collection"
)

func TestNextHolderOfAnAddressOrganizesNothing(t *testing.T) {
	f := newFixture(t)
	const bob = "bob@example.org"
	f.Must(f.save(f.bob, invitation("", bob, "1")))
	f.Must(f.RemoveAccount(f.ctx, bob))
	f.bob = f.service.For(f.AddAccount(bob))

	update := invitation("REQUEST", bob, "5")
	if got := f.mailFromBob("text/calendar", update); got != collection.WrongSender {
		t.Errorf("by mail: %s", got)
	}
	if f.ann.AnswerInvitation(f.ctx, Parsed(Object{Data: update}), calendar.Accepted) == nil {
		t.Error("by an answer to the message: no error")
	}
	f.Must(f.save(f.bob, invitation("", bob, "5")))
	if f.annsCopy().Sequence() != 1 {
		t.Error("the new account rewrote the meeting")
	}
	f.sent = nil
	f.Must(f.ann.Delete(f.ctx, f.calendar, f.copyOf(f.ann).Name, Condition{}))
	if attendee := Parsed(f.copyOf(f.bob)).Main().Attendees()[0]; len(f.sent) > 0 ||
		attendee.Status() == calendar.Declined {
		t.Error("the new account got an answer meant for the old one")
	}
	f.Must(f.save(f.bob, invitation("", bob, "6")))
}
