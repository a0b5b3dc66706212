package groupware

import (
	"archive/zip"
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/format/calendar"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/storagetest"
)

// fixture begins at noon on 22 November 2026.
type fixture struct {
	*storagetest.Fixture
	ctx      context.Context
	service  *Service
	ann, bob *User
	calendar int64 // ann's
	sent     []Message
}

func newFixture(t *testing.T, change ...func(*storage.Config)) *fixture {
	f := &fixture{Fixture: storagetest.NewFixture(t, change...), ctx: t.Context()}
	f.service = New(Config{Store: f.Store, Logger: slog.New(slog.DiscardHandler), Now: f.Clock.Now,
		Translate: func(_ context.Context, account int64, key string) string {
			return fmt.Sprint(key, account)
		},
		Submit: func(_ context.Context, m Message) ([]storage.Delivery, error) {
			f.sent = append(f.sent, m)
			return nil, nil
		}})
	f.ann = f.service.For(f.AddAccount("ann@example.org"))
	f.bob = f.service.For(f.AddAccount("bob@example.org"))
	c, err := f.ann.Default(f.ctx, collection.Events)
	f.Must(err)
	f.calendar = c.ID
	return f
}

func event(method string, lines ...string) []byte {
	return []byte("BEGIN:VCALENDAR\r\nMETHOD:" + method + "\r\nBEGIN:VEVENT\r\n" +
		strings.Join(lines, "\r\n") + "\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n")
}

func (f *fixture) put(name string, lines ...string) {
	f.T.Helper()
	_, err := f.ann.Put(f.ctx, f.calendar, name, event("", append(lines, "UID:"+name)...),
		Condition{})
	f.Must(err)
}

func invitation(method, organizer, sequence string) []byte {
	return event(method, "UID:u", "DTSTART:20270101T100000Z", "RRULE:FREQ=DAILY",
		"SEQUENCE:"+sequence, "ORGANIZER:mailto:"+organizer, "ATTENDEE:mailto:ann@example.org")
}

func TestOutcomesOfMail(t *testing.T) {
	const zoe, eve, far = "zoe@far.example", "eve@far.example", "far.example"
	f := newFixture(t)
	f.Must(f.RememberSenders(f.ctx, []storage.KnownSender{
		{Account: f.ann.Account.ID, Address: zoe, How: storage.SenderWritten},
		{Account: f.ann.Account.ID, Address: eve, How: storage.SenderSeen},
	}))
	for _, c := range []struct {
		from, proved, method, sequence string
		want                           collection.Outcome
	}{
		{zoe, far, "REQUEST", "1", collection.InJunk},
		{zoe, "", "REQUEST", "2", collection.Unproved},
		{zoe, "other.example", "REQUEST", "3", collection.Unproved},
		{eve, far, "REQUEST", "4", collection.UnknownSender},
		{zoe, far, "PUBLISH", "4", collection.Unusable},
		{zoe, far, "CANCEL", "4", collection.NoEvent},
		{zoe, far, "REQUEST", "5", collection.Taken},
		{zoe, far, "REQUEST", "4", collection.Outdated},
		{eve, far, "CANCEL", "6", collection.WrongSender},
	} {
		raw := append([]byte("From: "+c.from+"\r\nContent-Type: text/calendar\r\n\r\n"),
			invitation(c.method, c.from, c.sequence)...)
		d, err := f.Deliver(f.ctx, storage.Delivery{Transaction: sha256.Sum256(raw),
			Content: f.Content(raw), Recipients: []int64{f.ann.Account.ID}, Trail: &storage.Trail{},
			Proved: c.proved, Junk: c.want == collection.InJunk})
		f.Must(errors.Join(err, f.service.TakeMail(f.ctx)))
		if got, err := f.ann.MailOutcome(f.ctx, d.MessageID); got != c.want {
			t.Errorf("%v: %s, %v", c, got, err)
		}
	}
	if f.Count("SELECT modseq FROM collection") != 2 || f.Sound().Sum != f.Replayed(4).Sum {
		t.Error("more than one changed the calendar, or a replay gives another state")
	}
}

func TestAnswersFromMessageAndCalendarAreOne(t *testing.T) {
	f := newFixture(t)
	request := func(sequence string) *calendar.Calendar {
		return Parsed(Object{Data: invitation("REQUEST", "zoe@far.example", sequence)})
	}
	f.Must(f.ann.AnswerInvitation(f.ctx, request("1"), calendar.Accepted))
	o, err := f.ann.Event(f.ctx, "u")
	f.Must(err)
	f.Must(f.ann.Answer(f.ctx, o.Collection, o.Name, "", calendar.Accepted))
	f.Must(f.ann.Answer(f.ctx, o.Collection, o.Name, "20270102T100000Z", calendar.Declined))
	if len(f.sent) != 2 || !bytes.Contains(f.sent[1].Text, []byte("2027-01-02 10:00")) {
		t.Errorf("%d messages", len(f.sent))
	}
	err = f.ann.AnswerInvitation(f.ctx, request("0"), calendar.Declined)
	if !errors.Is(err, ErrChanged) {
		t.Errorf("an earlier revision: %v", err)
	}
}

