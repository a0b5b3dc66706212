package spam

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"sync"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Limits of bans and recorded logins.
const (
	MaxBans       = 10_000
	MaxBanReason  = 200 // bytes
	MaxGoodLogins = 100_000
	// GoodLoginKeep is how long a successful login protects its network from bans.
	GoodLoginKeep = 90 * 24 * time.Hour
	// maxLoginBatch limits the logins in one command.
	maxLoginBatch = 1000
)

// banNetwork is the prefix length by which IPv6 clients are identified.
const banNetwork = 64

// Network returns the key for bans and logins: an IPv4 address or an IPv6 /64.
func Network(a netip.Addr) netip.Prefix {
	a = a.Unmap().WithZone("")
	bits := a.BitLen()
	if a.Is6() {
		bits = banNetwork
	}
	p, err := a.Prefix(bits)
	if err != nil {
		return netip.Prefix{} // no address
	}
	return p
}

// Ban blocks connections from a network.
type Ban struct {
	Network netip.Prefix `json:"network"`
	Reason  string       `json:"reason"`
	Node    string       `json:"node,omitempty"` // the node that imposed the ban; empty if an operator did
	Created time.Time    `json:"created"`
	Expires time.Time    `json:"expires,omitzero"` // zero means never
}

func (b Ban) inForce(now time.Time) bool { return b.Expires.IsZero() || now.Before(b.Expires) }

// GoodLogin records a successful login to an account from a network.
type GoodLogin struct {
	Network netip.Prefix
	Account int64
}

type (
	addBan struct {
		Network string `cbor:"1,keyasint"`
		Reason  string `cbor:"2,keyasint"`
		Node    string `cbor:"3,keyasint,omitempty"`
		Expires int64  `cbor:"4,keyasint,omitempty"`
		Force   bool   `cbor:"5,keyasint,omitempty"`
	}
	pruneBans struct {
		Now    int64 `cbor:"1,keyasint"`
		Logins int64 `cbor:"2,keyasint"` // logins before this time are deleted
	}
	goodLogin struct {
		Network string `cbor:"1,keyasint"`
		Account int64  `cbor:"2,keyasint"`
	}
)

// AddBan bans a network, replacing any existing ban of it. Unless force is set, it fails with
// KindDenied if a user has logged in from that network.
func (s *Store) AddBan(ctx context.Context, b Ban, force bool) error {
	if !b.Network.IsValid() || b.Network.Bits() == 0 || len(b.Reason) > MaxBanReason ||
		!printable.IsLine(b.Reason) {
		return engine.Fail("ban "+b.Network.String(), engine.KindInvalid,
			"name an address or a network such as 192.0.2.0/24, and a short reason")
	}
	return s.engine.Decide(ctx, kindAddBan, addBan{b.Network.Masked().String(), b.Reason, b.Node,
		engine.MillisOrZero(b.Expires), force})
}

// LiftBan ends a ban.
func (s *Store) LiftBan(ctx context.Context, network netip.Prefix) error {
	return s.engine.Decide(ctx, kindLiftBan, directory.Named{Name: network.Masked().String()})
}

// Bans lists the bans in force, by network.
func (s *Store) Bans(ctx context.Context) ([]Ban, error) {
	list, err := s.readBans(ctx)
	now := s.engine.Now()
	list = slices.DeleteFunc(list, func(b Ban) bool { return !b.inForce(now) })
	slices.SortFunc(list, func(a, b Ban) int {
		return cmp.Or(a.Network.Addr().Compare(b.Network.Addr()),
			cmp.Compare(a.Network.Bits(), b.Network.Bits()))
	})
	return list, err
}

func (s *Store) readBans(ctx context.Context) ([]Ban, error) {
	list := []Ban{}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows("SELECT network, reason, node, created, expires FROM ban",
			func(st *sqlite.Stmt) bool {
				if network, err := netip.ParsePrefix(st.ColumnText(0)); err == nil {
					list = append(list, Ban{network, st.ColumnText(1), st.ColumnText(2),
						engine.Millis(st.ColumnInt64(3)), engine.TimeOrZero(st.ColumnInt64(4))})
				}
				return true
			})
	})
	return list, engine.ReadError("list bans", err)
}

// bans caches the bans until they change, because every connection checks them.
type bans struct {
	mu      sync.Mutex
	read    bool
	version uint64
	exact   map[netip.Prefix]Ban // bans of a single address or IPv6 /64
	wide    []Ban
}

// Banned returns the ban in force for an address, if any.
func (s *Store) Banned(ctx context.Context, address netip.Addr) (Ban, bool, error) {
	version := s.bans.Load()
	b := &s.banned
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.read || b.version != version {
		list, err := s.readBans(ctx)
		if err != nil {
			return Ban{}, false, err
		}
		b.read, b.version, b.exact, b.wide = true, version, map[netip.Prefix]Ban{}, nil
		for _, ban := range list {
			if ban.Network == Network(ban.Network.Addr()) {
				b.exact[ban.Network] = ban
			} else {
				b.wide = append(b.wide, ban)
			}
		}
	}
	now := s.engine.Now()
	if ban, ok := b.exact[Network(address)]; ok && ban.inForce(now) {
		return ban, true, nil
	}
	address = address.Unmap().WithZone("")
	for _, ban := range b.wide {
		if ban.Network.Contains(address) && ban.inForce(now) {
			return ban, true, nil
		}
	}
	return Ban{}, false, nil
}

