package mailindex

import (
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/thread"
)

// Raise lists the conversation of a message as if the message had also been received later.
type Raise struct {
	Message  int64     // the id of the content
	Received time.Time // its INTERNALDATE
	To       time.Time
}

// raisedRows returns a row at the later date for each raised message that is in the scope, newest
// first.
func (v *view) raisedRows(raises []Raise) (rows []row, err error) {
	to := make(map[int64]int64, len(raises)) // by content
	for _, r := range raises {
		to[r.Message] = r.To.Unix()
		for id := range v.mailboxes {
			_, err := v.conn.Row(`SELECT ?4, message_id, uid, thread FROM mailbox_message
				INDEXED BY mailbox_message_date WHERE mailbox_id = ?1 AND internal_date = ?2
				AND message_id = ?3 AND thread IS NOT NULL`, func(st *sqlite.Stmt) {
				rows = append(rows, row{scanPosition(st, id), thread.Column(st, 3)})
			}, id, r.Received.Unix(), r.Message, r.To.Unix())
			if err != nil {
				return nil, err
			}
		}
	}
	for _, r := range v.pending {
		if date, raised := to[r.message]; raised {
			r.date = date
			rows = append(rows, r)
		}
	}
	slices.SortFunc(rows, newestFirst)
	return rows, nil
}
