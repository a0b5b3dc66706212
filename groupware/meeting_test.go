package groupware

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/mail"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/format/calendar"
	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/message"
	"trivet/storage/storagetest"
)

const (
	gil, zoe = "gil@far.example", "zoe@far.example"
	weekly   = "UID:u\nSUMMARY:Choir\nDTSTART:20300107T100000Z\nDURATION:PT1H\nRRULE:FREQ=WEEKLY;COUNT=3\n"
	second   = "UID:u\nSUMMARY:Choir\nRECURRENCE-ID:20300114T100000Z\nDURATION:PT1H\n"
	andThen  = "END:VEVENT\nBEGIN:VEVENT\n"
	byGil    = "ORGANIZER:mailto:" + gil + "\nATTENDEE:mailto:ann@example.org\n"
	byAnn    = "ORGANIZER:mailto:ann@example.org\nATTENDEE:mailto:" + zoe + "\n"
)

// letter is calendar mail that ann has received.
type letter struct {
	f       *fixture
	id      int64
	content *calendar.Calendar
	outcome collection.Outcome
}

// receive delivers mail to ann. It is authenticated unless its domain is unproved.example.
func (f *fixture) receive(from, method, lines string) letter {
	f.T.Helper()
	body, proved := event(method, lines), strings.TrimPrefix(textutil.DomainOf(from), "unproved.example")
	raw := append([]byte("From: "+from+"\r\nContent-Type: text/calendar\r\n\r\n"), body...)
	d, err := f.Deliver(f.ctx, storage.Delivery{Transaction: sha256.Sum256(raw), Proved: proved,
		Content: f.Content(raw), Recipients: []int64{f.ann.Account.ID}, Trail: &storage.Trail{}})
	f.Must(errors.Join(err, f.service.TakeMail(f.ctx)))
	outcome, err := f.ann.MailOutcome(f.ctx, d.MessageID)
	f.Must(err)
	return letter{f, d.MessageID, Parsed(Object{Data: body}), outcome}
}

func (l letter) accept() {
	l.f.T.Helper()
	l.f.Must(storagetest.ErrorOf(l.f.ann.Mail(l.id, l.content).Answer(l.f.ctx, calendar.Accepted, nil)))
}

func (l letter) offers(action Action, reason collection.Outcome) letter {
	l.f.T.Helper()
	r, err := l.f.ann.Mail(l.id, l.content).Review(l.f.ctx)
	if err != nil || r.Action != action || r.Reason != reason {
		l.f.T.Fatalf("%+v, %v; want %q because of %q", r, err, action, reason)
	}
	return l
}

func (l letter) apply(trust bool) {
	l.f.T.Helper()
	l.f.Must(l.f.ann.Mail(l.id, l.content).Apply(l.f.ctx, trust))
	l.offers("", "")
}

// shows checks the day, place, status and who's answer of each instance in a user's copy.
func (f *fixture) shows(u *User, who, want string) {
	f.T.Helper()
	all, err := Parsed(f.copyOf(u)).Instances(calendar.Earliest, calendar.Latest, 10)
	f.Must(err)
	var got []string
	for _, i := range all {
		status, err := f.service.Status(f.ctx, i.Event, who)
		f.Must(err)
		got = append(got, strings.Join(strings.Fields(fmt.Sprint(i.Start.Day(), " ",
			i.Event.Text("LOCATION"), " ", i.Event.Status(), " ", status)), " "))
	}
	if strings.Join(got, ", ") != want {
		f.T.Fatalf("the calendar shows %q, want %q\n%s", got, want, f.copyOf(u).Data)
	}
}

// mailed checks that one message was sent since the last call. It must contain each text, in its
// subject, body or calendar, and none of those that begin with "!".
func (f *fixture) mailed(texts ...string) {
	f.T.Helper()
	if len(f.sent) != 1 {
		f.T.Fatalf("%d messages", len(f.sent))
	}
	raw := bytes.NewReader(f.sent[0].Text)
	m, err := message.Scan(io.NewSectionReader(raw, 0, raw.Size()))
	f.Must(err)
	var all bytes.Buffer
	fmt.Fprintln(&all, f.sent[0].To)
	for _, p := range m.Root.Children {
		_, err := all.ReadFrom(message.DecodeText(p, io.NewSectionReader(raw, p.BodyOffset, p.BodySize)))
		f.Must(err)
	}
	for _, text := range texts {
		if wanted, not := strings.CutPrefix(text, "!"); strings.Contains(all.String(), wanted) == not {
			f.T.Fatalf("the message fails %q:\n%s", text, all.String())
		}
	}
	f.sent = nil
}

