package mailbox

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/guest"
	"trivet/internal/mail/mailindex/changelog"
	"trivet/internal/mail/mailindex/edit"
	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

// Limits on changes to mailboxes.
const (
	MaxKeyword  = 255       // bytes of one keyword
	MaxKeywords = 100       // on one message
	MaxRanges   = 100_000   // UID ranges of one command
	maxUID      = 1<<32 - 2 // the last UID given out in a mailbox (RFC 9051 section 2.3.1.1)
)

type (
	appendMessage struct {
		Content  engine.Record `cbor:"1,keyasint"`
		Mailbox  int64         `cbor:"2,keyasint"`
		Flags    Flags         `cbor:"3,keyasint,omitempty"`
		Keywords string        `cbor:"4,keyasint,omitempty"`
		Date     int64         `cbor:"5,keyasint"`
		Zone     int           `cbor:"6,keyasint,omitempty"`
		Guest    int64         `cbor:"7,keyasint,omitempty"`
	}
)

// Append adds a message to a mailbox. Appending the same content twice adds two messages. It fails
// with KindNotFound if the mailbox does not exist and with KindOverQuota if it is full.
func (s *Store) Append(
	ctx context.Context, mailbox int64, c *engine.Content, flags Flags, keywords []string,
	date time.Time,
) (Appended, error) {
	joined, err := canonicalKeywords(keywords)
	if err != nil {
		return Appended{}, err
	}
	seconds, zone := DateAndZone(date)
	var out Appended
	body := appendMessage{s.engine.Record(c), mailbox, flags, joined, seconds, zone, guest.Of(ctx)}
	_, err = s.engine.Propose(ctx, kindAppend, nil, body, &out)
	return out, err
}

// DateAndZone splits an INTERNALDATE into Unix seconds and a zone offset for the log.
func DateAndZone(t time.Time) (seconds int64, minutes int) {
	_, offset := t.Zone()
	return t.Unix(), offset / 60
}

// NewItem describes a message to add to a mailbox.
type NewItem struct {
	Message  int64
	Size     int64
	Flags    Flags
	Keywords string
	Date     int64
	Zone     int
}

// Target identifies a mailbox by ID or, if ID is 0, by account and name.
type Target struct {
	ID, Account int64
	Name        string
}

// AddItem adds a message to a mailbox and returns its UID. The caller charges the quota.
func AddItem(t *engine.Tx, to Target, it NewItem) (uid int64, err error) {
	return addItem(t, to, it, 0)
}

// addItem is like AddItem. A mirror passes the message's UID at the source, which it keeps if the mailbox has had
// no messages from elsewhere.
func addItem(t *engine.Tx, to Target, it NewItem, wish int64) (uid int64, err error) {
	a, err := startAdding(t, to, 1, wish)
	if err != nil {
		return 0, err
	}
	if uid, err = a.add(it, ""); err != nil {
		return 0, err
	}
	return uid, a.finish()
}

// adder adds messages to one mailbox, and writes the mailbox's counters once.
type adder struct {
	tx               *engine.Tx
	mailbox, account int64
	uidNext, modseq  int64
	mirrorNext       int64 // the column mirror_next

	messages, unseen, deleted, size int64 // totals of the added messages
	unindexed                       bool  // an added message has no thread yet

	threads *thread.Keeper
	log     changelog.Writer
}

