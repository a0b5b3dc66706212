package groupware

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"testing"

	"trivet/format/calendar"
	"trivet/storage"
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
	_, err := f.ann.Import(f.ctx, f.calendar, bytes.NewReader(meeting), "")
	f.Must(err)
	f.Must(f.bob.AnswerInvitation(f.ctx, Parsed(Object{Data: meeting}), calendar.Accepted))
	if len(f.sent) > 0 {
		t.Errorf("mail to %v", f.sent[0].To)
	}
}

func TestRestoredInvitationTakesTheCancellationThatCameInBetween(t *testing.T) {
	const zoe = "zoe@far.example"
	f := newFixture(t)
	f.Must(f.RememberSenders(f.ctx, []storage.KnownSender{{Account: f.ann.Account.ID, Address: zoe, How: storage.SenderWritten}}))
	receive := func(method, sequence string) {
		raw := append([]byte("From: "+zoe+"\r\nContent-Type: text/calendar\r\n\r\n"), invitation(method, zoe, sequence)...)
		_, err := f.Deliver(f.ctx, storage.Delivery{Transaction: sha256.Sum256(raw), Content: f.Content(raw),
			Recipients: []int64{f.ann.Account.ID}, Trail: &storage.Trail{}, Proved: "far.example"})
		f.Must(errors.Join(err, f.service.TakeMail(f.ctx)))
	}

	receive("REQUEST", "1")
	deleted := f.copyOf(f.ann)
	f.Must(f.ann.Delete(f.ctx, deleted.Collection, deleted.Name, Condition{}))
	receive("CANCEL", "2")

	f.Must(f.ann.PutAll(f.ctx, deleted.Collection, []Edit{{Name: deleted.Name, Data: deleted.Data, Restores: true}}))
	if restored := f.copyOf(f.ann); !Parsed(restored).Main().Cancelled() {
		t.Errorf("want a cancelled event, got\n%s", restored.Data)
	}
}
