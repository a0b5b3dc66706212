package directory

import (
	"context"
	"crypto/sha256"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Limits of web sessions.
const (
	MaxWebSessions = 50 // per account; the least recently used is evicted
	MaxWebClient   = 200
)

// WebSession is a browser that is logged in.
type WebSession struct {
	ID      int64
	Account int64
	Created time.Time
	Used    time.Time // approximate
	Expires time.Time
	Address string // client address at the last use
	Client  string // client description at login
}

type (
	createWebSession struct {
		Hash    []byte `cbor:"1,keyasint"`
		Account int64  `cbor:"2,keyasint"`
		Life    int64  `cbor:"3,keyasint"` // milliseconds
		Address string `cbor:"4,keyasint"`
		Client  string `cbor:"5,keyasint"`
		Keep    bool   `cbor:"6,keyasint,omitempty"` // delete no session because of its age
	}
	touchWebSession struct {
		Hash    []byte `cbor:"1,keyasint"`
		Life    int64  `cbor:"2,keyasint"` // milliseconds
		Address string `cbor:"3,keyasint"`
	}
	endWebSessions struct {
		Account int64 `cbor:"1,keyasint"`
		ID      int64 `cbor:"2,keyasint,omitempty"` // session to end, or 0 for all
		Except  int64 `cbor:"3,keyasint,omitempty"` // session to keep
	}
)

func (b createWebSession) Layout() uint8 {
	if b.Keep {
		return 2
	}
	return 1
}

// CreateWebSession stores a session under the hash of its secret. The session expires after being
// idle for life.
func (s *Logins) CreateWebSession(
	ctx context.Context, hash [sha256.Size]byte, w WebSession, life time.Duration,
) error {
	client := w.Client[:min(len(w.Client), MaxWebClient)]
	keep := !s.engine.MayExpire()
	return s.engine.Decide(ctx, kindCreateWebSession,
		createWebSession{hash[:], w.Account, life.Milliseconds(), w.Address, client, keep})
}

// WebSession returns the session with the given secret hash, and its account. It fails with
// KindNotFound if the session has ended or the account is disabled.
func (s *Logins) WebSession(
	ctx context.Context, hash [sha256.Size]byte,
) (WebSession, Account, error) {
	var w WebSession
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		found, err := c.Row("SELECT "+
			webSessionColumns+" FROM web_session WHERE hash = ? AND expires > ?",
			func(st *sqlite.Stmt) { w = scanWebSession(st) },
			hash[:], s.engine.Now().UnixMilli())
		if err == nil && !found {
			err = engine.Fail("web session", engine.KindNotFound, "")
		}
		return err
	})
	if err != nil {
		return w, Account{}, engine.ReadError("read web session", err)
	}
	account, err := s.directory.Account(ctx, w.Account)
	if err == nil && account.Disabled {
		err = engine.Fail("web session", engine.KindNotFound, "")
	}
	return w, account, err
}

const webSessionColumns = "id, account_id, created, used, expires, address, client"

func scanWebSession(st *sqlite.Stmt) WebSession {
	return WebSession{ID: st.ColumnInt64(0), Account: st.ColumnInt64(1),
		Created: time.UnixMilli(st.ColumnInt64(2)), Used: time.UnixMilli(st.ColumnInt64(3)),
		Expires: time.UnixMilli(st.ColumnInt64(4)), Address: st.ColumnText(5),
		Client: st.ColumnText(6)}
}

// WebSessions lists an account's sessions, most recently used first.
func (s *Logins) WebSessions(ctx context.Context, account int64) ([]WebSession, error) {
	return engine.List(ctx, s.engine, "SELECT "+
		webSessionColumns+
		" FROM web_session WHERE account_id = ? AND expires > ? ORDER BY used DESC, id",
		scanWebSession, account, s.engine.Now().UnixMilli())
}

// TouchWebSession records a use of a session and extends it to life from now.
func (s *Logins) TouchWebSession(
	ctx context.Context, hash [sha256.Size]byte, address string, life time.Duration,
) error {
	return s.engine.Decide(ctx, kindTouchWebSession,
		touchWebSession{hash[:], life.Milliseconds(), address})
}

// EndWebSession ends one session of an account, if it exists.
func (s *Logins) EndWebSession(ctx context.Context, account, id int64) error {
	return s.engine.Decide(ctx, kindEndWebSessions, endWebSessions{Account: account, ID: id})
}

// EndWebSessions ends all of an account's sessions other than except, which may be 0.
func (s *Logins) EndWebSessions(ctx context.Context, account, except int64) error {
	return s.engine.Decide(ctx, kindEndWebSessions,
		endWebSessions{Account: account, Except: except})
}

// applyCreateWebSession stores a session and deletes expired and excess sessions.
func applyCreateWebSession(t *engine.Tx, b createWebSession) (any, error) {
	if _, err := t.DB.Exec("DELETE FROM web_session WHERE expires <= ? AND NOT ?", t.At, b.Keep); err != nil {
		return nil, err
	}
	if _, err := t.DB.Exec(`DELETE FROM web_session WHERE hash IN (SELECT hash FROM web_session
		WHERE account_id = ?
		ORDER BY used DESC, id DESC LIMIT -1 OFFSET ?)`, b.Account, MaxWebSessions-1); err != nil {
		return nil, err
	}
	Revoke(t, b.Account) // another session may have been evicted
	_, err := t.DB.Exec(`INSERT INTO web_session (hash, id, account_id, created, used, expires,
		address, client) VALUES (?, ?, ?, ?, ?, ?, ?, ?)`,
		b.Hash, t.NewID(), b.Account, t.At, t.At, t.At+b.Life, b.Address, b.Client)
	return nil, err
}

func applyTouchWebSession(t *engine.Tx, b touchWebSession) (any, error) {
	_, err := t.DB.Exec(`UPDATE web_session SET used = max(used, ?), expires = max(expires, ?),
		address = ? WHERE hash = ? AND expires > ?`,
		t.At, t.At+b.Life, b.Address, b.Hash, t.At)
	return nil, err
}

func applyEndWebSessions(t *engine.Tx, b endWebSessions) (any, error) {
	Revoke(t, b.Account)
	_, err := t.DB.Exec(
		"DELETE FROM web_session WHERE account_id = ?1 AND (?2 = 0 OR id = ?2) AND id <> ?3",
		b.Account, b.ID, b.Except)
	return nil, err
}

// endLogins ends all web sessions when a node is made to stand alone, because the lost part of the
// log may have contained logouts.
func endLogins(t *engine.Tx, _ *engine.StandingAlone) error {
	return t.Clear("web_session", "web_pending")
}