// startAdding prepares to add n messages. wish is that of [addItem], or 0.
func startAdding(t *engine.Tx, to Target, n int, wish int64) (*adder, error) {
	a := &adder{tx: t}
	// Read, then written: RETURNING makes a temporary table, which costs more than both.
	const next = "SELECT uidnext, highestmodseq, account_id, id, mirror_next, uid_epoch, modseq_epoch FROM mailbox WHERE "
	query, key := next+"id = ?", []any{to.ID}
	if to.ID == 0 {
		query, key = next+"account_id = ? AND name = ?", []any{to.Account, to.Name}
	}
	var uidEpoch, modseqEpoch int64
	found, err := t.DB.Row(query, func(st *sqlite.Stmt) {
		a.uidNext, a.modseq = st.ColumnInt64(0), st.ColumnInt64(1)
		a.account, a.mailbox = st.ColumnInt64(2), st.ColumnInt64(3)
		a.mirrorNext, uidEpoch, modseqEpoch = st.ColumnInt64(4), st.ColumnInt64(5), st.ColumnInt64(6)
	}, key...)
	if err != nil {
		return nil, err
	}

	switch {
	case a.mirrorNext == 0:
	case wish != 0:
		a.uidNext, a.mirrorNext = wish, max(a.mirrorNext, wish+1)
	default:
		a.uidNext, a.mirrorNext = beyondSource(max(a.uidNext, a.mirrorNext)), 0
	}

	if found {
		if err := a.enterEpoch(uidEpoch, modseqEpoch); err != nil {
			return nil, err
		}
	}
	if !found || a.uidNext+int64(n)-1 > maxUID {
		return nil, engine.Fail("add message", engine.KindNotFound,
			"the mailbox was deleted, or has no UIDs left")
	}
	a.threads = thread.NewKeeper(t, a.account, a.mailbox)
	a.log, err = changelog.Open(t, a.account)
	return a, err
}

// enterEpoch skips the counters that were last used in another epoch. A mirror keeps its source's UIDs.
func (a *adder) enterEpoch(uidEpoch, modseqEpoch int64) (err error) {
	if uidEpoch != a.tx.Epoch() && a.mirrorNext == 0 {
		a.uidNext, err = skipUIDs(a.tx, a.mailbox, a.uidNext)
	}
	if modseqEpoch != a.tx.Epoch() && err == nil {
		a.modseq, err = lastModSeq(a.tx, a.mailbox)
	}
	return err
}

// add inserts a message with the next UID and modification sequence. key is its existing thread in
// this account, or empty.
func (a *adder) add(it NewItem, key thread.Key) (uid int64, err error) {
	t, kind := a.tx, changelog.MessageAdded
	if key != "" {
		kind = changelog.MessageCopied
	}
	if key, err = a.enterThread(it.Message, key); err != nil {
		return 0, err
	}
	uid = a.uidNext
	a.uidNext, a.modseq, a.messages, a.size = uid+1, a.modseq+1, a.messages+1, a.size+it.Size
	if it.Flags&FlagSeen == 0 {
		a.unseen++
	}
	if it.Flags&FlagDeleted != 0 {
		a.deleted++
	}
	_, err = t.DB.Exec(`INSERT OR FAIL INTO mailbox_message (mailbox_id, uid, message_id, flags,
		keywords, modseq, size, internal_date, zone, save_date, thread)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`, a.mailbox, uid, it.Message, it.Flags,
		it.Keywords, a.modseq, it.Size, it.Date, it.Zone, t.At, key.Value())
	if err != nil {
		return 0, err
	}
	t.Note(&cacheChange{mailbox: a.mailbox, modseq: uint64(a.modseq), keywords: it.Keywords,
		row: cacheRow{message: it.Message, modseq: uint64(a.modseq), size: it.Size, date: it.Date,
			saved: t.At, uid: uint32(uid), zone: int16(it.Zone), flags: it.Flags}})
	if it.Flags&FlagDeleted == 0 {
		err = a.log.Add(changelog.Entry{Kind: kind, Mailbox: a.mailbox, UID: uid,
			Message: it.Message, Thread: key})
	}
	if err != nil {
		return 0, err
	}
	return uid, engine.Emit(t, Added{a.account, it.Message, it.Flags&FlagDraft != 0})
}

