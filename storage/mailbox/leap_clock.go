package mailbox

import (
	"math"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// A state that goes back in time cannot know which UIDs other attempts have given out: an older backup may be
// restored after a newer one, or one backup twice. All attempts share only the clock. So each mailbox has a
// ceiling that rises with its age, and a leap continues at that ceiling. Earlier attempts began lower, and are
// still lower unless they have added messages faster than the ceiling rose.

const (
	// uidBlock is the unit of a ceiling's base. All backups of a mailbox with fewer than 15 million UIDs get the
	// same base, whatever was imported between them.
	uidBlock = 1 << 24
	// uidsPerRootSecond makes a ceiling rise by 170 a second in a mailbox of one day, by 9 after a year, and by 3 after
	// ten years. Imports and repeated restores come early in a mailbox's life, and 32 bits must last for decades.
	uidsPerRootSecond = 100_000
)

// uidSpace is what a leap needs to know of a mailbox.
type uidSpace struct {
	mailbox, account, created, next int64

	leapt int64 // when an epoch last took it to its ceiling, or 0
}

// rise returns how far the ceiling is above its base at a time. IEEE 754 makes the result the same on all nodes.
func (u uidSpace) rise(at int64) int64 {
	return int64(uidsPerRootSecond * math.Sqrt(float64(max(at-u.created, 0))/1000))
}

// ceiling returns the UID that the clock has reached, given the time of the state's previous leap.
func (u uidSpace) ceiling(previous, now int64) int64 {
	previous = max(previous, u.leapt)

	blocks := (u.next + uidGap + uidBlock - 1) / uidBlock
	if u.created < previous {
		blocks = max((u.next-u.rise(previous))/uidBlock, 1) // those that the previous leap chose
	}
	return blocks*uidBlock + u.rise(now)
}

// safeUID returns the first UID that no client has seen.
func (u uidSpace) safeUID(previous, now int64) int64 {
	if ceiling := u.ceiling(previous, now); ceiling >= u.next {
		return ceiling
	}
	return u.next + uidGap // the mailbox has outrun the clock, or the clock was wrong
}

func advanceUIDsByClock(t *engine.Tx, e engine.Leaping) error {
	spaces, err := engine.ScanAll(t.DB, "SELECT id, account_id, created, uidnext, leapt FROM mailbox ORDER BY id",
		func(st *sqlite.Stmt) uidSpace {
			return uidSpace{st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2), st.ColumnInt64(3), st.ColumnInt64(4)}
		})
	if err != nil {
		return err
	}

	since := int64(0)
	if e.Behind > 0 {
		if since, err = uncertainSince(t, e); err != nil {
			return err
		}
	}

	for _, u := range spaces {
		if err := u.continueAt(t, u.safeUID(e.Previous, t.At), since); err != nil {
			return err
		}
	}
	return nil
}

// continueAt makes uid the mailbox's next. Unless since is 0, the messages that were saved from then on move there.
func (u uidSpace) continueAt(t *engine.Tx, uid, since int64) error {
	if uid > lastUID-uidBlock {
		return u.renewValidity(t)
	}

	first := u.next
	if since > 0 {
		_, err := t.DB.Row("SELECT uid FROM mailbox_message WHERE mailbox_id = ? AND uid >= ? AND save_date >= ? ORDER BY uid",
			func(st *sqlite.Stmt) { first = st.ColumnInt64(0) }, u.mailbox, u.next-uidGap, since)
		if err != nil {
			return err
		}
	}

	gap := uid - first
	if first < u.next {
		r := Renumbering{first: u.mailbox, last: u.mailbox, since: since, newest: uidGap, gap: gap}
		if err := renumber(t, r); err != nil {
			return err
		}
	}

	_, err := t.DB.Exec("UPDATE mailbox SET uidnext = uidnext + ? WHERE id = ?", gap, u.mailbox)
	return err
}

// renewValidity makes clients forget a mailbox that has too few UIDs left for a leap. Its UIDs stay as they are.
func (u uidSpace) renewValidity(t *engine.Tx) error {
	validity := t.At/1000 + validityGap // for the mailbox of a removed account, which is replayed alone
	_, err := t.DB.Row("UPDATE account SET uidvalidity = uidvalidity + 1 WHERE id = ? RETURNING uidvalidity",
		func(st *sqlite.Stmt) { validity = st.ColumnInt64(0) }, u.account)
	if err != nil {
		return err
	}

	_, err = t.DB.Exec("UPDATE mailbox SET uidvalidity = max(uidvalidity + 1, ?) & 0xffffffff WHERE id = ?",
		validity, u.mailbox)
	return err
}
