package thread

import (
	"cmp"

	"trivet/storage/engine"
)

// maxSearched bounds the messages of a thread that [Find] looks at.
const maxSearched = 1000

// Find returns the content that has a message id in an account, or 0. Of several it returns the
// first stored, because whoever has seen a message can reuse its id.
func Find(c *engine.Conn, account int64, id string) (int64, error) {
	found, err := c.Integers(`SELECT g.id FROM (SELECT message_id FROM mailbox_message
		WHERE thread = (`+selectThread+`) ORDER BY mailbox_id DESC, internal_date DESC, message_id DESC LIMIT ?3) i
		CROSS JOIN message g ON g.id = i.message_id WHERE instr(g.ids, ?2) = 1 ORDER BY g.id LIMIT 1`,
		NameOf(id).In(account).Value(), id+" ", maxSearched)
	return cmp.Or(found...), err
}
