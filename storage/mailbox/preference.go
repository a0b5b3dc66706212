package mailbox

import (
	"context"
	"fmt"
	"unicode/utf8"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Limits of preferences.
const (
	MaxPreference     = 8 << 10 // bytes of a value
	MaxPreferenceName = 300     // bytes: some have an address in them
	MaxPreferences    = 100     // per account
)

type setPreference struct {
	Account int64  `cbor:"1,keyasint"`
	Name    string `cbor:"2,keyasint"`
	Value   string `cbor:"3,keyasint,omitempty"`
}

// SetPreference stores an account's preference. An empty value deletes it.
func (s *Store) SetPreference(ctx context.Context, account int64, name, value string) error {
	if name == "" || len(name) > MaxPreferenceName || len(value) > MaxPreference ||
		!utf8.ValidString(value) {
		return engine.Fail("set a preference", engine.KindInvalid,
			fmt.Sprintf("a value must be text of at most %d bytes", MaxPreference))
	}
	return s.engine.Decide(ctx, kindSetPreference, setPreference{account, name, value})
}

// Preferences returns an account's preferences by name.
func (s *Store) Preferences(ctx context.Context, account int64) (map[string]string, error) {
	all := map[string]string{}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows("SELECT name, value FROM preference WHERE account_id = ?",
			func(st *sqlite.Stmt) bool {
				all[st.ColumnText(0)] = st.ColumnText(1)
				return true
			}, account)
	})
	return all, engine.ReadError("read preferences", err)
}

func applySetPreference(t *engine.Tx, b setPreference) (any, error) {
	t.Touch(-b.Account, b.Account)
	if b.Value == "" {
		_, err := t.DB.Exec("DELETE FROM preference WHERE account_id = ? AND name = ?",
			b.Account, b.Name)
		return nil, err
	}
	known, err := t.DB.Row("SELECT 1 FROM account WHERE id = ?", nil, b.Account)
	if err != nil {
		return nil, err
	}
	count := 0
	if _, err := t.DB.Row("SELECT count(*) FROM preference WHERE account_id = ? AND name <> ?",
		func(st *sqlite.Stmt) { count = st.ColumnInt(0) }, b.Account, b.Name); err != nil {
		return nil, err
	}
	if !known || count >= MaxPreferences {
		return nil, engine.Fail("set a preference", engine.KindInvalid,
			fmt.Sprintf("an account can have at most %d preferences", MaxPreferences))
	}
	_, err = t.DB.Exec(
		"INSERT OR REPLACE INTO preference (account_id, name, value) VALUES (?, ?, ?)",
		b.Account, b.Name, b.Value)
	return nil, err
}
