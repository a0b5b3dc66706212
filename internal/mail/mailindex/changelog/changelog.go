// Package changelog writes the change logs of accounts in apply. Package mailindex starts, reads
// and prunes them.
package changelog

import (
	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

// Level is the feature level from which accounts can have a change log.
const Level = 8

// Kind says what happened. The numbers are stored.
type Kind uint8

// The kinds of entry. A message with \Deleted counts as removed, and is added again when it loses
// that flag. A move is MessageCopied and then MessageRemoved.
const (
	MessageAdded Kind = iota + 1
	MessageRemoved
	FlagsChanged
	MailboxCreated
	MailboxChanged // its name, use, rights, subscription or sort order
	MailboxDeleted // follows a MessageRemoved for each of its messages
	MessageCopied  // like MessageAdded, for a message that the account had already
)

// OfMailbox reports whether an entry is about a mailbox and not about its messages.
func (k Kind) OfMailbox() bool { return k >= MailboxCreated && k <= MailboxDeleted }

// Entry is one row of a log.
type Entry struct {
	Kind    Kind
	Mailbox int64
	UID     int64

	// Set for MessageAdded, MessageCopied and MessageRemoved.
	Message int64
	Thread  thread.Key

	// FlagsChanged stands for the messages from UID to LastUID that have ModSeq, so that a STORE on
	// many messages writes one row. A message that was changed again is in the later entry.
	LastUID int64
	ModSeq  int64
}

// Span describes the range of entries in a change log: after Floor, through Newest.
type Span struct{ Floor, Newest int64 }

// Has reports whether the log has reached an entry and holds all later ones.
func (s Span) Has(entry int64) bool { return entry != 0 && s.Floor <= entry && entry <= s.Newest }

// ReadSpan returns the span of an account's log, or the zero span if it has none.
func ReadSpan(c *engine.Conn, account int64) (s Span, err error) {
	_, err = c.Row(`SELECT floor, ifnull((SELECT max(id) FROM mail_change WHERE account_id = ?1),
		floor) FROM mail_log WHERE account_id = ?1`,
		func(st *sqlite.Stmt) { s = Span{st.ColumnInt64(0), st.ColumnInt64(1)} }, account)
	return s, err
}

// Writer appends to one account's change log, and does nothing if the account has none. Calls to
// two writers of the same account must not be interleaved.
type Writer struct {
	tx      *engine.Tx
	account int64
	newest  int64 // 0: there is no log
}

// Open returns the writer for an account.
func Open(t *engine.Tx, account int64) (Writer, error) {
	if t.Level < Level {
		return Writer{}, nil
	}
	s, err := ReadSpan(t.DB, account)
	return Writer{t, account, s.Newest}, err
}

// Active reports whether the account has a log.
func (w *Writer) Active() bool { return w.newest != 0 }

// Add appends an entry.
func (w *Writer) Add(e Entry) error {
	if !w.Active() {
		return nil
	}
	w.newest = max(w.newest+1, w.tx.Stamp()) // so no number of a lost history returns
	_, err := w.tx.DB.Exec(`INSERT INTO mail_change (account_id, id, at, kind, mailbox_id, uid,
		message_id, thread, last_uid, modseq) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`,
		w.account, w.newest, w.tx.At, e.Kind, e.Mailbox, e.UID, e.Message, e.Thread.Value(),
		e.LastUID, e.ModSeq)
	return err
}

// AddMailbox appends an entry for a change to a whole mailbox. A command writes one such entry.
func AddMailbox(t *engine.Tx, account int64, kind Kind, mailbox int64) error {
	w, err := Open(t, account)
	if err != nil {
		return err
	}
	return w.Add(Entry{Kind: kind, Mailbox: mailbox})
}
