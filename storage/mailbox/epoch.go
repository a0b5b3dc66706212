package mailbox

import (
	"cmp"
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// A mailbox's counters skip at their first use in an epoch (see [engine.Tx.Epoch]), and not when that begins. So a
// client of an unchanged mailbox sees no change, and an unused mailbox can still become a mirror.

const (
	// highestCeiling leaves a quarter of the UIDs to a mailbox whose clock is decades ahead.
	highestCeiling = 3 << 30
	// modseqWheel bounds the skip of a modification sequence that is ahead of the clock.
	modseqWheel = 1 << 20
)

// skipUIDs returns the first UID that a mailbox gives out in this epoch, which is at least next.
func skipUIDs(t *engine.Tx, mailbox, next int64) (int64, error) {
	previous, leapErr := engine.LastLeap(t.DB)
	began, err := engine.EpochBegan(t.DB)
	if err := cmp.Or(leapErr, err); err != nil {
		return 0, err
	}

	u := uidSpace{mailbox: mailbox, next: next}
	_, err = t.DB.Row("SELECT created, leapt FROM mailbox WHERE id = ?",
		func(st *sqlite.Stmt) { u.created, u.leapt = st.ColumnInt64(0), st.ColumnInt64(1) }, mailbox)
	if err != nil {
		return 0, err
	}

	// The ceiling of the epoch's beginning leaves room for an import, before a restore continues at that of its own time.
	at := max(began, previous)
	uid, byClock := u.firstOfEpoch(previous, at)
	if byClock {
		u.leapt = at
	}
	_, err = t.DB.Exec("UPDATE mailbox SET uid_epoch = ?, leapt = ? WHERE id = ?", t.Epoch(), u.leapt, mailbox)
	return uid, err
}

// firstOfEpoch is like [uidSpace.safeUID], but never uses up the UIDs, however often it is called. If the ceiling is too
// low or too high, it skips a small share of the remaining UIDs, which varies so that two attempts rarely meet.
func (u uidSpace) firstOfEpoch(previous, now int64) (uid int64, byClock bool) {
	if ceiling := u.ceiling(previous, now); u.created < now && u.next <= ceiling && ceiling < highestCeiling {
		return ceiling, true
	}

	wheel := (lastUID-u.next)>>17 + 1
	return u.next + wheel + max(now, 0)%wheel, false
}

// validityStep returns by how much UIDVALIDITY advances for a new mailbox if the account's last value is well ahead of the
// clock. Only that step then tells the mailbox from one of a lost history.
func validityStep(t *engine.Tx) int64 { return 1 + t.Epoch()/engine.IDsPerCommand%1024 }

// lastModSeq returns the modification sequence after which a mailbox's next change follows.
func lastModSeq(t *engine.Tx, mailbox int64) (modseq int64, _ error) {
	var account, epoch int64
	found, err := t.DB.Row("SELECT highestmodseq, account_id, modseq_epoch FROM mailbox WHERE id = ?", func(st *sqlite.Stmt) {
		modseq, account, epoch = st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2)
	}, mailbox)
	if !found || err != nil || epoch == t.Epoch() {
		return modseq, err
	}

	next := t.SequenceClock()
	if next <= modseq {
		next = modseq + modseqWheel + max(t.At, 0)%modseqWheel
	}

	t.Note(&cacheChange{mailbox: mailbox, dropped: true}) // so that it is read again
	return next, t.ExecAll([]string{
		"UPDATE mailbox SET highestmodseq = ?3, skipped_after = ?2, skipped_before = ?3, modseq_epoch = ?5 WHERE id = ?1",
		"UPDATE mirror_folder SET modseq = ?3 WHERE account_id = ?4 AND target = ?1 AND modseq = ?2", // see changedHere
	}, mailbox, modseq, next, account, t.Epoch())
}

// ClientChanges is like [Store.Changes] for a modification sequence that a client has kept. If the mailbox has last
// skipped that one, the client has seen a lost history, and gets [Store.AllChanges].
func (s *Store) ClientChanges(ctx context.Context, mailbox int64, since uint64) (Changes, error) {
	var lost bool
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		lost, err = c.Row("SELECT 1 FROM mailbox WHERE id = ?1 AND skipped_after < ?2 AND ?2 < skipped_before", nil, mailbox, int64(since))
		return err
	})

	switch {
	case err != nil:
		return Changes{}, engine.ReadError("read changes", err)
	case lost:
		return s.AllChanges(ctx, mailbox)
	}
	return s.Changes(ctx, mailbox, since)
}

// AllChanges returns the flags of all messages, for a client whose cache of them cannot be trusted.
func (s *Store) AllChanges(ctx context.Context, mailbox int64) (Changes, error) {
	ch, err := s.Changes(ctx, mailbox, 0)
	ch.Forgotten = true
	return ch, err
}

// BelowNewest returns SQL for a UID that only the newest messages of a mailbox exceed, given expressions for the mailbox
// and for their number. UIDNEXT does not tell that, because UIDs skip.
func BelowNewest(mailbox, count string) string {
	return "ifnull((SELECT uid FROM mailbox_message WHERE mailbox_id = " + mailbox + " ORDER BY uid DESC LIMIT 1 OFFSET " + count + "), 0)"
}

// Newest returns the range of UIDs that has a mailbox's newest n messages.
func (s *Store) Newest(ctx context.Context, mailbox int64, n int) (Range, error) {
	r := Range{Last: maxUID}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row("SELECT "+BelowNewest("?", "?"), func(st *sqlite.Stmt) { r.First = uint32(st.ColumnInt64(0)) + 1 }, mailbox, n)
		return err
	})
	return r, engine.ReadError("list messages", err)
}