func TestReminders(t *testing.T) {
	f := newFixture(t)
	f.Must(f.ann.SetProperties(f.ctx, f.calendar, map[string]string{"zone": "Asia/Tokyo"}))
	const alarm = "BEGIN:VALARM\nACTION:DISPLAY\nTRIGGER:-PT1H\nEND:VALARM"
	f.put("day", "DTSTART;VALUE=DATE:20261123", "RRULE:FREQ=DAILY;INTERVAL=10;COUNT=2", alarm)
	f.put("declined", "DTSTART:20261123T100000Z", alarm,
		"ATTENDEE;PARTSTAT=DECLINED:mailto:ann@example.org")
	var got []string
	for range 24 * 12 {
		f.Clock.Advance(time.Hour)
		f.Must(f.service.Remind(f.ctx, func(_ context.Context, r Reminder) error {
			got = append(got, f.Clock.Now().Format("01-02 15h ")+r.When)
			return nil
		}))
	}
	if !slices.Equal(got, []string{"11-22 14h 2026-11-23", "12-02 14h 2026-12-03"}) {
		t.Errorf("%q", got)
	}
}

func TestContactsBecomeCards(t *testing.T) {
	f := newFixture(t)
	entries := []storage.AddressBookEntry{
		{Address: "a@far.example"}, {Address: "b@far.example"},
		{Address: "c@far.example", Hidden: true},
	}
	for _, name := range []string{"King; Ada, Dr.", "Ada Lovelace"} {
		entries[0].Name = name
		f.Must(f.SetContacts(f.ctx, f.ann.Account.ID, entries))
		for range 2 {
			if got, err := f.Contacts(f.ctx, f.ann.Account.ID); !slices.Equal(got, entries) {
				t.Errorf("%v, %v", got, err)
			}
			f.Must(f.service.AdoptContacts(f.ctx))
		}
	}
	if f.Count("SELECT count(*) FROM contact") != 1 ||
		f.Count("SELECT sum(objects) FROM collection") != 2 {
		t.Error("want two cards, and the row that hides an address")
	}
}

func TestOthersCollectionsDoNotExist(t *testing.T) {
	f := newFixture(t)
	f.put("a", "DTSTART:20270101T100000Z")
	own, err := f.bob.Default(f.ctx, collection.Events)
	f.Must(err)
	u, ctx, id := f.bob, f.ctx, f.calendar
	hers, his := Place{Collection: id, Name: "a"}, Place{Collection: own.ID, Name: "a"}
	for i, err := range []error{
		storagetest.ErrorOf(u.Object(ctx, id, "a")), storagetest.ErrorOf(u.Changes(ctx, id, "", 1)),
		storagetest.ErrorOf(u.Copy(ctx, hers, his)), storagetest.ErrorOf(u.Move(ctx, hers, his)),
		storagetest.ErrorOf(u.Publish(ctx, id, true)), storagetest.ErrorOf(u.Versions(ctx, id)),
		storagetest.ErrorOf(u.Import(ctx, id, nil, "")), storagetest.ErrorOf(u.Event(ctx, "a")),
		u.PutAll(ctx, id, []Edit{{Name: "a"}}), u.Export(ctx, id, io.Discard), u.Remove(ctx, id),
		u.Share(ctx, id, u.Account.Address, collection.Read), u.SetProperties(ctx, id, nil),
	} {
		if storage.KindOf(err) != storage.KindNotFound {
			t.Errorf("%d: %v", i, err)
		}
	}
}

