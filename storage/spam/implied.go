package spam

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// The leader infers lessons and known senders from how users handle their mail. It proposes them
// with existing commands, which every release applies alike.

const (
	// DeletedAfter is how long an unread message must stay in Trash before it is learned as spam.
	DeletedAfter = time.Hour
	// deletedUntil is the time in Trash after which a message is no longer learned, so that a reset
	// model stays empty.
	deletedUntil = 24 * time.Hour
	// suspectPoints is the score that a deleted message needs, without the classifier's positive
	// points, because users also delete newsletters unread.
	suspectPoints = 1.0
)

// LearnDeleted queues as spam the suspicious messages that reached the inbox and were deleted
// unread, and returns their number. The leader calls it periodically.
func (s *Store) LearnDeleted(ctx context.Context) (int, error) {
	var lessons []SpamLesson
	now := s.engine.Now()
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT DISTINCT b.account_id, i.message_id FROM mailbox b
			CROSS JOIN mailbox_message i ON i.mailbox_id = b.id AND i.uid > `+mailbox.BelowNewest("b.id", "?1")+`
			CROSS JOIN spam_verdict v ON v.message_id = i.message_id AND v.account_id = b.account_id
			CROSS JOIN message g ON g.id = i.message_id
			WHERE b.special_use = ?2 AND b.unseen > 0 AND i.flags & ?3 = 0
			AND i.save_date BETWEEN ?4 AND ?5 AND v.action = 'accept'
			AND (SELECT total(r.points) FROM spam_reason r WHERE r.message_id = v.message_id
				AND r.account_id = v.account_id AND (r.name <> 'classifier' OR r.points < 0)) >= ?6
			AND NOT EXISTS (SELECT 1 FROM spam_lesson l WHERE l.account_id = b.account_id)
			AND NOT EXISTS (SELECT 1 FROM spam_learned d WHERE d.account_id = b.account_id
				AND d.hash = substr(g.hash, 1, ?7))
			LIMIT ?8`, func(st *sqlite.Stmt) bool {
			lessons = append(lessons, SpamLesson{Account: st.ColumnInt64(0),
				Message: st.ColumnInt64(1), Unwanted: true, Source: LessonDeleted})
			return true
		}, keptNewest, string(mailbox.UseTrash), mailbox.FlagSeen,
			now.Add(-deletedUntil).UnixMilli(), now.Add(-DeletedAfter).UnixMilli(),
			suspectPoints, SpamHashSize, maxChangeLessons)
	})
	if err != nil {
		return 0, engine.ReadError("look for mail that was deleted unread", err)
	}
	return len(lessons), s.AddLessons(ctx, lessons)
}

// ReleaseAuthors records as known senders the authenticated authors of those queued lessons that a
// user marked as not spam. Keywords do not count, because clients set them automatically.
func (s *Store) ReleaseAuthors(ctx context.Context, lessons []int64) error {
	var authors []KnownSender
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		for _, id := range lessons {
			_, err := c.Row(`SELECT l.account_id, g.envelope FROM spam_lesson l
				JOIN message g ON g.id = l.message_id
				JOIN spam_reason r ON r.message_id = g.id AND r.account_id = l.account_id
				WHERE l.id = ? AND NOT l.unwanted AND l.source IN (?, ?) AND r.name IN (?, ?)`,
				func(st *sqlite.Stmt) {
					authors = append(authors, KnownSender{Account: st.ColumnInt64(0),
						Address: authorOf(engine.ColumnBytes(st, 1)), How: SenderReleased})
				}, id, string(LessonMoved), string(LessonButton), ReasonProven, ReasonSigned)
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return engine.ReadError("look for authors of wanted mail", err)
	}
	return s.RememberSenders(ctx, authors)
}
