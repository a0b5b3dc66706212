package spam

import (
	"context"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Bounds of the greylist.
const (
	MaxGreylist      = 100_000 // rows; the least recently seen are deleted
	maxGreylistBatch = 1000    // entries per command
	maxGreylistName  = 320     // bytes of an address
	edgeForgetBatch  = 5000    // rows that one command deletes
)

// Contact is a greylist key: the client network, the sender and the recipient.
type Contact struct {
	// Network is an IPv4 /24 or an IPv6 /64, or the sender's domain if SPF passes.
	Network string `json:"network" cbor:"1,keyasint"`
	// Sender is empty for the null sender, and @DOMAIN for any sender in a domain.
	Sender    string `json:"sender" cbor:"2,keyasint"`
	Recipient string `json:"recipient" cbor:"3,keyasint"`
}

// GreylistEntry is the greylist's record of a contact.
type GreylistEntry struct {
	Contact
	First  time.Time `json:"first"`
	Last   time.Time `json:"last"`
	Passed time.Time `json:"passed,omitzero"` // zero if not passed yet
}

// greylisted is the log form of a GreylistContact. At is in Unix milliseconds, by the receiving
// node's clock.
type greylisted struct {
	Contact
	At     int64 `cbor:"4,keyasint"`
	Passed bool  `cbor:"5,keyasint,omitempty"`
	// Again means that the earlier attempt has expired, so this one counts as the first.
	Again bool `cbor:"6,keyasint,omitempty"`
}

// GreylistContact is one delivery attempt by a contact.
type GreylistContact struct {
	Contact
	At     time.Time
	Passed bool // the sender retried in time and was accepted
	Again  bool // the earlier attempt has expired
}

// NoteContacts records delivery attempts, in as many commands as needed. It is idempotent.
func (s *Store) NoteContacts(ctx context.Context, contacts []GreylistContact) error {
	for batch := range slices.Chunk(contacts, maxGreylistBatch) {
		body := make([]greylisted, len(batch))
		for i, c := range batch {
			body[i] = greylisted{c.Contact, c.At.UnixMilli(), c.Passed, c.Again}
		}
		if err := s.engine.Decide(ctx, kindGreylist, body); err != nil {
			return err
		}
	}
	return nil
}

func applyGreylist(t *engine.Tx, contacts []greylisted) (any, error) {
	if len(contacts) > maxGreylistBatch {
		return nil, engine.Fail("note contacts", engine.KindTooLarge, "")
	}
	for _, c := range contacts {
		if len(c.Network) > maxGreylistName || len(c.Sender) > maxGreylistName ||
			len(c.Recipient) > maxGreylistName {
			continue
		}
		passed := int64(0)
		if c.Passed {
			passed = c.At
		}
		_, err := t.DB.Exec(`INSERT INTO greylist (network, sender, recipient, first, last, passed)
			VALUES (?1, ?2, ?3, ?4, ?4, ?5)
			ON CONFLICT (network, sender, recipient) DO UPDATE SET first = iif(?6 AND passed = 0,
			max(first, excluded.first), first),
			last = max(last, excluded.last), passed = max(passed, excluded.passed)`,
			c.Network, c.Sender, c.Recipient, c.At, passed, c.Again)
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// Greylisted returns the greylist entry of a contact, and whether there is one.
func (s *Store) Greylisted(
	ctx context.Context, who Contact,
) (e GreylistEntry, known bool, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		known, err = c.Row(`SELECT network, sender, recipient, first, last, passed FROM greylist
			WHERE network = ? AND sender = ? AND recipient = ?`,
			func(st *sqlite.Stmt) { e = readGreylist(st) }, who.Network, who.Sender, who.Recipient)
		return err
	})
	return e, known, engine.ReadError("read the greylist", err)
}

func readGreylist(st *sqlite.Stmt) GreylistEntry {
	return GreylistEntry{Contact{st.ColumnText(0), st.ColumnText(1), st.ColumnText(2)},
		engine.Millis(st.ColumnInt64(3)), engine.Millis(st.ColumnInt64(4)),
		engine.TimeOrZero(st.ColumnInt64(5))}
}

// Greylist lists the greylist entries, most recently seen first.
func (s *Store) Greylist(ctx context.Context, limit int) ([]GreylistEntry, error) {
	return engine.List(ctx, s.engine, `SELECT network, sender, recipient, first, last, passed FROM greylist
		ORDER BY last DESC, network, sender, recipient LIMIT ?`, readGreylist, limit)
}

// forgetEdge is the command that deletes sender records, either by Name or by age. Times are Unix
// milliseconds.
type forgetEdge struct {
	Waiting    int64  `cbor:"1,keyasint"` // cutoff for contacts that have not passed
	Passed     int64  `cbor:"2,keyasint"` // cutoff for contacts that have passed
	Reputation int64  `cbor:"3,keyasint"` // cutoff for reputations
	Name       string `cbor:"4,keyasint,omitempty"`
}

// ForgetSender deletes the reputation and greylist entries of a network, address, domain or host.
func (s *Store) ForgetSender(ctx context.Context, name string) error {
	if name == "" || len(name) > MaxReputationName {
		return engine.Fail("forget a sender", engine.KindInvalid,
			"name a network, an address, a domain or a host")
	}
	return s.engine.Decide(ctx, kindForgetEdge, forgetEdge{Name: name})
}

// reputationKeep is how long an idle reputation is kept. By then it has decayed to almost nothing.
const reputationKeep = 6 * ReputationHalfLife

// PruneEdge deletes greylist entries that never passed and were last seen before waiting, and any
// last seen before passed. It also deletes idle reputations and rows beyond the tables' limits. The
// leader calls it periodically.
func (s *Store) PruneEdge(ctx context.Context, waiting, passed time.Time) error {
	b := forgetEdge{Waiting: waiting.UnixMilli(), Passed: passed.UnixMilli(),
		Reputation: s.engine.Now().Add(-reputationKeep).UnixMilli()}
	for {
		due := false
		err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
			due, err = c.Row(`SELECT 1 WHERE EXISTS (SELECT 1 FROM greylist WHERE passed = 0
				AND last < ?1 OR last < ?2) OR EXISTS (SELECT 1 FROM reputation WHERE at < ?3)
				OR (SELECT count(*) FROM greylist) > ?4 OR (SELECT count(*) FROM reputation) > ?5`,
				nil, b.Waiting, b.Passed, b.Reputation, MaxGreylist, MaxReputations)
			return err
		})
		if err != nil || !due {
			return engine.ReadError("find old senders", err)
		}
		if err := s.engine.Decide(ctx, kindForgetEdge, b); err != nil {
			return err
		}
	}
}

