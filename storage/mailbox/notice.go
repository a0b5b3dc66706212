package mailbox

import (
	"context"

	"trivet/storage/engine"
)

// noticeLevel is the feature level from which [Store.AppendNotice] works.
const noticeLevel = 15

var kindAppendNotice = engine.Declare(&commands, 1002, applyAppendNotice).Since(noticeLevel)

// AppendNotice adds a message of the server to a mailbox, even beyond the quota.
func (s *Store) AppendNotice(ctx context.Context, mailbox int64, c *engine.Content) error {
	body := appendMessage{Content: s.engine.Record(c), Mailbox: mailbox, Date: s.engine.Now().Unix()}
	return s.engine.Decide(ctx, kindAppendNotice, body)
}

func applyAppendNotice(t *engine.Tx, b appendMessage) (any, error) {
	m, err := findMailbox(t, "append", b.Mailbox)
	if err != nil {
		return nil, err
	}

	_, err = t.DB.Exec("UPDATE account SET used_bytes = used_bytes + ?, used_messages = used_messages + 1 WHERE id = ?",
		b.Content.Size, m.AccountID)
	if err != nil {
		return nil, err
	}
	return addCharged(t, m, b, 0)
}
