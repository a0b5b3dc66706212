package groupware

import (
	"bytes"
	"errors"
	"testing"

	"trivet/format/calendar"
)

func (f *fixture) copyOf(u *User) Object {
	f.T.Helper()
	o, err := u.Event(f.ctx, "u")
	f.Must(err)
	return o
}

func TestUndoAnswer(t *testing.T) {
	f := newFixture(t)
	f.put("u", "DTSTART:20270101T100000Z", "ORGANIZER:mailto:ann@example.org",
		"ATTENDEE:mailto:bob@example.org")
	asked, mails := f.copyOf(f.bob), len(f.sent)
	declined := func() bool { return bytes.Contains(f.copyOf(f.ann).Data, []byte("DECLINED")) }
	done, err := f.bob.AnswerUndoably(f.ctx, Parsed(asked), calendar.Declined, func(*calendar.Calendar) error { return nil })
	f.Must(err)
	recalled, sent := func() error { return nil }, func() error { return errors.New("sent") }
	if f.ann.UndoAnswer(f.ctx, done, recalled) == nil ||
		f.bob.UndoAnswer(f.ctx, done, sent) == nil || !declined() {
		t.Fatal("it is undone by another, or although its mail has left")
	}
	f.Must(f.bob.UndoAnswer(f.ctx, done, recalled))
	if declined() || f.copyOf(f.bob).ETag != asked.ETag || len(f.sent) != mails {
		t.Errorf("%d mails\n%s%s", len(f.sent)-mails, f.copyOf(f.ann).Data, f.copyOf(f.bob).Data)
	}
	f.Must(f.bob.Answer(f.ctx, asked.Collection, asked.Name, "", calendar.Accepted))
	if err := f.bob.UndoAnswer(f.ctx, done, sent); !errors.Is(err, ErrChanged) {
		t.Errorf("after a later answer: %v", err)
	}
}

func TestAnswerInvitesNobodyAgain(t *testing.T) {
	f := newFixture(t)
	meeting := event("REQUEST", "UID:u", "DTSTART:20270101T100000Z",
		"ORGANIZER:mailto:ann@example.org", "ATTENDEE:mailto:bob@example.org",
		"ATTENDEE;SCHEDULE-FORCE-SEND=REQUEST:mailto:zoe@far.example")
	_, err := f.ann.Import(f.ctx, f.calendar, bytes.NewReader(meeting))
	f.Must(err)
	f.Must(f.bob.AnswerInvitation(f.ctx, Parsed(Object{Data: meeting}), calendar.Accepted))
	if len(f.sent) > 0 {
		t.Errorf("mail to %v", f.sent[0].To)
	}
}
