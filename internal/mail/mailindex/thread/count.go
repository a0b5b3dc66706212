package thread

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Keeper maintains threads and their numbers while messages enter or leave one mailbox.
//
// mailbox.threads counts the threads with a message in that mailbox. thread_spread counts, for each
// set of two or more mailboxes, the threads that have messages in exactly those. Together they give
// the number of threads in any set of mailboxes, see [Overlap].
type Keeper struct {
	db               *engine.Conn
	account, mailbox int64
	threads          int
	spreads          map[string]int
}

// NewKeeper returns a keeper for a mailbox. [Keeper.Flush] must follow in the same command.
func NewKeeper(t *engine.Tx, account, mailbox int64) *Keeper {
	return &Keeper{db: t.DB, account: account, mailbox: mailbox, spreads: map[string]int{}}
}

// Enter counts a message that joins a known thread. Call it before the thread is stored in the
// message's row.
func (k *Keeper) Enter(thread Key) error {
	others, err := Mailboxes(k.db, thread)
	if err == nil && !slices.Contains(others, k.mailbox) {
		k.count(others, 1)
	}
	return err
}

// Left updates the thread counts after messages were deleted, and removes threads that are now
// empty. It reorders threads.
func (k *Keeper) Left(threads []Key) error {
	slices.Sort(threads)
	for _, thread := range slices.Compact(threads) {
		if thread == "" {
			continue
		}
		others, err := Mailboxes(k.db, thread)
		if err == nil && len(others) == 0 {
			err = forget(k.db, thread)
		}
		if err != nil {
			return err
		}
		if !slices.Contains(others, k.mailbox) {
			k.count(others, -1)
		}
	}
	return nil
}

// count records that a thread entered (1) or left (-1) this mailbox; others lists the other
// mailboxes that hold the thread.
func (k *Keeper) count(others []int64, n int) {
	k.threads += n
	if len(others) > 1 {
		k.spreads[formatSet(others)] -= n
	}
	if len(others) > 0 {
		at, _ := slices.BinarySearch(others, k.mailbox)
		k.spreads[formatSet(slices.Insert(others, at, k.mailbox))] += n
	}
}

// Flush writes the changes to thread_spread. It returns the amount to add to mailbox.threads, so
// that the caller can include it in an UPDATE that it runs anyway.
func (k *Keeper) Flush() (threads int, err error) {
	for _, set := range slices.Sorted(maps.Keys(k.spreads)) {
		_, err := k.db.Exec(`INSERT INTO thread_spread VALUES (?, ?, ?)
			ON CONFLICT DO UPDATE SET threads = threads + excluded.threads`,
			k.account, set, k.spreads[set])
		if err == nil && k.spreads[set] <= 0 {
			_, err = k.db.Exec(`DELETE FROM thread_spread WHERE account_id = ? AND mailboxes = ?
				AND threads = 0`, k.account, set)
		}
		if err != nil {
			return 0, err
		}
	}
	return k.threads, nil
}

func formatSet(mailboxes []int64) string {
	var text []byte
	for _, id := range mailboxes {
		text = strconv.AppendInt(append(text, ' '), id, 10)
	}
	return string(text[1:])
}

// Overlap returns by how much the sum of mailbox.threads over some mailboxes of an account exceeds
// the number of their threads.
func Overlap(c *engine.Conn, account int64, chosen func(mailbox int64) bool) (n int, err error) {
	err = c.Rows("SELECT mailboxes, threads FROM thread_spread WHERE account_id = ?",
		func(st *sqlite.Stmt) bool {
			counted := 0
			for text := range strings.SplitSeq(st.ColumnText(0), " ") {
				if id, _ := strconv.ParseInt(text, 10, 64); chosen(id) {
					counted++
				}
			}
			n += max(counted-1, 0) * st.ColumnInt(1)
			return true
		}, account)
	return n, err
}

// rowsPerSeek is how many rows Mailboxes reads before it seeks the next mailbox instead.
const rowsPerSeek = 8

// Mailboxes returns the mailboxes with messages of a thread, ascending. Its cost does not grow with
// the number of these messages.
func Mailboxes(c *engine.Conn, thread Key) ([]int64, error) {
	var found []int64
	for last, rows := int64(0), rowsPerSeek; rows == rowsPerSeek; {
		rows = 0
		err := c.Rows(`SELECT mailbox_id FROM mailbox_message INDEXED BY mailbox_message_thread
			WHERE thread = ? AND mailbox_id > ? ORDER BY mailbox_id`, func(st *sqlite.Stmt) bool {
			if id := st.ColumnInt64(0); id != last {
				found, last = append(found, id), id
			}
			rows++
			return rows < rowsPerSeek
		}, thread.Value(), last)
		if err != nil {
			return nil, err
		}
	}
	return found, nil
}
