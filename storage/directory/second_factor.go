package directory

import (
	"context"
	"crypto/sha256"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/storage/engine"
)

// Limits of second factors.
const (
	MaxFactors        = 10 // per account
	MaxFactorName     = 64 // bytes
	MaxFactorSecret   = 4 << 10
	MaxRecoveryCodes  = 10
	MaxWebPending     = 20 // per account; the oldest is evicted
	MaxWebPendingData = 8 << 10
)

// FactorKind is the type of a second factor.
type FactorKind int

// The kinds of factors.
const (
	FactorTOTP    FactorKind = 1 // time-based one-time password (RFC 6238)
	FactorPasskey FactorKind = 2 // WebAuthn
)

// String returns the kind's name as commands print it.
func (k FactorKind) String() string {
	if k == FactorPasskey {
		return "passkey"
	}
	return "totp"
}

// Factor is a TOTP key or passkey registered for an account.
type Factor struct {
	ID      int64      `json:"id"`
	Account int64      `json:"-"`
	Kind    FactorKind `json:"-"`
	Name    string     `json:"name"`
	Created time.Time  `json:"created"`
	Used    time.Time  `json:"used,omitzero"`
	Counter int64      `json:"-"` // last accepted time step or signature count
	Secret  []byte     `json:"-"`
}

// SecondFactor holds an account's second-factor settings.
type SecondFactor struct {
	Factors []Factor            // if empty, the password suffices
	Codes   [][sha256.Size]byte // hashes of the recovery codes that were not used
	// OpenPassword lets the main password work for protocols without a second factor, such as mail
	// and SQL.
	OpenPassword bool
}

// PendingPurpose is the type of an unfinished browser flow.
type PendingPurpose int

// The purposes.
const (
	PendingLogin   PendingPurpose = 1 // password accepted, second factor due
	PendingTOTP    PendingPurpose = 2 // TOTP key created but not yet confirmed
	PendingPasskey PendingPurpose = 3 // passkey registration in progress
	PendingSetup   PendingPurpose = 4 // first-run setup; single use
	PendingGrant   PendingPurpose = 5 // an authorization code of OpenID Connect
)

// Pending is the stored state of an unfinished browser flow, such as a login.
type Pending struct {
	Hash    [sha256.Size]byte // hash of the browser's secret
	Purpose PendingPurpose
	Account int64
	Data    []byte
	Expires time.Time
}

type (
	setFactor struct {
		Account int64      `cbor:"1,keyasint"`
		Add     *newFactor `cbor:"2,keyasint,omitempty"`
		Remove  int64      `cbor:"3,keyasint,omitempty"` // factor ID, or -1 for all
		Codes   [][]byte   `cbor:"4,keyasint,omitempty"` // replaces the recovery codes
		// Open sets (1) or clears (-1) SecondFactor.OpenPassword.
		Open int `cbor:"5,keyasint,omitempty"`
	}
	newFactor struct {
		Kind    int    `cbor:"1,keyasint"`
		Name    string `cbor:"2,keyasint"`
		Secret  []byte `cbor:"3,keyasint"`
		Counter int64  `cbor:"4,keyasint,omitempty"`
	}
	useFactor struct {
		Account int64  `cbor:"1,keyasint"`
		Pending []byte `cbor:"2,keyasint"`           // the pending login to complete
		Factor  int64  `cbor:"3,keyasint,omitempty"` // 0: a recovery code
		Counter int64  `cbor:"4,keyasint,omitempty"`
		Code    []byte `cbor:"5,keyasint,omitempty"`
	}
	setPending struct {
		Hash    []byte `cbor:"1,keyasint"`
		Purpose int    `cbor:"2,keyasint"`
		Account int64  `cbor:"3,keyasint,omitempty"`
		// Life is in milliseconds. 0 ends the flow, and fails if it has already ended.
		Life int64  `cbor:"4,keyasint,omitempty"`
		Data []byte `cbor:"5,keyasint,omitempty"`
	}
)

const (
	allFactors = -1
	opFactor   = "change the second factor"
)