// HasLoggedIn reports whether any user has logged in from network, which must be a result of
// [Network].
func (s *Store) HasLoggedIn(ctx context.Context, network netip.Prefix) (bool, error) {
	found := false
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		found, err = c.Row("SELECT 1 FROM good_login WHERE network = ?", nil, network.String())
		return err
	})
	return found, engine.ReadError("look for logins", err)
}

// LoginsFrom returns the IDs of the accounts that have logged in from a network.
func (s *Store) LoginsFrom(ctx context.Context, network netip.Prefix) ([]int64, error) {
	return engine.List(ctx, s.engine, "SELECT account_id FROM good_login WHERE network = ?",
		func(st *sqlite.Stmt) int64 { return st.ColumnInt64(0) }, network.String())
}

// RememberLogins records successful logins.
func (s *Store) RememberLogins(ctx context.Context, logins []GoodLogin) error {
	for batch := range slices.Chunk(logins, maxLoginBatch) {
		body := make([]goodLogin, len(batch))
		for i, l := range batch {
			body[i] = goodLogin{l.Network.String(), l.Account}
		}
		if err := s.engine.Decide(ctx, kindRememberLogins, body); err != nil {
			return err
		}
	}
	return nil
}

// pruneBans deletes expired bans, old logins and expired records of automatic replies.
func (s *Store) pruneBans(ctx context.Context) error {
	now := s.engine.Now()
	b := pruneBans{Now: now.UnixMilli(), Logins: now.Add(-GoodLoginKeep).UnixMilli()}
	due := false
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		due, err = c.Row(`SELECT 1 FROM ban WHERE expires > 0 AND expires <= ?1 UNION ALL SELECT 1
			FROM good_login WHERE at < ?2
			UNION ALL SELECT 1 FROM vacation_answer a JOIN vacation v ON v.account_id = a.account_id
			WHERE a.at + v.every <= ?1 LIMIT 1`, nil, b.Now, b.Logins)
		return err
	})
	if err != nil || !due {
		return engine.ReadError("find old bans", err)
	}
	return s.engine.Decide(ctx, kindPruneBans, b)
}

func applyAddBan(t *engine.Tx, b addBan) (any, error) {
	op := "ban " + b.Network
	network, err := netip.ParsePrefix(b.Network)
	if err != nil {
		return nil, engine.Fail(op, engine.KindInvalid, "")
	}
	n := 0
	if _, err := t.DB.Row("SELECT count(*) FROM ban",
		func(st *sqlite.Stmt) { n = st.ColumnInt(0) }); err != nil {
		return nil, err
	}
	if n >= MaxBans {
		return nil, engine.Fail(op, engine.KindTooLarge,
			"the limit of 10,000 bans is reached; lift some, or ban wider networks")
	}
	if !b.Force {
		used, err := loginFrom(t, network)
		if err != nil {
			return nil, err
		}
		if used {
			return nil,
				engine.Fail(op, engine.KindDenied, "somebody has logged in from there; "+
					"'trivet ban add --force' bans it all the same")
		}
	}
	_, err = t.DB.Exec(`INSERT OR REPLACE INTO ban (network, reason, node, created, expires)
		VALUES (?, ?, ?, ?, ?)`, b.Network, b.Reason, b.Node, t.At, b.Expires)
	return nil, err
}

// loginFrom reports whether somebody has logged in from within a network.
func loginFrom(t *engine.Tx, network netip.Prefix) (bool, error) {
	if network == Network(network.Addr()) {
		return t.DB.Row("SELECT 1 FROM good_login WHERE network = ?", nil, network.String())
	}
	found := false
	err := t.DB.Rows("SELECT DISTINCT network FROM good_login", func(st *sqlite.Stmt) bool {
		p, err := netip.ParsePrefix(st.ColumnText(0))
		found = err == nil && network.Overlaps(p)
		return !found
	})
	return found, err
}

func applyLiftBan(t *engine.Tx, b directory.Named) (any, error) {
	n, err := t.DB.Exec("DELETE FROM ban WHERE network = ?", b.Name)
	if err == nil && n == 0 {
		err = engine.Fail("lift the ban of "+b.Name, engine.KindNotFound, "see 'trivet ban list'")
	}
	return nil, err
}

func applyRememberLogins(t *engine.Tx, logins []goodLogin) (any, error) {
	for _, l := range logins {
		if _, err := t.DB.Exec(
			"INSERT OR REPLACE INTO good_login (network, account_id, at) VALUES (?, ?, ?)",
			l.Network, l.Account, t.At); err != nil {
			return nil, err
		}
	}
	n := 0
	if _, err := t.DB.Row("SELECT count(*) FROM good_login",
		func(st *sqlite.Stmt) { n = st.ColumnInt(0) }); err != nil {
		return nil, err
	}
	if n <= MaxGoodLogins {
		return nil, nil
	}
	_, err := t.DB.Exec(`DELETE FROM good_login WHERE (network, account_id) IN
		(SELECT network, account_id FROM good_login ORDER BY at, network, account_id LIMIT ?)`,
		n-MaxGoodLogins)
	return nil, err
}

func applyPruneBans(t *engine.Tx, b pruneBans) (any, error) {
	if _, err := t.DB.Exec("DELETE FROM ban WHERE expires > 0 AND expires <= ?",
		b.Now); err != nil {
		return nil, err
	}
	if _, err := t.DB.Exec("DELETE FROM good_login WHERE at < ?", b.Logins); err != nil {
		return nil, err
	}
	_, err := t.DB.Exec(`DELETE FROM vacation_answer WHERE at + (SELECT every FROM vacation v
		WHERE v.account_id = vacation_answer.account_id) <= ?`, b.Now)
	return nil, err
}
