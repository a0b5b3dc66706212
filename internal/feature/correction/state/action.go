package state

import (
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/edit"
	"trivet/internal/mail/mailindex/thread"
	"trivet/internal/mail/msgid"
	"trivet/internal/spam/junkmove"
	"trivet/internal/spam/junkword"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/queue"
)

// CauseOfMove returns the cause of the corrections that a move makes, or "".
func CauseOfMove(e mailbox.Transferred) Cause { return causeAt(junkmove.Level, e) }

// causeAt is [CauseOfMove] for a command that is applied at a feature level.
func causeAt(level int, e mailbox.Transferred) Cause {
	switch junkmove.Of(level, e) {
	case junkmove.Junk:
		return Junk
	case junkmove.NotJunk:
		// Earlier releases make this exception for corrections alone.
		named := junkmove.UseByName(e.Dest.Name)
		if level >= junkmove.Level || named != mailbox.UseJunk && named != mailbox.UseTrash {
			return NotJunk
		}
	}
	return ""
}

func markMoved(t *engine.Tx, e mailbox.Transferred) error {
	cause := causeAt(t.Level, e)
	if cause == "" {
		return nil
	}
	return addMarks(t, e.Dest.AccountID, e.Messages, Mark{Cause: cause})
}

// markAppended handles clients that move a message by uploading it again.
func markAppended(t *engine.Tx, e edit.Appended) error {
	actions, err := t.DB.Texts("SELECT action FROM spam_verdict WHERE message_id = ? AND account_id = ?",
		e.Message, e.Account)
	if err != nil || len(actions) == 0 {
		return err
	}

	move := mailbox.Transferred{Dest: mailbox.Mailbox{Name: e.Name, SpecialUse: mailbox.SpecialUse(e.Use)}, Outsider: e.Outsider}
	if actions[0] == "junk" {
		move.Source.SpecialUse = mailbox.UseJunk
	}

	cause := causeAt(t.Level, move)
	if cause == "" || cause == NotJunk && e.Name != mailbox.Inbox { // other folders may be a restored backup
		return nil
	}
	return addMarks(t, e.Account, []int64{e.Message}, Mark{Cause: cause})
}

// causeOfFlags returns what a change of flags says about the messages that it changes, or "".
func causeOfFlags(e mailbox.StoringFlags) Cause {
	junk, notJunk := junkword.Find(e.Keywords)
	switch {
	case e.Op == mailbox.FlagsRemove, e.Outsider:
	case junk && !notJunk:
		return Junk
	case notJunk && !junk:
		return NotJunk
	case !junk && e.Flags&mailbox.FlagAnswered != 0:
		return Replied
	}
	return ""
}

// contradicts reports whether a flag or keyword is news for a message. Clients set keywords by themselves
// on all mail of a folder, so one that agrees with the folder only repeats the filter's verdict.
func contradicts(cause Cause, inJunk bool, flags mailbox.Flags, keywords string) bool {
	junk, notJunk := junkword.Find(keywords)
	switch cause {
	case Junk:
		return notJunk || !junk && !inJunk
	case NotJunk:
		return junk || !notJunk && inJunk
	}
	return flags&mailbox.FlagAnswered == 0
}

func markFlagged(t *engine.Tx, e mailbox.StoringFlags) error {
	cause := causeOfFlags(e)
	if cause == "" {
		return nil
	}
	inJunk := e.Mailbox.SpecialUse == mailbox.UseJunk
	var messages []int64
	for _, r := range e.UIDs {
		err := t.DB.Rows(`SELECT message_id, flags, keywords FROM mailbox_message
			WHERE mailbox_id = ? AND uid BETWEEN ? AND ? AND modseq <= ? ORDER BY uid DESC`, func(st *sqlite.Stmt) bool {
			if contradicts(cause, inJunk, mailbox.Flags(st.ColumnInt(1)), st.ColumnText(2)) {
				messages = append(messages, st.ColumnInt64(0))
			}
			return len(messages) < MaxMarks
		}, e.Mailbox.ID, r.First, r.Last, e.UnchangedSince)
		if err != nil {
			return err
		}
	}
	return addMarks(t, e.Mailbox.AccountID, messages, Mark{Cause: cause})
}

// markReplied marks the message that a submission refers to, because not every client sets \Answered.
func markReplied(t *engine.Tx, e queue.Sent) error {
	if e.Submitter == 0 || e.For != "" && len(e.To) == 0 {
		return nil
	}
	parent, err := parentOf(t.DB, e.Submitter, e.Message)
	if err != nil || parent == 0 {
		return err
	}
	recipients := strings.ToLower(strings.Join(slices.Concat(e.To, e.Recipients), " "))
	return addMarks(t, e.Submitter, []int64{parent}, Mark{Cause: Replied, Reply: e.Message, Recipients: recipients})
}

// parentOf returns the account's message that a reply names in In-Reply-To, or 0.
func parentOf(c *engine.Conn, account, reply int64) (int64, error) {
	ids, err := c.Texts("SELECT ids FROM message WHERE id = ?", reply)
	if err != nil || len(ids) == 0 {
		return 0, err
	}
	_, parents := msgid.Split(ids[0])
	if len(parents) == 0 {
		return 0, nil
	}
	return thread.Find(c, account, parents[0])
}