// SecondFactor returns an account's second-factor settings.
func (s *Logins) SecondFactor(ctx context.Context, account int64) (f SecondFactor, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		err := c.Rows(`SELECT id, kind, name, created, used, counter, secret FROM second_factor
			WHERE account_id = ? ORDER BY id`, func(st *sqlite.Stmt) bool {
			one := Factor{ID: st.ColumnInt64(0), Account: account,
				Kind: FactorKind(st.ColumnInt(1)), Name: st.ColumnText(2),
				Created: engine.Millis(st.ColumnInt64(3)), Counter: st.ColumnInt64(5),
				Secret: engine.ColumnBytes(st, 6)}
			if used := st.ColumnInt64(4); used != 0 {
				one.Used = engine.Millis(used)
			}
			f.Factors = append(f.Factors, one)
			return true
		}, account)
		if err != nil {
			return err
		}
		err = c.Rows("SELECT hash FROM recovery_code WHERE account_id = ? ORDER BY hash",
			func(st *sqlite.Stmt) bool {
				f.Codes = append(f.Codes, [sha256.Size]byte{})
				copy(f.Codes[len(f.Codes)-1][:], engine.ColumnBytes(st, 0))
				return true
			}, account)
		if err != nil {
			return err
		}
		f.OpenPassword, err = c.Row("SELECT 1 FROM second_factor_choice WHERE account_id = ?",
			nil, account)
		return err
	})
	return f, engine.ReadError("read the second factor", err)
}

// AddFactor adds a factor to an account. codes, if not empty, replaces the hashes of its recovery
// codes. It fails with KindExists if the name is in use and with KindTooLarge if the account has
// [MaxFactors].
func (s *Logins) AddFactor(ctx context.Context, f Factor, codes [][sha256.Size]byte) error {
	if f.Name == "" || len(f.Name) > MaxFactorName || !printable.IsLine(f.Name) ||
		len(f.Secret) > MaxFactorSecret || f.Kind != FactorTOTP && f.Kind != FactorPasskey {
		return engine.Fail(opFactor, engine.KindInvalid, "the name must have 1 to 64 printable characters")
	}
	return s.engine.Decide(ctx, kindSetFactor,
		setFactor{Account: f.Account, Add: &newFactor{int(f.Kind), f.Name, f.Secret, f.Counter},
			Codes: codeHashes(codes)})
}

func codeHashes(codes [][sha256.Size]byte) (hashes [][]byte) {
	for _, c := range codes {
		hashes = append(hashes, c[:])
	}
	return hashes
}

// RemoveFactor deletes one factor. Deleting the last also deletes the recovery codes.
func (s *Logins) RemoveFactor(ctx context.Context, account, id int64) error {
	return s.engine.Decide(ctx, kindSetFactor, setFactor{Account: account, Remove: id})
}

// RemoveFactors deletes all of an account's factors and recovery codes.
func (s *Logins) RemoveFactors(ctx context.Context, account int64) error {
	return s.engine.Decide(ctx, kindSetFactor, setFactor{Account: account, Remove: allFactors})
}

// SetRecoveryCodes replaces the hashes of an account's recovery codes.
func (s *Logins) SetRecoveryCodes(
	ctx context.Context, account int64, codes [][sha256.Size]byte,
) error {
	return s.engine.Decide(ctx, kindSetFactor,
		setFactor{Account: account, Codes: codeHashes(codes)})
}

// SetOpenPassword sets [SecondFactor.OpenPassword] for an account.
func (s *Logins) SetOpenPassword(ctx context.Context, account int64, open bool) error {
	choice := setFactor{Account: account, Open: -1}
	if open {
		choice.Open = 1
	}
	return s.engine.Decide(ctx, kindSetFactor, choice)
}

// FactorUse describes the second factor presented to complete a login.
// A TOTP code works only once, because its time step is recorded.
type FactorUse struct {
	Account int64
	Login   [sha256.Size]byte // the pending login to complete
	Factor  int64             // 0: a recovery code
	Counter int64             // TOTP time step or passkey signature count
	Code    [sha256.Size]byte // hash of a recovery code
}

// UseFactor marks a code as used and ends the pending login. It fails with KindNotFound if the
// login, factor or recovery code does not exist, and with KindExists if the code was already used
// on any node.
func (s *Logins) UseFactor(ctx context.Context, u FactorUse) error {
	use := useFactor{Account: u.Account, Pending: u.Login[:], Factor: u.Factor, Counter: u.Counter}
	if u.Factor == 0 {
		use.Code = u.Code[:]
	}
	return s.engine.Decide(ctx, kindUseFactor, use)
}

