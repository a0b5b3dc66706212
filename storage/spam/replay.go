package spam

import (
	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// This file has the commands that only old logs contain. They must apply as they always did.

var _ = engine.Declare(&commands, 124, applyReleaseCopy).Since(3)

// releaseCopy delivers a copy to its accounts' INBOX, past their filters and forwards, and records the
// sender as known to them. It was proposed below feature level 20.
type releaseCopy struct {
	ID   int64 `cbor:"1,keyasint"`
	Date int64 `cbor:"2,keyasint"` // INTERNALDATE, Unix seconds
}

func applyReleaseCopy(t *engine.Tx, b releaseCopy) (any, error) {
	const op = "release a copy"
	var message, size, released, expires int64
	found, err := t.DB.Row("SELECT message_id, size, released, expires FROM kept_copy WHERE id = ?",
		func(st *sqlite.Stmt) {
			message, size, released, expires = st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2), st.ColumnInt64(3)
		}, b.ID)
	switch {
	case err != nil:
		return nil, err
	case released != 0:
		return nil, nil
	case !found || expires <= t.At:
		return nil, engine.Fail(op, engine.KindNotFound, "it expired")
	}
	accounts, err := keptFor(t, b.ID)
	if err != nil {
		return nil, err
	}
	for _, account := range accounts {
		if err := mailbox.Charge(t, op, account, size, 1); err != nil {
			return nil, err
		}
		if _, err := mailbox.AddItem(t, mailbox.Target{Account: account, Name: mailbox.Inbox},
			mailbox.NewItem{Message: message, Size: size, Date: b.Date}); err != nil {
			return nil, err
		}
		if _, err := t.DB.Exec("UPDATE message SET refs = refs + 1 WHERE id = ?",
			message); err != nil {
			return nil, err
		}
	}
	return nil, EndWait(t, b.ID, accounts, true)
}
