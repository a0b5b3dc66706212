package directory

import (
	"context"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/storage/engine"
)

// Limits of app passwords.
const (
	MaxAppPasswords    = 20 // per account; a failed login checks them all
	MaxAppPasswordName = 64 // bytes
)

// AppPassword is an additional password that an account gives to one program.
type AppPassword struct {
	Name     string    `json:"name"`
	Scope    string    `json:"scope,omitempty"` // the service it is valid for; empty for all
	Created  time.Time `json:"created"`
	Verifier Verifier  `json:"-"`
}

type (
	addAppPassword struct {
		Address  string   `cbor:"1,keyasint"`
		Name     string   `cbor:"2,keyasint"`
		Scope    string   `cbor:"3,keyasint,omitempty"`
		Verifier Verifier `cbor:"4,keyasint"`
	}
	removeAppPassword struct {
		Address string `cbor:"1,keyasint"`
		Name    string `cbor:"2,keyasint"`
	}
)

// readOthers loads the CRAM secret, second-factor status and app passwords.
func (cr *Credentials) readOthers(c *engine.Conn) error {
	_, err := c.Row("SELECT secret FROM cram_secret WHERE account_id = ?", func(st *sqlite.Stmt) {
		cr.CRAM = engine.ColumnBytes(st, 0)
	}, cr.AccountID)
	if err != nil {
		return err
	}
	_, err = c.Row(`SELECT EXISTS (SELECT 1 FROM second_factor_choice WHERE account_id = ?1)
		FROM second_factor WHERE account_id = ?1 LIMIT 1`, func(st *sqlite.Stmt) {
		cr.OptedOut, cr.Apart = st.ColumnBool(0), !st.ColumnBool(0)
	}, cr.AccountID)
	if err != nil {
		return err
	}
	return c.Rows(`SELECT name, scope, created, salt, iterations, stored_key, server_key
		FROM app_password WHERE account_id = ? ORDER BY id`,
		func(st *sqlite.Stmt) bool {
			cr.AppPasswords = append(cr.AppPasswords,
				AppPassword{Name: st.ColumnText(0), Scope: st.ColumnText(1),
					Created: engine.Millis(st.ColumnInt64(2)),
					Verifier: Verifier{Salt: engine.ColumnBytes(st, 3), Iterations: st.ColumnInt(4),
						StoredKey: engine.ColumnBytes(st, 5),
						ServerKey: engine.ColumnBytes(st, 6)}})
			return true
		}, cr.AccountID)
}

// AddAppPassword adds an app password, limited to the service scope unless that is empty. It fails
// with KindExists if the name is in use.
func (s *Store) AddAppPassword(ctx context.Context, address, name, scope string, v Verifier) error {
	if name == "" || len(name) > MaxAppPasswordName || !printable.IsLine(name) ||
		strings.ContainsAny(scope, " ,") {
		return engine.Fail("add app password", engine.KindInvalid,
			"the name must have 1 to 64 printable characters")
	}
	return DecideFor(ctx, s.engine, kindAddAppPassword, address, func(a string) any {
		return addAppPassword{a, name, scope, v}
	})
}

// RemoveAppPassword deletes an account's app password.
func (s *Store) RemoveAppPassword(ctx context.Context, address, name string) error {
	return DecideFor(ctx, s.engine, kindRemoveAppPassword, address, func(a string) any {
		return removeAppPassword{a, name}
	})
}

func applyAddAppPassword(t *engine.Tx, b addAppPassword) (any, error) {
	op := "add an app password to " + b.Address
	id, err := AccountID(t, op, b.Address)
	if err != nil {
		return nil, err
	}
	have := 0
	if _, err := t.DB.Row("SELECT count(*) FROM app_password WHERE account_id = ?",
		func(st *sqlite.Stmt) { have = st.ColumnInt(0) }, id); err != nil {
		return nil, err
	}
	if have >= MaxAppPasswords {
		return nil, engine.Fail(op, engine.KindTooLarge,
			"an account can have at most 20 app passwords; remove one with 'trivet account app-password remove'")
	}
	n, err := t.DB.Exec(`INSERT OR IGNORE INTO app_password (id, account_id, name, scope, created,
		salt, iterations, stored_key, server_key)
		VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?)`, t.NewID(), id, b.Name, b.Scope, t.At, b.Verifier.Salt,
		b.Verifier.Iterations, b.Verifier.StoredKey, b.Verifier.ServerKey)
	if err == nil && n == 0 {
		err = engine.Fail(op, engine.KindExists,
			"there is already an app password named "+engine.Quote(b.Name)+"; choose another name")
	}
	return nil, err
}

func applyRemoveAppPassword(t *engine.Tx, b removeAppPassword) (any, error) {
	op := "remove an app password of " + b.Address
	id, err := AccountID(t, op, b.Address)
	if err != nil {
		return nil, err
	}
	if err := retirePassword(t, id, b.Name); err != nil {
		return nil, err
	}

	Revoke(t, id)
	n, err := t.DB.Exec("DELETE FROM app_password WHERE account_id = ? AND name = ?", id, b.Name)
	if err == nil && n == 0 {
		err = engine.Fail(op, engine.KindNotFound,
			"see 'trivet account app-password list "+b.Address+"'")
	}
	return nil, err
}