// PutPending stores an unfinished browser flow, which expires after life.
func (s *Logins) PutPending(ctx context.Context, p Pending, life time.Duration) error {
	if len(p.Data) > MaxWebPendingData || life <= 0 {
		return engine.Fail("begin", engine.KindTooLarge, "")
	}
	return s.engine.Decide(ctx, kindPending,
		setPending{p.Hash[:], int(p.Purpose), p.Account, life.Milliseconds(), p.Data})
}

// EndPending ends a browser flow. It fails with KindNotFound if the flow has already ended, so
// exactly one of several concurrent callers succeeds, across all nodes.
func (s *Logins) EndPending(
	ctx context.Context, hash [sha256.Size]byte, purpose PendingPurpose,
) error {
	return s.engine.Decide(ctx, kindPending, setPending{Hash: hash[:], Purpose: int(purpose)})
}

// Pending returns an unfinished browser flow, or an error of KindNotFound if it is unknown or
// expired.
func (s *Logins) Pending(
	ctx context.Context, hash [sha256.Size]byte, purpose PendingPurpose,
) (p Pending, err error) {
	found := false
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		found, err = c.Row(`SELECT account_id, data, expires FROM web_pending WHERE hash = ?
			AND purpose = ? AND expires > ?`, func(st *sqlite.Stmt) {
			p = Pending{Hash: hash, Purpose: purpose, Account: st.ColumnInt64(0),
				Data: engine.ColumnBytes(st, 1), Expires: engine.Millis(st.ColumnInt64(2))}
		}, hash[:], int(purpose), s.engine.Now().UnixMilli())
		return err
	})
	if err == nil && !found {
		err = engine.Fail("continue the login", engine.KindNotFound, "the attempt has expired")
	}
	return p, engine.ReadError("continue the login", err)
}

func applySetFactor(t *engine.Tx, b setFactor) (any, error) {
	there, err := t.DB.Row("SELECT 1 FROM account WHERE id = ?", nil, b.Account)
	if err == nil && !there {
		err = engine.Fail(opFactor, engine.KindNotFound, "there is no such account")
	}
	if err == nil && b.Add != nil {
		err = addFactor(t, b.Account, *b.Add)
	}
	if err == nil && b.Remove != 0 {
		err = removeFactor(t, b.Account, b.Remove)
	}
	if err == nil && b.Remove == allFactors {
		err = engine.Emit(t, LoginReset{b.Account})
	}
	if err == nil && len(b.Codes) > 0 {
		err = setRecoveryCodes(t, b.Account, b.Codes)
	}
	if err != nil {
		return nil, err
	}
	Revoke(t, b.Account)
	switch {
	case b.Open > 0:
		_, err = t.DB.Exec("INSERT OR IGNORE INTO second_factor_choice (account_id) VALUES (?)",
			b.Account)
	case b.Open < 0:
		_, err = t.DB.Exec("DELETE FROM second_factor_choice WHERE account_id = ?", b.Account)
	}
	return nil, err
}

func addFactor(t *engine.Tx, account int64, f newFactor) error {
	have := 0
	if _, err := t.DB.Row("SELECT count(*) FROM second_factor WHERE account_id = ?",
		func(st *sqlite.Stmt) { have = st.ColumnInt(0) }, account); err != nil {
		return err
	}
	if have >= MaxFactors {
		return engine.Fail(opFactor, engine.KindTooLarge, "an account can have at most 10 second factors")
	}
	n, err := t.DB.Exec(`INSERT OR IGNORE INTO second_factor (id, account_id, kind, name, created,
		used, counter, secret) VALUES (?, ?, ?, ?, ?, 0, ?, ?)`,
		t.NewID(), account, f.Kind, f.Name, t.At, f.Counter, f.Secret)
	if err == nil && n == 0 {
		err = engine.Fail(opFactor, engine.KindExists, "a second factor with that name exists; choose another name")
	}
	if err == nil && have == 0 {
		err = engine.Emit(t, LoginReset{account})
	}
	return err
}

func removeFactor(t *engine.Tx, account, id int64) error {
	n, err := t.DB.Exec("DELETE FROM second_factor WHERE account_id = ?1 AND (?2 = -1 OR id = ?2)",
		account, id)
	if err != nil {
		return err
	}
	if n == 0 {
		return engine.Fail(opFactor, engine.KindNotFound, "there is no such second factor")
	}
	left, err := t.DB.Row("SELECT 1 FROM second_factor WHERE account_id = ?", nil, account)
	if err != nil || left {
		return err
	}
	return dropFactors(t, account)
}