// enterThread counts the message in the thread key, or assigns a thread if key is empty.
func (a *adder) enterThread(message int64, key thread.Key) (_ thread.Key, err error) {
	if a.tx.Level < thread.Level {
		return "", nil
	}
	if key != "" {
		return key, a.threads.Enter(key)
	}
	key, err = a.threads.Assign(message)
	a.unindexed = a.unindexed || key == ""
	return key, err
}

func (a *adder) finish() error {
	t := a.tx
	t.Touch(a.mailbox, a.account)
	threads, err := a.threads.Flush()
	if err == nil && a.unindexed {
		_, err = t.DB.Exec("INSERT OR REPLACE INTO thread_backlog VALUES (?, ?)",
			a.mailbox, a.uidNext)
	}
	if err != nil {
		return err
	}
	_, err = t.DB.Exec(`UPDATE mailbox SET uidnext = max(uidnext, ?), mirror_next = ?, highestmodseq = ?, messages = messages + ?,
		unseen = unseen + ?, deleted = deleted + ?, size = size + ?, threads = threads + ?
		WHERE id = ?`,
		a.uidNext, a.mirrorNext, a.modseq, a.messages, a.unseen, a.deleted, a.size, threads, a.mailbox)
	return err
}

// Charge adds bytes and messages to an account's usage, or fails with KindOverQuota.
func Charge(t *engine.Tx, op string, account, byteCount, messages int64) error {
	charged, err := t.DB.Exec(`UPDATE account SET used_bytes = used_bytes + ?1,
		used_messages = used_messages + ?2 WHERE id = ?3 AND (?1 <= 0 AND ?2 <= 0
		OR (quota_bytes = 0 OR used_bytes + ?1 <= quota_bytes)
		AND (quota_messages = 0 OR used_messages + ?2 <= quota_messages))`,
		byteCount, messages, account)
	if err != nil || charged > 0 {
		return err
	}
	switch found, err := t.DB.Row("SELECT 1 FROM account WHERE id = ?", nil, account); {
	case err != nil:
		return err
	case !found:
		return engine.Fail(op, engine.KindNotFound, "the account no longer exists")
	}
	return engine.Fail(op, engine.KindOverQuota, "delete some messages first")
}

func applyAppend(t *engine.Tx, b appendMessage) (any, error) {
	m, err := findMailbox(t, "append", b.Mailbox)
	if err != nil {
		return nil, err
	}
	if err := Charge(t, "append", m.AccountID, b.Content.Size, 1); err != nil {
		return nil, err
	}
	return addCharged(t, m, b, 0)
}

// addCharged appends a message that the account's usage already includes. wish is that of [addItem], or 0.
func addCharged(t *engine.Tx, m Mailbox, b appendMessage, wish int64) (Appended, error) {
	id, err := t.AddContent(b.Content, 1)
	if err != nil {
		return Appended{}, err
	}

	outsider, err := isOutsider(t, b.Guest, m.AccountID)
	if err != nil {
		return Appended{}, err
	}

	uid, err := addItem(t, Target{ID: m.ID}, NewItem{Message: id, Size: b.Content.Size,
		Flags: b.Flags, Keywords: b.Keywords, Date: b.Date, Zone: b.Zone}, wish)
	if err == nil {
		err = engine.Emit(t, edit.Appended{Account: m.AccountID, Mailbox: m.ID, Name: m.Name,
			Use: string(m.SpecialUse), UID: uid, Message: id, Outsider: outsider})
	}
	return Appended{UIDValidity: m.UIDValidity, UID: uint32(uid)}, err
}

// findMailbox returns a mailbox, or a KindNotFound error for op.
func findMailbox(t *engine.Tx, op string, id int64) (Mailbox, error) {
	m, err := ReadMailbox(t.DB, id)
	if engine.KindOf(err) == engine.KindNotFound {
		return m, engine.Fail(op, engine.KindNotFound, "the mailbox was deleted")
	}
	return m, err
}

// Carries implements [engine.Carrier].
func (b appendMessage) Carries() []engine.Record { return []engine.Record{b.Content} }
