package groupware

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"testing"

	"trivet/format/calendar"
	"trivet/internal/mail/notice"
	"trivet/storage"
)

const withBob = "DTSTART:20300107T100000Z\nRRULE:FREQ=WEEKLY\nORGANIZER:mailto:ann@example.org\nATTENDEE:mailto:bob@example.org"

func TestColleagueIsInvitedInTheirLanguage(t *testing.T) {
	f := newFixture(t)
	cy := f.AddAccount("cy@example.org")
	f.Must(f.SetPreference(f.ctx, f.ann.Account.ID, notice.LanguagePreference, "de"))
	f.Must(f.SetPreference(f.ctx, f.bob.Account.ID, notice.LanguagePreference, "en"))
	f.put("u", withBob, "ATTENDEE:mailto:"+cy.Address, "ATTENDEE:mailto:"+zoe)

	readers := map[string]int64{"bob@example.org": f.bob.Account.ID, cy.Address: f.ann.Account.ID, zoe: f.ann.Account.ID}
	for _, m := range f.sent {
		if want := fmt.Sprint("Subject: meeting.invitation", readers[m.To[0]], ":"); len(m.To) != 1 || !bytes.Contains(m.Text, []byte(want)) {
			t.Errorf("to %v: want %q in\n%s", m.To, want, m.Text)
		}
	}
	if len(f.sent) != len(readers) {
		t.Errorf("got %d messages, want %d", len(f.sent), len(readers))
	}
}

func TestOrganizerHearsOfADecline(t *testing.T) {
	f := newFixture(t)
	f.put("u", withBob)
	invited, err := f.bob.Event(f.ctx, "u")
	f.Must(err)

	f.sent = nil
	for _, status := range []string{calendar.Tentative, calendar.Declined, calendar.Accepted} {
		f.Must(f.bob.Answer(f.ctx, invited.Collection, invited.Name, "", status))
	}
	if len(f.sent) != 1 || f.sent[0].To[0] != "ann@example.org" || !bytes.Contains(f.sent[0].Text, []byte("meeting.declined")) {
		t.Fatalf("got %d messages, want one to Ann about the decline", len(f.sent))
	}

	raw := f.sent[0].Text // it arrives after Bob has changed his mind
	_, err = f.Deliver(f.ctx, storage.Delivery{Transaction: sha256.Sum256(raw), Proved: "example.org",
		Content: f.Content(raw), Recipients: []int64{f.ann.Account.ID}, Trail: &storage.Trail{}})
	f.Must(errors.Join(err, f.service.TakeMail(f.ctx)))

	own, err := f.ann.Event(f.ctx, "u")
	f.Must(err)
	if got := Parsed(own).Main().Attendees()[0].Status(); got != calendar.Accepted {
		t.Errorf("got %s, want Bob's last answer", got)
	}
}

func TestLastDayOfACutSeries(t *testing.T) {
	for lines, want := range map[string]string{
		"DTSTART;TZID=Europe/Berlin:20300107T090000 UNTIL=20300114T075959Z": "2030-01-13",
		"DTSTART;TZID=Europe/Berlin:20300107T003000 UNTIL=20300113T233000Z": "2030-01-14",
		"DTSTART;TZID=Europe/Berlin:20300107T090000 UNTIL=20300114T225959Z": "2030-01-14",
		"DTSTART:20300107T090000 UNTIL=20300114T085959":                     "2030-01-13",
		"DTSTART;VALUE=DATE:20300107 UNTIL=20300113":                        "2030-01-13",
	} {
		f := newFixture(t)
		f.put("u", strings.Replace(lines, " ", "\nRRULE:FREQ=DAILY;", 1), byAnn)
		if text := strings.ReplaceAll(string(f.sent[0].Text), "=\r\n", ""); !strings.Contains(text, fmt.Sprint("calendar.until", f.ann.Account.ID, " ", want)) {
			t.Errorf("%s: want the last day %s in\n%s", lines, want, text)
		}
	}
}
