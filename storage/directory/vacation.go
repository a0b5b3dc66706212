package directory

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/storage/engine"
)

// Vacation is an account's automatic out-of-office reply (RFC 3834).
type Vacation struct {
	Address string `json:"address"`
	// Subject defaults to "Auto: " followed by the original subject.
	Subject string    `json:"subject,omitempty"`
	Text    string    `json:"text"` // UTF-8; empty disables the reply
	From    time.Time `json:"from,omitzero"`
	Until   time.Time `json:"until,omitzero"`
	// Every is the minimum interval between replies to one sender; 0 means [DefaultVacationEvery].
	Every time.Duration `json:"every"`
	// HTML is another version of Text. [Store.SetVacation] cannot set it, and drops it if Text changes.
	HTML string `json:"-"`
}

// Active reports whether replies are sent at the time now.
func (v Vacation) Active(now time.Time) bool {
	return v.Text != "" && (v.From.IsZero() || !now.Before(v.From)) &&
		(v.Until.IsZero() || now.Before(v.Until))
}

type setVacation struct {
	Address string `cbor:"1,keyasint"`
	Subject string `cbor:"2,keyasint,omitempty"`
	Text    string `cbor:"3,keyasint,omitempty"`
	From    int64  `cbor:"4,keyasint,omitempty"`
	Until   int64  `cbor:"5,keyasint,omitempty"`
	Every   int64  `cbor:"6,keyasint,omitempty"`
}

// SetVacation sets an account's vacation reply, or disables it if Text is empty. It also resets the
// record of senders who have had a reply.
func (s *Store) SetVacation(ctx context.Context, v Vacation) error {
	if err := v.check(v.Text != ""); err != nil {
		return err
	}
	return DecideFor(ctx, s.engine, kindSetVacation, v.Address, func(a string) any { return v.command(a) })
}

// check validates a reply. One that is not enabled may have any period, so that it can always be turned off.
func (v Vacation) check(enabled bool) error {
	op := "set the vacation notice of " + engine.Quote(v.Address)
	if len(v.Subject) > MaxVacationSubject || !printable.IsLine(v.Subject) ||
		len(v.Text) > MaxVacationText || strings.ContainsRune(v.Text, 0) {
		return engine.Fail(op, engine.KindInvalid,
			fmt.Sprintf("the subject can have at most %d bytes, and the text %d", MaxVacationSubject,
				MaxVacationText))
	}
	if v.Every != 0 && v.Every < MinVacationEvery {
		return engine.Fail(op, engine.KindInvalid, "the interval between replies must be at least one day")
	}
	if enabled && !v.Until.IsZero() && !v.Until.After(v.From) {
		return engine.Fail(op, engine.KindInvalid, "the automatic reply must end after it begins")
	}
	return nil
}

func (v Vacation) command(address string) setVacation {
	return setVacation{address, v.Subject, v.Text, engine.MillisOrZero(v.From),
		engine.MillisOrZero(v.Until), cmp.Or(v.Every, DefaultVacationEvery).Milliseconds()}
}

// Vacation returns an account's vacation reply. Text is empty if there is none.
func (s *Store) Vacation(ctx context.Context, account int64) (Vacation, error) {
	r, err := NewPeople(s).AutoReply(ctx, account)
	if !r.Enabled {
		return Vacation{}, err
	}
	return r.Vacation, err
}

// Answered reports whether a sender has had the vacation notice of an account since a time.
func (s *Store) Answered(
	ctx context.Context, account int64, sender string, since time.Time,
) (bool, error) {
	found := false
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		found, err = c.Row(
			"SELECT 1 FROM vacation_answer WHERE account_id = ? AND sender = ? AND at > ?",
			nil, account, sender, since.UnixMilli())
		return err
	})
	return found, engine.ReadError("look for an earlier vacation reply", err)
}

func applySetVacation(t *engine.Tx, b setVacation) (any, error) {
	id, err := AccountID(t, "set the vacation notice of "+b.Address, b.Address)
	if err != nil {
		return nil, err
	}
	if _, err := t.DB.Exec("DELETE FROM vacation_answer WHERE account_id = ?", id); err != nil {
		return nil, err
	}
	t.Touch(-id, id)
	if b.Text == "" {
		_, err := t.DB.Exec("DELETE FROM vacation WHERE account_id = ?", id)
		return nil, err
	}
	_, err = t.DB.Exec(`INSERT OR REPLACE INTO vacation (account_id, subject, text, from_at,
		until_at, every, html) VALUES (?1, ?2, ?3, ?4, ?5, ?6,
		ifnull((SELECT html FROM vacation WHERE account_id = ?1 AND text = ?3), ''))`,
		id, b.Subject, b.Text, b.From, b.Until, b.Every)
	return nil, err
}

// VacationAnswer identifies a vacation reply from an account to a sender.
type VacationAnswer struct {
	Account int64  `cbor:"1,keyasint"`
	Sender  string `cbor:"2,keyasint"` // recipient of the reply
}

// maxVacationAnswers is the number of recorded replies per account at which old ones are deleted.
const maxVacationAnswers = 10_000

// NoteAutoReply records a vacation reply to a sender. It fails with KindExists if the sender
// already had one within the interval.
func NoteAutoReply(t *engine.Tx, b VacationAnswer) error {
	op, every := "answer "+engine.Quote(b.Sender), int64(0)
	found, err := t.DB.Row("SELECT every FROM vacation WHERE account_id = ?",
		func(st *sqlite.Stmt) { every = st.ColumnInt64(0) }, b.Account)
	if err == nil && !found {
		err = engine.Fail(op, engine.KindNotFound, "there is no vacation notice any more")
	}
	if err != nil {
		return err
	}
	had, err := t.DB.Row(
		"SELECT 1 FROM vacation_answer WHERE account_id = ? AND sender = ? AND at > ?",
		nil, b.Account, b.Sender, t.At-every)
	if err == nil && had {
		err = engine.Fail(op, engine.KindExists, "the sender already received the vacation reply")
	}
	if err != nil {
		return err
	}
	n := 0
	if _, err := t.DB.Row("SELECT count(*) FROM vacation_answer WHERE account_id = ?",
		func(st *sqlite.Stmt) { n = st.ColumnInt(0) }, b.Account); err != nil {
		return err
	}
	if n >= maxVacationAnswers {
		if _, err := t.DB.Exec("DELETE FROM vacation_answer WHERE account_id = ? AND at <= ?",
			b.Account, t.At-every); err != nil {
			return err
		}
	}
	_, err = t.DB.Exec(
		"INSERT OR REPLACE INTO vacation_answer (account_id, sender, at) VALUES (?, ?, ?)",
		b.Account, b.Sender, t.At)
	return err
}
