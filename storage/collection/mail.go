package collection

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/queue"
)

// Outcome is the result of processing a message with a calendar part.
type Outcome string

// The outcomes. All but Taken give the reason why the calendar was not changed.
const (
	Taken         Outcome = "taken"
	InJunk        Outcome = "junk"           // the message was delivered to Junk or Trash
	Unproved      Outcome = "unproved"       // the message did not pass DMARC
	UnknownSender Outcome = "unknown-sender" // no colleague, contact or correspondent sent it
	WrongSender   Outcome = "wrong-sender"   // the sender is not the event's organizer
	OnBehalf      Outcome = "on-behalf"      // as WrongSender, for an event that the account does not have
	NotInvited    Outcome = "not-invited"
	NoEvent       Outcome = "no-event" // the account does not have the event
	Outdated      Outcome = "outdated"
	Unusable      Outcome = "unusable" // not a valid request, reply or cancellation
	OverQuota     Outcome = "over-quota"
	TooMany       Outcome = "too-many-instances"
	Proposed      Outcome = "proposed" // an attendee proposes a time, which the organizer decides on
)

// Mail is a message with a calendar part, for one of its recipients.
type Mail struct {
	Message int64   `cbor:"1,keyasint"`
	Account int64   `cbor:"2,keyasint"`
	Outcome Outcome `cbor:"3,keyasint"`
	Proved  string  `cbor:"-"` // the author's domain, if authenticated
}

// MailCame returns a channel that signals when [Store.WaitingMail] may have more. It supports only
// one receiver.
func (s *Store) MailCame() <-chan struct{} { return s.mail.Changed() }

// WaitingMail returns up to 100 unprocessed messages that follow after, oldest first.
func (s *Store) WaitingMail(ctx context.Context, after Mail) ([]Mail, error) {
	return readAll(ctx, s, scanMail, `SELECT * FROM collection_mail WHERE outcome = ''
		AND (message_id, account_id) > (?, ?) ORDER BY 1, 2 LIMIT 100`,
		after.Message, after.Account)
}

// Outcome returns a message's outcome, or "" if it is unprocessed or was not delivered here.
func (s *Store) Outcome(ctx context.Context, account, message int64) (Outcome, error) {
	m, err := s.Mail(ctx, account, message)
	return m.Outcome, err
}

// Mail returns the record of a message, or the zero Mail if it was not delivered to the account.
func (s *Store) Mail(ctx context.Context, account, message int64) (Mail, error) {
	found, err := readAll(ctx, s, scanMail,
		"SELECT * FROM collection_mail WHERE message_id = ? AND account_id = ?", message, account)
	if len(found) == 0 {
		return Mail{}, err
	}
	return found[0], err
}

// UnappliedMail returns up to 20 recent messages that did not change an account's calendar, newest
// first. It searches the latest 20,000 of all accounts.
func (s *Store) UnappliedMail(ctx context.Context, account int64) ([]Mail, error) {
	return readAll(ctx, s, scanMail, `SELECT * FROM
		(SELECT * FROM collection_mail ORDER BY message_id DESC LIMIT 20000)
		WHERE account_id = ? AND outcome IN (?, ?, ?, ?, ?) ORDER BY message_id DESC LIMIT 20`,
		account, Unproved, UnknownSender, WrongSender, OnBehalf, NoEvent)
}

func scanMail(st *sqlite.Stmt) Mail {
	return Mail{st.ColumnInt64(0), st.ColumnInt64(1), Outcome(st.ColumnText(3)), st.ColumnText(2)}
}

func noteMail(t *engine.Tx, m queue.CalendarDelivered) error {
	t.Changes(mailCame)
	_, err := t.DB.Exec(`INSERT OR IGNORE INTO collection_mail VALUES (?, ?, ?,
		iif(? OR EXISTS (SELECT 1 FROM mailbox WHERE id = ? AND special_use IN (?, ?)), ?, ''))`,
		m.Message, m.Account, m.Proved, m.Junk, m.Mailbox, mailbox.UseJunk, mailbox.UseTrash,
		InJunk)
	return err
}

func settleMail(t *engine.Tx, m Mail) error {
	return expect(t, `UPDATE collection_mail SET outcome = ?
		WHERE message_id = ? AND account_id = ? AND outcome = '' RETURNING 1`,
		m.Outcome, m.Message, m.Account)
}

func forgetMail(t *engine.Tx, c engine.Collected) error {
	_, err := t.DB.Exec("DELETE FROM collection_mail WHERE message_id = ?", c.Message)
	return err
}
