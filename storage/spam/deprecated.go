package spam

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// Teach queues messages of a mailbox as lessons for its account, without moving them.
//
// Deprecated: Use [Store.AddLessons].
func (s *Store) Teach(ctx context.Context, box int64, uids []mailbox.Range, unwanted bool) error {
	if err := mailbox.CheckRanges("teach", uids); err != nil {
		return err
	}
	var lessons []SpamLesson
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		m, err := mailbox.ReadMailbox(c, box)
		for _, r := range uids {
			if err != nil {
				return err
			}
			err = c.Rows(`SELECT message_id FROM mailbox_message WHERE mailbox_id = ?
				AND uid BETWEEN ? AND ? ORDER BY uid`, func(st *sqlite.Stmt) bool {
				lessons = append(lessons,
					SpamLesson{Account: m.AccountID, Message: st.ColumnInt64(0), Unwanted: unwanted,
						Source: LessonButton})
				return len(lessons) < maxChangeLessons
			}, box, r.First, r.Last)
		}
		return err
	})
	if err != nil {
		return engine.ReadError("teach", err)
	}
	return s.AddLessons(ctx, lessons)
}
