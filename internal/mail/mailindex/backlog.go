package mailindex

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

// Limits of one indexing command, which delays other commands while it is applied.
const (
	stepMessages = 200
	stepBytes    = 256 << 10 // bytes of message ids per step, exceeded by at most one message
)

type (
	// unindexed is a row of thread_backlog.
	unindexed struct {
		Mailbox int64 `cbor:"1,keyasint"`
		Through int64 `cbor:"2,keyasint"` // the greatest UID that may lack a thread
	}
	// indexMessages is the command that assigns threads to a mailbox's newest unindexed messages.
	indexMessages struct {
		Backlog  unindexed    `cbor:"1,keyasint"`
		Messages []oldMessage `cbor:"2,keyasint"`
		Rest     int64        `cbor:"3,keyasint"` // Through afterwards; 0: the mailbox is done
	}
	// oldMessage holds the UID and message ids of a message that has no thread yet. The ids need
	// not be UTF-8.
	oldMessage struct {
		UID        int64  `cbor:"1,keyasint"`
		Content    int64  `cbor:"2,keyasint"`
		IDs        []byte `cbor:"3,keyasint"`
		References []byte `cbor:"4,keyasint,omitempty"`
	}
)

func startBacklog(t *engine.Tx, e engine.LevelRaised) error {
	if e.Level != thread.Level {
		return nil
	}
	_, err := t.DB.Exec(`INSERT OR REPLACE INTO thread_backlog
		SELECT id, uidnext FROM mailbox WHERE messages > 0`)
	return err
}

// IndexBacklog assigns threads to the mail that was stored before the thread index existed, in
// small steps, and returns when none is left. Mailboxes take turns, newest messages first, because
// replies most likely refer to those. The leader calls it.
func (x *Index) IndexBacklog(ctx context.Context) error {
	for mailbox := int64(0); ; {
		step, err := x.nextStep(ctx, mailbox)
		if err != nil || step.Backlog.Mailbox == 0 && mailbox == 0 {
			return engine.ReadError("index older mail", err)
		}
		if mailbox = step.Backlog.Mailbox; mailbox == 0 {
			continue // with the next round
		}
		if err := x.engine.Decide(ctx, kindIndexMessages, step); err != nil {
			return err
		}
	}
}

// nextStep prepares the indexing command for the next mailbox, after the given one, that has
// unindexed messages. The command names no mailbox if there is none.
func (x *Index) nextStep(ctx context.Context, after int64) (step indexMessages, err error) {
	err = x.withOldMail(ctx, func(old *oldMail) error {
		step = indexMessages{}
		found, err := old.conn.Row(`SELECT mailbox_id, uid FROM thread_backlog WHERE mailbox_id > ?
			ORDER BY mailbox_id LIMIT 1`, func(st *sqlite.Stmt) {
			step.Backlog = unindexed{st.ColumnInt64(0), st.ColumnInt64(1)}
		}, after)
		if err != nil || !found {
			return err
		}
		return step.fill(old)
	})
	return step, err
}

func (b *indexMessages) fill(old *oldMail) error {
	var failed error
	size := 0
	err := old.conn.Rows(`SELECT uid, message_id FROM mailbox_message
		WHERE mailbox_id = ? AND uid <= ? AND thread IS NULL ORDER BY uid DESC`,
		func(st *sqlite.Stmt) bool {
			uid, content := st.ColumnInt64(0), st.ColumnInt64(1)
			if len(b.Messages) == stepMessages || size > stepBytes {
				b.Rest = uid
				return false
			}
			var m thread.Message
			m, _, failed = old.message(content)
			b.Messages = append(b.Messages,
				oldMessage{uid, content, []byte(m.IDs), []byte(m.References)})
			size += len(m.IDs) + len(m.References)
			return failed == nil
		}, b.Backlog.Mailbox, b.Backlog.Through)
	if err != nil {
		return err
	}
	return failed
}

func applyIndexMessages(t *engine.Tx, b indexMessages) (any, error) {
	var account int64
	mailbox := b.Backlog.Mailbox
	found, err := t.DB.Row("SELECT account_id FROM mailbox WHERE id = ?",
		func(st *sqlite.Stmt) { account = st.ColumnInt64(0) }, mailbox)
	if err != nil || !found {
		return nil, err
	}
	keeper := thread.NewKeeper(t, account, mailbox)
	for _, m := range b.Messages {
		if err := indexMessage(t, keeper, mailbox, m); err != nil {
			return nil, err
		}
	}
	threads, err := keeper.Flush()
	if err != nil {
		return nil, err
	}
	// The backlog stays as it is if older mail was copied into the mailbox meanwhile.
	err = t.ExecAll([]string{
		"UPDATE mailbox SET threads = threads + ?2 WHERE id = ?1",
		"UPDATE thread_backlog SET uid = ?4 WHERE mailbox_id = ?1 AND uid = ?3",
		"DELETE FROM thread_backlog WHERE mailbox_id = ?1 AND uid = 0",
	}, mailbox, threads, b.Backlog.Through, b.Rest)
	if err != nil {
		return nil, err
	}
	more, err := t.DB.Row("SELECT 1 FROM thread_backlog LIMIT 1", nil)
	if !more {
		t.Note(backlogDone{})
	}
	return nil, err
}

// indexMessage gives a message its thread, unless it is gone or has one.
func indexMessage(t *engine.Tx, k *thread.Keeper, mailbox int64, m oldMessage) error {
	waiting, err := t.DB.Row(`SELECT 1 FROM mailbox_message WHERE mailbox_id = ? AND uid = ?
		AND message_id = ? AND thread IS NULL`, nil, mailbox, m.UID, m.Content)
	if err != nil || !waiting {
		return err
	}
	key, err := k.Keep(thread.Message{Content: m.Content, IDs: string(m.IDs),
		References: string(m.References)})
	if err != nil {
		return err
	}
	_, err = t.DB.Exec("UPDATE mailbox_message SET thread = ? WHERE mailbox_id = ? AND uid = ?",
		key.Value(), mailbox, m.UID)
	return err
}