func TestViewsFollowShares(t *testing.T) {
	f := newFixture(t)
	f.put("a", "DTSTART:20200101T100000Z", "RRULE:FREQ=WEEKLY", "SUMMARY:Therapy", "CLASS:PRIVATE",
		"ORGANIZER:mailto:ann@example.org", "ATTENDEE:mailto:zoe@far.example")
	ask := func(u *User, sql string) string {
		return strings.TrimSpace(storagetest.Lines(f.MustSQL(u.Account, storage.MailDatabase, sql)))
	}
	const all = "SELECT summary FROM calendar_event UNION ALL SELECT address FROM attendee"
	for _, want := range []string{"", "Busy"} {
		if got := ask(f.bob, all); got != want {
			t.Errorf("bob sees %q", got)
		}
		f.Must(f.ann.Share(f.ctx, f.calendar, "example.org", collection.Read))
	}
	answers := map[string]string{"agenda": "Therapy", "unmet": "zoe@", "invited": "zoe@"}
	for name, want := range answers {
		q, err := storage.FindMailQuery(name)
		f.Must(err)
		sql, err := q.With(nil)
		if got := ask(f.ann, sql); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}

func TestImportOfAnArchive(t *testing.T) {
	f := newFixture(t)
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for _, name := range []string{"Takeout/a.ics", "b.ICS", "index.html"} {
		w, err := archive.Create(name)
		f.Must(err)
		w.Write(event("PUBLISH", "UID:"+name, "DTSTART:20270101",
			"SUMMARY:Gr\xfc\xdfe aus K\xf6ln"))
	}
	f.Must(archive.Close())
	r, err := f.ann.Import(f.ctx, f.calendar, &file, "windows-1252")
	o, _ := f.ann.Event(f.ctx, "b.ICS")
	if err != nil || r.Added != 2 || o.Title != "Grüße aus Köln" {
		t.Errorf("%+v, %q, %v", r, o.Title, err)
	}
}

func TestInvitationsOfAnAccountThatForwardsToAGroup(t *testing.T) {
	f := newFixture(t)
	f.Must(f.CreateGroup(f.ctx, storage.Group{Address: "team@example.org",
		Owner: "bob@example.org", Members: []string{"bob@example.org"}}))
	f.Must(f.SetForward(f.ctx,
		storage.Forward{Address: "ann@example.org", Targets: []string{"team@example.org"}}))
	f.put("a", "DTSTART:20270101T100000Z", "SUMMARY:Tea", "ORGANIZER:mailto:ann@example.org",
		"ATTENDEE:mailto:zoe@far.example")
	subject := fmt.Appendf(nil, "Subject: meeting.invitation%d: Tea", f.ann.Account.ID)
	if len(f.sent) != 1 || !bytes.Contains(f.sent[0].Text, subject) {
		t.Errorf("%d messages, or not in her language", len(f.sent))
	}
}

func TestRemindersFollowTheZone(t *testing.T) {
	f := newFixture(t)
	f.put("a", "DTSTART:20261123T000000", "BEGIN:VALARM\nTRIGGER:PT0S\nEND:VALARM")
	f.Must(f.ann.SetProperties(f.ctx, f.calendar, map[string]string{"zone": "Asia/Tokyo"}))
	if got := f.remindAfter(3 * time.Hour); len(got) != 1 {
		t.Errorf("%v", got)
	}
}

func TestRemindersOutlastAWrongClock(t *testing.T) {
	const alarm = "BEGIN:VALARM\nTRIGGER:PT0S\nEND:VALARM"
	for _, jump := range []time.Duration{17520 * time.Hour, -17520 * time.Hour} {
		trusted := false
		f := newFixture(t, func(c *storage.Config) { c.MayExpire = func() bool { return trusted } })
		start := f.Clock.Now().Add(time.Hour).UTC().Format("DTSTART:20060102T150405Z")
		f.put("once", start, alarm)
		f.put("weekly", start, "RRULE:FREQ=WEEKLY", alarm)
		f.Clock.Set(jump)
		f.remindAfter(0)
		f.Clock.Set(-jump)
		trusted = true
		for _, want := range []int{2, 0} {
			f.Must(f.Housekeep(f.ctx))
			if got := f.remindAfter(time.Hour); len(got) != want {
				t.Errorf("after a jump of %v: %v, want %d", jump, got, want)
			}
		}
	}
}

func (f *fixture) remindAfter(d time.Duration) (all []Reminder) {
	f.Clock.Advance(d)
	f.Must(f.service.Remind(f.ctx, func(_ context.Context, r Reminder) error {
		all = append(all, r)
		return nil
	}))
	return all
}

// Who loses the race for a name hears that it is taken, not that its UID conflicts with itself.
func TestNameTakenWhileItIsSaved(t *testing.T) {
	const start = "DTSTART:20270101T100000Z"
	f := newFixture(t)
	err := f.service.transact(f.ctx, func(tx *transaction) error {
		at, err := f.ann.open(tx, f.calendar, "a", IfMatch(""))
		if err != nil {
			return err
		}
		f.put("a", start)
		_, err = f.ann.save(tx, at, event("", start, "UID:a"), Condition{})
		return err
	})
	if !errors.Is(err, ErrChanged) {
		t.Error(err)
	}
}
