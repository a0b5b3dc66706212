package mailbox

import (
	"context"
	"crypto/rand"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// urlKeySize is the length of a key, in bytes.
const urlKeySize = 32

type (
	setURLKey struct {
		Account int64  `cbor:"1,keyasint"`
		Mailbox int64  `cbor:"2,keyasint"`
		Key     []byte `cbor:"3,keyasint"`
		Replace bool   `cbor:"4,keyasint,omitempty"` // overwrite an existing key
	}
	removeURLKeys struct {
		Account int64 `cbor:"1,keyasint"`
	}
	setURLSubmitter struct {
		Account string `cbor:"1,keyasint"`
		Remove  bool   `cbor:"2,keyasint,omitempty"`
	}
)

// URLKey returns the key of an account's URLs to a mailbox, nil if there is none.
func (s *Store) URLKey(ctx context.Context, account, mailbox int64) (key []byte, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		key, err = urlKey(c, account, mailbox)
		return err
	})
	return key, engine.ReadError("read the URLAUTH key", err)
}

func urlKey(c *engine.Conn, account, mailbox int64) (key []byte, err error) {
	_, err = c.Row("SELECT key FROM url_key WHERE account_id = ? AND mailbox_id = ?",
		func(st *sqlite.Stmt) { key = engine.ColumnBytes(st, 0) }, account, mailbox)
	return key, err
}

// MakeURLKey returns an account's URLAUTH key for a mailbox, creating it if necessary. If anew is
// set, it replaces the key, which revokes existing URLs.
func (s *Store) MakeURLKey(ctx context.Context, account, mailbox int64, replace bool) (
	key []byte, err error,
) {
	fresh := make([]byte, urlKeySize)
	rand.Read(fresh)
	_, err = s.engine.Propose(ctx, kindSetURLKey, nil, setURLKey{account, mailbox, fresh, replace},
		&key)
	return key, err
}

// RemoveURLKeys deletes all of an account's URLAUTH keys, which revokes its URLs.
func (s *Store) RemoveURLKeys(ctx context.Context, account int64) error {
	return s.engine.Decide(ctx, kindRemoveURLKeys, removeURLKeys{account})
}

// SetURLSubmitter marks an account as a submission server for URLAUTH, or unmarks it if remove is
// set.
func (s *Store) SetURLSubmitter(ctx context.Context, address string, remove bool) error {
	address, err := directory.Canonical(address)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindSetURLSubmitter, setURLSubmitter{address, remove})
}

// URLSubmitters lists the accounts of submission servers by address.
func (s *Store) URLSubmitters(ctx context.Context) (addresses []string, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		const sql = `SELECT a.address FROM url_submitter u JOIN account a ON a.id = u.account_id
			ORDER BY a.address`
		return c.Rows(sql, func(st *sqlite.Stmt) bool {
			addresses = append(addresses, st.ColumnText(0))
			return true
		})
	})
	return addresses, engine.ReadError("list submission servers", err)
}

func applySetURLKey(t *engine.Tx, b setURLKey) (any, error) {
	const op = "create a URLAUTH key"
	if _, err := findMailbox(t, op, b.Mailbox); err != nil {
		return nil, err
	}
	known, err := t.DB.Row("SELECT 1 FROM account WHERE id = ?", nil, b.Account)
	switch {
	case err != nil:
		return nil, err
	case !known:
		return nil, engine.Fail(op, engine.KindNotFound, "the account no longer exists")
	case len(b.Key) != urlKeySize:
		return nil, engine.Fail(op, engine.KindInvalid, "the key has the wrong length")
	}
	sql := "INSERT OR IGNORE INTO url_key (account_id, mailbox_id, key) VALUES (?, ?, ?)"
	if b.Replace {
		sql = "INSERT OR REPLACE INTO url_key (account_id, mailbox_id, key) VALUES (?, ?, ?)"
	}
	if _, err := t.DB.Exec(sql, b.Account, b.Mailbox, b.Key); err != nil {
		return nil, err
	}
	return urlKey(t.DB, b.Account, b.Mailbox)
}

func applyRemoveURLKeys(t *engine.Tx, b removeURLKeys) (any, error) {
	_, err := t.DB.Exec("DELETE FROM url_key WHERE account_id = ?", b.Account)
	return nil, err
}

func applySetURLSubmitter(t *engine.Tx, b setURLSubmitter) (any, error) {
	id, err := directory.AccountID(t, "set a submission server", b.Account)
	if err != nil {
		return nil, err
	}
	sql := "INSERT OR IGNORE INTO url_submitter (account_id) VALUES (?)"
	if b.Remove {
		sql = "DELETE FROM url_submitter WHERE account_id = ?"
	}
	_, err = t.DB.Exec(sql, id)
	return nil, err
}