func newMeetingFixture(t *testing.T) *fixture {
	t.Parallel()
	f := newFixture(t)
	f.service.cfg.Translate = func(_ context.Context, _ int64, key string) string {
		return strings.TrimPrefix(key, "meeting.")
	}
	f.Must(f.RememberSenders(f.ctx,
		[]storage.KnownSender{{Account: f.ann.Account.ID, Address: gil, How: storage.SenderWritten}}))
	return f
}

// edit changes ann's copy as a client does.
func (f *fixture) edit(change func(*calendar.Calendar)) {
	f.T.Helper()
	o := f.copyOf(f.ann)
	c := Parsed(o)
	change(c)
	f.Must(storagetest.ErrorOf(f.ann.Put(f.ctx, o.Collection, o.Name, c.Bytes(), Condition{})))
}

const (
	once    = "UID:u\nSUMMARY:Tea\nDTSTART:20300107T100000Z\nDURATION:PT1H\n"
	apple   = "noreply@email.apple.com"
	byApple = "ORGANIZER;EMAIL=gil@icloud.com:mailto:2_TOKEN@imip.me.com\nATTENDEE:mailto:ann@example.org\n"
)

func TestSenderOfAnAcceptedInvitationIsTrusted(t *testing.T) {
	for name, accept := range map[string]func(letter){
		"in the webmail": letter.accept,
		"in a client": func(l letter) {
			l.content.Main().Attendees()[0].SetStatus(calendar.Accepted)
			l.f.Must(l.f.save(l.f.ann, l.content.Bytes()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newMeetingFixture(t)
			accept(f.receive(apple, "REQUEST", once+byApple))
			f.edit(func(c *calendar.Calendar) { c.Main().Remove(senderField) })
			f.receive(apple, "REQUEST", once+byApple+"SEQUENCE:1\nLOCATION:Cellar").offers("", "")
			const cancel = "SEQUENCE:2\nSTATUS:CANCELLED\n"
			f.receive(zoe, "CANCEL", once+byApple+cancel+senderField+":"+zoe).
				offers(ActionCancel, collection.WrongSender)
			f.receive("other@email.apple.com", "CANCEL", once+byApple+cancel)
			f.receive(apple, "CANCEL", once+strings.Replace(byApple, "TOKEN", "OTHER", 1)+cancel)
			f.shows(f.ann, "ann@example.org", "7 Cellar ACCEPTED")
			f.receive(apple, "CANCEL", once+byApple+cancel)
			f.shows(f.ann, "ann@example.org", "7 Cellar CANCELLED ACCEPTED")
		})
	}
}

func TestNobodyGainsTrustWithoutAClick(t *testing.T) {
	f := newMeetingFixture(t)
	f.receive(zoe, "REQUEST", once+byApple) // another guest, who knows the UID
	f.receive(apple, "REQUEST", once+byApple)
	f.Must(f.save(f.ann, event("", once+accepted(byApple))))
	f.receive(zoe, "REQUEST", once+byApple+senderField+":"+zoe).accept()
	update := func(from string, n int) letter {
		return f.receive(from, "REQUEST", fmt.Sprintf("%sSEQUENCE:%d\nLOCATION:R%[2]d", once+byApple, n))
	}
	update(zoe, 1).offers(ActionUpdate, collection.WrongSender).apply(false)
	update(zoe, 2).offers(ActionUpdate, collection.WrongSender)
	update("gil@unproved.example", 3).offers(ActionUpdate, collection.Unproved).apply(true)
	update("gil@unproved.example", 4).offers(ActionUpdate, collection.Unproved)
	update(apple, 5).apply(true)
	update(apple, 7).offers("", "")
	f.shows(f.ann, "ann@example.org", "7 R7 ACCEPTED")
	update(apple, 6).offers(ActionUpdate, collection.Outdated).apply(false)
	f.shows(f.ann, "ann@example.org", "7 R6 ACCEPTED")
}

func accepted(lines string) string {
	return strings.Replace(lines, "ATTENDEE", "ATTENDEE;PARTSTAT=ACCEPTED", 1)
}

func TestSavingAnEventAgainTrustsNoStranger(t *testing.T) {
	f := newMeetingFixture(t)
	f.receive(gil, "REQUEST", once+byGil)
	f.receive(zoe, "REQUEST", once+byGil)
	f.Must(f.ann.Delete(f.ctx, f.calendar, f.copyOf(f.ann).Name, Condition{}))
	f.Must(f.save(f.ann, event("", once+accepted(byGil))))
	f.receive(zoe, "CANCEL", once+byGil+"STATUS:CANCELLED").offers(ActionCancel, collection.WrongSender)
}

func TestClientAnswersOnlyTheMaster(t *testing.T) {
	f := newMeetingFixture(t)
	f.Must(f.save(f.ann, event("", weekly+accepted(byGil)+andThen+second+byGil+"DTSTART:20300115T100000Z")))
	f.shows(f.ann, "ann@example.org", "7 ACCEPTED, 15 ACCEPTED, 21 ACCEPTED")
	f.edit(func(c *calendar.Calendar) { c.Master().Attendees()[0].SetStatus(calendar.Declined) })
	f.shows(f.ann, "ann@example.org", "7 DECLINED, 15 DECLINED, 21 DECLINED")
}

func TestCancellationBeforeTheAnswerCounts(t *testing.T) {
	f := newMeetingFixture(t)
	invitation := f.receive(apple, "REQUEST", once+byApple)
	f.receive(zoe, "REQUEST", once+byApple+"SEQUENCE:5\nLOCATION:Forged")
	f.receive(apple, "CANCEL", once+byApple+"SEQUENCE:1\nSTATUS:CANCELLED")
	invitation.accept()
	f.shows(f.ann, "ann@example.org", "7 CANCELLED ACCEPTED")
}

func TestForwardedInvitation(t *testing.T) {
	f := newMeetingFixture(t)
	const toBob = once + "ORGANIZER:mailto:" + gil + "\nATTENDEE:mailto:bob@example.org\n"
	f.receive("bob@example.org", "REQUEST", toBob).accept()
	f.mailed("["+gil+"]", "METHOD:REPLY", "PARTSTAT=ACCEPTED:mailto:ann@")
	f.receive("bob@example.org", "CANCEL", toBob+"STATUS:CANCELLED").
		offers(ActionCancel, collection.WrongSender)
	f.receive(gil, "REQUEST", toBob+"LOCATION:Cellar")
	f.shows(f.ann, "ann@example.org", "7 Cellar ACCEPTED")
}

func TestAnswersThatNeedAClick(t *testing.T) {
	f := newMeetingFixture(t)
	f.Must(f.save(f.ann, event("", once+byAnn+"ATTENDEE:mailto:lee@unproved.example")))
	reply := func(from, attendee string) letter {
		return f.receive(from, "REPLY", "UID:u\nATTENDEE;PARTSTAT=ACCEPTED"+attendee)
	}
	assistant := reply(gil, `;SENT-BY="mailto:`+gil+`":mailto:`+zoe)
	f.shows(f.ann, zoe, "7 NEEDS-ACTION")
	assistant.offers(ActionAnswer, collection.NotInvited).apply(false)
	f.shows(f.ann, zoe, "7 ACCEPTED")
	reply("lee@unproved.example", ":mailto:lee@unproved.example").
		offers(ActionAnswer, collection.Unproved).apply(false)
	f.shows(f.ann, "lee@unproved.example", "7 ACCEPTED")
	f.sent = nil
	reply(gil, ":mailto:"+gil).offers(ActionInvite, collection.NotInvited).apply(false)
	f.shows(f.ann, gil, "7 ACCEPTED")
	f.mailed("["+gil+"]", "invitation: Tea")
}

func TestProposalOfANewTime(t *testing.T) {
	f := newMeetingFixture(t)
	f.Must(f.save(f.ann, event("", weekly+byAnn)))
	f.sent = nil
	f.receive("lee@unproved.example", "COUNTER", second+"DTSTART:20300116T120000Z").
		offers(ActionMove, collection.Unproved)
	proposal := f.receive(zoe, "COUNTER", second+"DTSTART:20300115T120000Z\n"+
		"ATTENDEE;PARTSTAT=TENTATIVE:mailto:"+zoe).offers(ActionMove, collection.Proposed)
	f.shows(f.ann, zoe, "7 NEEDS-ACTION, 14 TENTATIVE, 21 NEEDS-ACTION")
	f.Must(f.ann.Mail(proposal.id, proposal.content).DeclineProposal(f.ctx))
	f.mailed("["+zoe+"]", "METHOD:DECLINECOUNTER", "RECURRENCE-ID:20300114T100000Z")
	proposal.apply(false)
	f.shows(f.ann, zoe, "7 NEEDS-ACTION, 15 NEEDS-ACTION, 21 NEEDS-ACTION")
	f.mailed("moved: Choir (2030-01-14)", "2030-01-14 10:00–11:00 (UTC) → 2030-01-15 12:00–13:00 (UTC)")
}

func TestPublishedEventIsAddedByAClick(t *testing.T) {
	f := newMeetingFixture(t)
	f.receive(zoe, "PUBLISH", once+byAnn).offers(ActionAdd, "").apply(false)
	f.shows(f.ann, "", "7")
	if len(f.sent) > 0 {
		t.Error("its attendees were invited")
	}
}

func TestUninvitingAndInvitingAgain(t *testing.T) {
	f := newMeetingFixture(t)
	f.Must(f.save(f.ann, event("", once+byAnn+"ATTENDEE:mailto:"+gil)))
	f.sent = nil
	f.edit(func(c *calendar.Calendar) { c.Main().SetAttendees([]mail.Address{{Address: gil}}) })
	f.mailed("uninvited: Tea", "METHOD:CANCEL", "SEQUENCE:1", "!STATUS:", "!"+gil)
	f.receive(gil, "REPLY", "UID:u\nSEQUENCE:0\nATTENDEE;PARTSTAT=ACCEPTED:mailto:"+gil)
	f.shows(f.ann, gil, "7 ACCEPTED")
	f.edit(func(c *calendar.Calendar) { c.Main().Invite(mail.Address{Address: zoe}) })
	f.mailed("invitation: Tea", "SEQUENCE:2", "!X-TRIVET-ASKED")
	f.edit(func(c *calendar.Calendar) { c.Main().Remove("ORGANIZER", "ATTENDEE") })
	f.mailed("uninvited: Tea", "SEQUENCE:3")
	f.edit(func(c *calendar.Calendar) {
		c.Main().SetOrganizer(mail.Address{Address: "ann@example.org"})
		c.Main().Invite(mail.Address{Address: zoe})
	})
	f.mailed("invitation: Tea", "SEQUENCE:4")
}

func TestUninvitingAnotherCancelsNothing(t *testing.T) {
	f := newMeetingFixture(t)
	f.receive(gil, "REQUEST", once+byGil)
	f.receive(gil, "CANCEL", once+"SEQUENCE:1\nORGANIZER:mailto:"+gil+"\nATTENDEE:mailto:"+zoe)
	f.shows(f.ann, "ann@example.org", "7 NEEDS-ACTION")
}

func TestAttendeesClientRaisesTheSequence(t *testing.T) {
	f := newMeetingFixture(t)
	f.receive(gil, "REQUEST", once+byGil+"SEQUENCE:1")
	f.edit(func(c *calendar.Calendar) {
		c.Main().Set("SEQUENCE", "4")
		c.Main().Attendees()[0].SetStatus(calendar.Accepted)
	})
	f.mailed("SEQUENCE:1")
	f.receive(gil, "REQUEST", once+byGil+"SEQUENCE:2\nLOCATION:Cellar")
	f.shows(f.ann, "ann@example.org", "7 Cellar ACCEPTED")

	update := f.receive("gil@unproved.example", "REQUEST", once+byGil+"SEQUENCE:3")
	update.content.Main().Attendees()[0].SetStatus(calendar.Declined)
	f.edit(func(c *calendar.Calendar) { *c = *update.content }) // as Thunderbird applies it
	f.mailed("SEQUENCE:3", "DECLINED")
}

func TestSeriesByMailReachesItsOverrides(t *testing.T) {
	const ann = "ann@example.org"
	f := newMeetingFixture(t)
	f.receive(gil, "REQUEST", weekly+byGil+"LOCATION:Attic")
	o := f.copyOf(f.ann)
	f.Must(f.ann.Answer(f.ctx, o.Collection, o.Name, "20300114T100000Z", calendar.Tentative))
	f.Must(f.ann.Answer(f.ctx, o.Collection, o.Name, "20300121T100000Z", calendar.Declined))
	f.edit(func(c *calendar.Calendar) { c.Exclude("20300107T100000Z") })
	f.receive(gil, "REQUEST", weekly+byGil+"LOCATION:Cellar\nSEQUENCE:1")
	f.shows(f.ann, ann, "14 Cellar TENTATIVE, 21 Cellar DECLINED")
	f.receive(gil, "REQUEST", strings.Replace(second, "-ID:", "-ID;RANGE=THISANDFUTURE:", 1)+byGil+
		"DTSTART:20300114T100000Z\nLOCATION:Hall\nSEQUENCE:2")
	f.shows(f.ann, ann, "14 Hall TENTATIVE, 21 Hall DECLINED")
	f.receive(gil, "REQUEST", strings.Replace(weekly, "=3", "=2", 1)+byGil+"SEQUENCE:3")
	f.shows(f.ann, ann, "14 Hall TENTATIVE")
}

func TestOrganizersSeriesReachesItsOverrides(t *testing.T) {
	f := newMeetingFixture(t)
	f.Must(f.save(f.ann, event("", weekly+byAnn+"LOCATION:Attic\n"+andThen+
		second+byAnn+"LOCATION:Attic\nDTSTART:20300115T100000Z")))
	answer := func(id, status string) {
		f.receive(zoe, "REPLY", "UID:u\n"+id+"ATTENDEE;PARTSTAT="+status+":mailto:"+zoe)
	}
	answer("RECURRENCE-ID:20300121T100000Z\n", "DECLINED")
	answer("", "ACCEPTED")
	f.edit(func(c *calendar.Calendar) { c.Master().SetText("LOCATION", "Cellar") })
	f.shows(f.ann, zoe, "7 Cellar ACCEPTED, 15 Cellar ACCEPTED, 21 Cellar DECLINED")
	f.edit(func(c *calendar.Calendar) { c.Master().Set("RRULE", "FREQ=WEEKLY;COUNT=2") })
	answer("", "DECLINED")
	f.shows(f.ann, zoe, "7 Cellar DECLINED, 15 Cellar DECLINED")
}

func TestMailSaysWhatChanged(t *testing.T) {
	f := newMeetingFixture(t)
	f.Must(f.save(f.ann, event("", byAnn+"LOCATION:Attic\n"+
		strings.Replace(weekly, ":20300107T100000Z", ";TZID=Europe/Berlin:20300107T110000", 1))))
	f.mailed("invitation: Choir\r\n", "BEGIN:VTIMEZONE")
	f.edit(func(c *calendar.Calendar) { c.Exclude("20300121T100000Z") })
	f.mailed("cancelled: Choir (2030-01-21)", "METHOD:CANCEL", "BEGIN:VTIMEZONE", "!COUNT=3",
		"RECURRENCE-ID;TZID=Europe/Berlin:20300121T110000", "!2030-01-07")
	f.edit(func(c *calendar.Calendar) { c.Detach("20300114T100000Z").SetText("LOCATION", "Hall") })
	f.mailed("updated: Choir (2030-01-14)", "where: Attic → Hall", "!COUNT=3", "!2030-01-07")
	f.Clock.Advance(time.Date(2030, 1, 10, 0, 0, 0, 0, time.UTC).Sub(f.Clock.Now()))
	f.edit(func(c *calendar.Calendar) { c.Master().SetText("SUMMARY", "Band") })
	f.mailed("title: Choir → Band", "when: 2030-01-14 11:00–12:00 (Europe/Berlin)", "COUNT=3")
}

func TestColleaguesAreTold(t *testing.T) {
	f := newMeetingFixture(t)
	work, err := f.bob.Create(f.ctx, collection.Events, "", nil)
	f.Must(errors.Join(err, f.bob.SetInvitationCalendar(f.ctx, work.ID)))
	f.put("u", "DTSTART:20300107T100000Z", "ORGANIZER:mailto:ann@example.org",
		"ATTENDEE:mailto:bob@example.org")
	f.mailed("[bob@example.org]", "invitation:")
	if f.copyOf(f.bob).Collection != work.ID {
		t.Error("the invitation is not in the calendar that bob chose")
	}
	f.edit(func(c *calendar.Calendar) { c.Master().SetText("LOCATION", "Hall") })
	f.mailed("where: – → Hall")
	f.service.cfg.Submit = func(context.Context, Message) ([]storage.Delivery, error) {
		return nil, &storage.Error{Kind: storage.KindLimited}
	}
	f.Must(f.ann.Delete(f.ctx, f.calendar, "u", Condition{}))
	f.shows(f.bob, "", "7 Hall CANCELLED")
}

func TestRemovingACalendarEndsItsMeetings(t *testing.T) {
	f := newMeetingFixture(t)
	room, err := f.bob.Default(f.ctx, collection.Events)
	f.Must(errors.Join(err, f.bob.SetProperties(f.ctx, room.ID, map[string]string{"resource": "room"})))
	remove := func(how Removal, lines string) {
		c, err := f.ann.Create(f.ctx, collection.Events, "", nil)
		f.Must(err)
		_, err = f.ann.Put(f.ctx, c.ID, "a", event("", lines), Condition{})
		f.sent = nil
		f.Must(errors.Join(err, f.ann.RemoveWith(f.ctx, c.ID, how)))
	}
	remove(Removal{}, once+byAnn+"ATTENDEE:mailto:bob@example.org")
	f.mailed("["+zoe+"]", "cancelled: Tea")
	if busy, err := f.ann.FreeBusy(f.ctx, "bob@example.org", f.Clock.Now(), calendar.Latest); busy != nil {
		t.Errorf("the room is booked: %v, %v", busy, err)
	}
	remove(Removal{}, once+byGil)
	f.mailed("["+gil+"]", "PARTSTAT=DECLINED")
	for how, lines := range map[Removal]string{{NoCancel: true}: once + byAnn,
		{NoReply: true}: once + byGil, {}: "UID:old\nDTSTART:20200101\n" + byAnn} {
		remove(how, lines)
		if len(f.sent) > 0 {
			t.Errorf("%+v sent mail", how)
		}
	}
}

func TestJournalEntriesAreImported(t *testing.T) {
	f := newMeetingFixture(t)
	file := "BEGIN:VCALENDAR\nBEGIN:VJOURNAL\nUID:j\nSUMMARY:Dear diary\nEND:VJOURNAL\nEND:VCALENDAR\n"
	for _, added := range []int{1, 0} {
		if r, err := f.ann.Import(f.ctx, f.calendar, strings.NewReader(file), ""); r.Added != added {
			t.Errorf("%+v, %v", r, err)
		}
	}
	const sql = "SELECT name FROM calendar WHERE objects = 1 UNION ALL SELECT summary FROM task"
	got := storagetest.Lines(f.MustSQL(f.ann.Account, storage.MailDatabase, sql))
	if strings.TrimSpace(got) != "Journal" {
		t.Errorf("%q", got)
	}
}

func TestGuestWithOnlyACancelledInstanceLosesTheRest(t *testing.T) {
	const (
		withBob   = "ATTENDEE:mailto:" + bob + "\n"
		third     = "UID:u\nRECURRENCE-ID:20300121T100000Z\nDTSTART:20300121T100000Z\nDURATION:PT1H\n"
		cancelled = second + byAnn + withBob + "DTSTART:20300114T100000Z\nSTATUS:CANCELLED"
	)

	t.Run("a series", func(t *testing.T) {
		f := newTeam(t, bob)
		f.put("u", weekly+byAnn+"ATTENDEE:mailto:"+staff+"\n"+andThen+cancelled)
		f.shows(f.bob, bob, "7 NEEDS-ACTION, 14 CANCELLED NEEDS-ACTION, 21 NEEDS-ACTION")

		f.setStaff(ann)
		f.shows(f.bob, bob, "7 CANCELLED NEEDS-ACTION, 14 CANCELLED NEEDS-ACTION, 21 CANCELLED NEEDS-ACTION")
	})
	t.Run("another instance", func(t *testing.T) {
		f := newFixture(t)
		f.put("u", weekly+byAnn+andThen+third+byAnn+withBob+andThen+cancelled)
		f.shows(f.bob, bob, "14 CANCELLED NEEDS-ACTION, 21 NEEDS-ACTION")

		f.put("u", weekly+byAnn+andThen+third+byAnn+andThen+cancelled)
		f.shows(f.bob, bob, "14 CANCELLED NEEDS-ACTION, 21 CANCELLED NEEDS-ACTION")
	})
}

func TestForcedMailOnlyUninvitesFromASeriesThatGoesOn(t *testing.T) {
	const cancelled = second + byAnn + "DTSTART:20300114T100000Z\nSTATUS:CANCELLED\n"
	f := newFixture(t)
	f.put("u", weekly+byAnn+"ATTENDEE:mailto:"+gil)
	f.sent = nil

	f.put("u", weekly+byAnn+andThen+cancelled+"ATTENDEE;SCHEDULE-FORCE-SEND=REQUEST:mailto:"+gil)
	f.sent = slices.DeleteFunc(f.sent, func(m Message) bool { return m.To[0] != gil })
	f.mailed("METHOD:CANCEL", "RRULE:", "!STATUS:CANCELLED", "!"+zoe)
}

func TestForcedInvitationAlsoCancelsWhatTheGuestLoses(t *testing.T) {
	const (
		withGil = "ATTENDEE:mailto:" + gil + "\n"
		moved   = second + byAnn + "DTSTART:20300114T120000Z\n"
		third   = "UID:u\nRECURRENCE-ID:20300121T100000Z\nDTSTART:20300121T100000Z\nDURATION:PT1H\n" + byAnn
		after   = weekly + byAnn + andThen + third + andThen + moved + "ATTENDEE;SCHEDULE-FORCE-SEND=REQUEST:mailto:" + gil
	)

	for _, c := range []struct{ name, before, lost string }{
		{"the series", weekly + byAnn + withGil, "RRULE:"},
		{"another instance", weekly + byAnn + andThen + third + withGil + andThen + moved + withGil, "RECURRENCE-ID:20300121"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := newFixture(t)
			f.put("u", c.before)
			f.sent = nil

			f.put("u", after)
			sent := slices.DeleteFunc(f.sent, func(m Message) bool { return m.To[0] != gil })
			if len(sent) != 2 {
				t.Fatalf("the guest got %d messages, want a cancellation and an invitation", len(sent))
			}

			f.sent = sent[:1]
			f.mailed("METHOD:CANCEL", c.lost)
			f.sent = sent[1:]
			f.mailed("METHOD:REQUEST", "RECURRENCE-ID:20300114", "!"+c.lost)
		})
	}
}

func TestInvitationNamesTheInstanceThatTakesPlace(t *testing.T) {
	const (
		withGil   = "ATTENDEE:mailto:" + gil + "\n"
		cancelled = second + byAnn + withGil + "DTSTART:20300114T100000Z\nSTATUS:CANCELLED\n"
		third     = "UID:u\nRECURRENCE-ID:20300121T100000Z\nDTSTART:20300121T100000Z\nDURATION:PT1H\n" + byAnn + withGil
	)
	f := newFixture(t)
	f.put("u", weekly+byAnn+andThen+cancelled)
	f.sent = nil

	f.put("u", weekly+byAnn+andThen+cancelled+andThen+third)
	f.sent = slices.DeleteFunc(f.sent, func(m Message) bool { return m.To[0] != gil })
	f.mailed("METHOD:REQUEST", "2030-01-21", "!2030-01-14")
}