// dropFactors deletes an account's second-factor settings and pending flows.
func dropFactors(t *engine.Tx, account int64) error {
	for _, table := range [...]string{"second_factor", "recovery_code", "second_factor_choice",
		"web_pending"} {
		if _, err := t.DB.Exec("DELETE FROM "+table+" WHERE account_id = ?", account); err != nil {
			return err
		}
	}
	return nil
}

// From loginsLevel on, the state stores web sessions and second factors.
const loginsLevel = 3

// dropLogins deletes the web sessions and second factors of a removed account.
func dropLogins(t *engine.Tx, account int64) error {
	if t.Level < loginsLevel {
		return nil
	}
	if _, err := t.DB.Exec("DELETE FROM web_session WHERE account_id = ?", account); err != nil {
		return err
	}
	return dropFactors(t, account)
}

func setRecoveryCodes(t *engine.Tx, account int64, codes [][]byte) error {
	if len(codes) > MaxRecoveryCodes {
		return engine.Fail(opFactor, engine.KindTooLarge, "")
	}
	if has, err := t.DB.Row("SELECT 1 FROM second_factor WHERE account_id = ?",
		nil, account); err != nil || !has {
		return orRefusal(err,
			engine.Fail(opFactor, engine.KindInvalid, "there is no second factor to recover"))
	}
	if _, err := t.DB.Exec("DELETE FROM recovery_code WHERE account_id = ?", account); err != nil {
		return err
	}
	for _, hash := range codes {
		if _, err := t.DB.Exec(
			"INSERT OR IGNORE INTO recovery_code (account_id, hash) VALUES (?, ?)",
			account, hash); err != nil {
			return err
		}
	}
	return nil
}

// orRefusal returns err if it is not nil, and otherwise refusal.
func orRefusal(err error, refusal error) error {
	if err != nil {
		return err
	}
	return refusal
}

func applyUseFactor(t *engine.Tx, b useFactor) (any, error) {
	const op = "log in"
	n, err := t.DB.Exec(`DELETE FROM web_pending WHERE hash = ? AND purpose = ? AND account_id = ?
		AND expires > ?`, b.Pending, int(PendingLogin), b.Account, t.At)
	if err == nil && n == 0 {
		err = engine.Fail(op, engine.KindNotFound, "the attempt has expired")
	}
	if err != nil {
		return nil, err
	}
	if b.Factor == 0 {
		n, err = t.DB.Exec("DELETE FROM recovery_code WHERE account_id = ? AND hash = ?",
			b.Account, b.Code)
		if err == nil && n == 0 {
			err = engine.Fail(op, engine.KindNotFound, "there is no such code")
		}
		return nil, err
	}
	// A passkey without a signature counter always reports 0 (WebAuthn section 6.1.1).
	n, err = t.DB.Exec(`UPDATE second_factor SET counter = max(counter, ?1), used = max(used, ?2)
		WHERE id = ?3 AND account_id = ?4
		AND (counter < ?1 OR kind = ?5 AND counter = 0 AND ?1 = 0)`, b.Counter, t.At, b.Factor,
		b.Account, int(FactorPasskey))
	if err == nil && n == 0 {
		err = engine.Fail(op, engine.KindExists, "the code was used before; wait for the next one")
	}
	return nil, err
}

// applyPending starts or ends a flow, and deletes expired and excess flows.
func applyPending(t *engine.Tx, b setPending) (any, error) {
	if _, err := t.DB.Exec("DELETE FROM web_pending WHERE expires <= ?", t.At); err != nil {
		return nil, err
	}
	n, err := t.DB.Exec("DELETE FROM web_pending WHERE hash = ? AND purpose = ?", b.Hash, b.Purpose)
	if err == nil && b.Life == 0 && n == 0 {
		err = engine.Fail("end the login attempt", engine.KindNotFound, "it has already ended")
	}
	if err != nil || b.Life == 0 {
		return nil, err
	}
	if _, err := t.DB.Exec(`DELETE FROM web_pending WHERE (hash, purpose) IN (SELECT hash, purpose
		FROM web_pending WHERE account_id = ?
		ORDER BY created DESC, hash LIMIT -1 OFFSET ?)`, b.Account, MaxWebPending-1); err != nil {
		return nil, err
	}
	_, err = t.DB.Exec(`INSERT INTO web_pending (hash, purpose, account_id, created, expires, data)
		VALUES (?, ?, ?, ?, ?, ?)`,
		b.Hash, b.Purpose, b.Account, t.At, t.At+b.Life, b.Data)
	return nil, err
}