func applyForgetEdge(t *engine.Tx, b forgetEdge) (any, error) {
	if b.Name != "" {
		if _, err := t.DB.Exec(
			"DELETE FROM greylist WHERE network = ?1 OR sender = ?1 OR recipient = ?1",
			b.Name); err != nil {
			return nil, err
		}
		_, err := t.DB.Exec("DELETE FROM reputation WHERE name = ?", b.Name)
		return nil, err
	}
	_, err := t.DB.Exec(`DELETE FROM greylist WHERE (network, sender, recipient) IN
		(SELECT network, sender, recipient FROM greylist
		WHERE passed = 0 AND last < ?1 OR last < ?2 ORDER BY last, network, sender,
		recipient LIMIT ?3)`, b.Waiting, b.Passed, edgeForgetBatch)
	if err != nil {
		return nil, err
	}
	_, err = t.DB.Exec(`DELETE FROM greylist WHERE (network, sender, recipient) IN
		(SELECT network, sender, recipient FROM greylist
		ORDER BY last, network, sender, recipient LIMIT min(?1, max(0, (SELECT count(*)
		FROM greylist) - ?2)))`, edgeForgetBatch, MaxGreylist)
	if err != nil {
		return nil, err
	}
	if _, err := t.DB.Exec(`DELETE FROM reputation WHERE (kind, name) IN (SELECT kind, name
		FROM reputation WHERE at < ? ORDER BY at, kind, name LIMIT ?)`,
		b.Reputation, edgeForgetBatch); err != nil {
		return nil, err
	}
	_, err = t.DB.Exec(`DELETE FROM reputation WHERE (kind, name) IN (SELECT kind, name
		FROM reputation ORDER BY at, kind, name
		LIMIT min(?1, max(0, (SELECT count(*) FROM reputation) - ?2)))`,
		edgeForgetBatch, MaxReputations)
	return nil, err
}
