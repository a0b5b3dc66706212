// Package state holds the table and the log commands of invitations.
package state

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

const (
	// invitationLevel is the feature level from which users can be invited to choose their password.
	invitationLevel = 18
	// renameLevel is the feature level from which an invitation ends when its account leaves its maker's domains.
	renameLevel = 19
)

// Store makes and redeems invitations.
type Store struct{ engine *engine.Engine }

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	e.Register(engine.Part{
		Schema: schema,
		Tables: []engine.Table{{Rank: 1127, Name: "password_link", Key: "account_id", OfAccount: true, Transient: true,
			Export: "SELECT expires FROM password_link WHERE account_id = ?"}},
		Commands: commands,
		Triggers: endings,
	})
	return &Store{e}
}

var schema = []engine.Step{{Version: 52, Piece: 4, SQL: []string{
	// hash is the SHA-256 of the token. maker is the administrator's account, or 0 for the operator.
	`CREATE TABLE password_link (account_id INTEGER PRIMARY KEY, hash BLOB NOT NULL UNIQUE, expires INTEGER NOT NULL,
	maker INTEGER NOT NULL) STRICT`,
}}}

var (
	commands engine.Commands

	kindInvite = engine.Declare(&commands, 1123, applyInvite).Since(invitationLevel)
	kindRedeem = engine.Declare(&commands, 1124, applyRedeem).Since(invitationLevel).Changing(directory.Changed)
	kindCancel = engine.Declare(&commands, 1125, applyCancel).Since(invitationLevel).Freeing()
)

// endings end an invitation once it could give more than its maker meant to, or than its maker still may.
var endings = []engine.Trigger{
	engine.On(func(t *engine.Tx, e directory.LoginReset) error { return end(t, "account_id = ?", e.ID) }),
	engine.On(func(t *engine.Tx, e directory.AccountRemoved) error { return end(t, "maker = ?", e.ID) }),
	engine.On(func(t *engine.Tx, e directory.RoleChanged) error {
		return end(t, "iif(?, maker, account_id) = ?", e.Removed, e.ID)
	}),
	engine.On(func(t *engine.Tx, e directory.DisabledSet) error {
		return end(t, "?1 IN (account_id, maker) AND (SELECT disabled FROM account WHERE id = ?1)", e.ID)
	}),
	engine.On(func(t *engine.Tx, _ directory.Renamed) error {
		if t.Level < renameLevel {
			return nil
		}
		return end(t, `maker IN (SELECT id FROM account WHERE NOT admin) AND maker NOT IN (SELECT d.account_id
			FROM domain_administrator d JOIN account a USING (domain_id) WHERE a.id = password_link.account_id)`)
	}),
	// The lost part of the log may have used it.
	engine.On(func(t *engine.Tx, _ *engine.StandingAlone) error { return t.Clear("password_link") }),
}

func end(t *engine.Tx, condition string, args ...any) error {
	_, err := t.DB.Exec("DELETE FROM password_link WHERE "+condition, args...)
	return err
}

// signsOn is the SQL condition that the account a logs in by single sign-on.
const signsOn = "(a.domain_id IN (SELECT domain_id FROM identity_source) OR a.id IN (SELECT account_id FROM identity_link))"

func errSignOn(op string) error {
	return engine.Fail(op, engine.KindInvalid, "it has single sign-on; reset the password at the identity provider")
}

// Check fails if a new account with a canonical address could not be invited.
func (s *Store) Check(ctx context.Context, address string) error {
	found, err := engine.List(ctx, s.engine, "SELECT 1 FROM (SELECT 0 AS id, id AS domain_id FROM domain WHERE name = ?) a WHERE "+signsOn,
		engine.FirstText, directory.DomainOf(address))
	if len(found) > 0 {
		return errSignOn("invite " + address)
	}
	return err
}

type inviteAccount struct {
	Address string `cbor:"1,keyasint"`
	Hash    []byte `cbor:"2,keyasint"`
	Expires int64  `cbor:"3,keyasint"`
	Maker   string `cbor:"4,keyasint"`
}

// Invite replaces an account's invitation, and returns the new token. maker is the name in the audit log.
func (s *Store) Invite(ctx context.Context, address, maker string, expires time.Time) (token string, _ error) {
	token = rand.Text()
	return token, s.engine.Decide(ctx, kindInvite, inviteAccount{address, hashOf(token), expires.UnixMilli(), maker})
}

func hashOf(token string) []byte {
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}

func applyInvite(t *engine.Tx, b inviteAccount) (any, error) {
	op := "invite " + b.Address
	id, err := directory.AccountID(t, op, b.Address)
	const account = "SELECT 1 FROM account a WHERE id = ? AND "
	if err := cmp.Or(err,
		t.RefuseIf(engine.Fail(op, engine.KindInvalid, "it is a program's account; use 'trivet account password'"), account+"service", id),
		t.RefuseIf(engine.Fail(op, engine.KindInvalid, "it is disabled; enable it first"), account+"disabled", id),
		t.RefuseIf(errSignOn(op), account+signsOn, id),
	); err != nil {
		return nil, err
	}

	_, err = t.DB.Exec("INSERT OR REPLACE INTO password_link VALUES (?, ?, ?, ifnull((SELECT id FROM account WHERE address = ?), 0))",
		id, b.Hash, b.Expires, b.Maker)
	return nil, err
}

// IsInvited reports whether the account with a canonical address has an invitation.
func (s *Store) IsInvited(ctx context.Context, address string) (bool, error) {
	found, err := engine.List(ctx, s.engine, "SELECT 1 FROM password_link JOIN account a ON a.id = account_id WHERE address = ?",
		engine.FirstText, address)
	return len(found) > 0, err
}

// Invited returns the address of the account that a token is valid for, or fails with KindNotFound.
func (s *Store) Invited(ctx context.Context, token string, now time.Time) (address string, _ error) {
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		_, address, err = invited(c, hashOf(token), now.UnixMilli())
		return err
	})
	return address, engine.ReadError("find the invitation", err)
}

func invited(c *engine.Conn, hash []byte, now int64) (id int64, address string, _ error) {
	found, err := c.Row("SELECT a.id, a.address FROM password_link JOIN account a ON a.id = account_id WHERE hash = ? AND expires > ? AND NOT "+signsOn,
		func(st *sqlite.Stmt) { id, address = st.ColumnInt64(0), st.ColumnText(1) }, hash, now)
	if err == nil && !found {
		err = engine.Fail("find the invitation", engine.KindNotFound, "ask for a new link")
	}
	return id, address, err
}

type redeemInvitation struct {
	Hash     []byte             `cbor:"1,keyasint"`
	Verifier directory.Verifier `cbor:"2,keyasint"`
}

// Redeem sets the password of the invited account, which ends the invitation.
func (s *Store) Redeem(ctx context.Context, token string, v directory.Verifier) error {
	return s.engine.Decide(ctx, kindRedeem, redeemInvitation{hashOf(token), v})
}

func applyRedeem(t *engine.Tx, b redeemInvitation) (any, error) {
	id, address, err := invited(t.DB, b.Hash, t.At)
	if err != nil {
		return nil, err
	}
	return nil, directory.ResetPassword(t, id, address, b.Verifier)
}

type cancelInvitation struct {
	Account int64 `cbor:"1,keyasint"`
}

// Cancel ends an account's invitation, if it has one.
func (s *Store) Cancel(ctx context.Context, account int64) error {
	return s.engine.Decide(ctx, kindCancel, cancelInvitation{account})
}

func applyCancel(t *engine.Tx, b cancelInvitation) (any, error) {
	return nil, end(t, "account_id = ?", b.Account)
}
