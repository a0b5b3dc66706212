package spam

import (
	"context"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/storage/engine"
)

// SenderKnown says how an account knows a sender. Greater values mean more trust.
type SenderKnown uint8

// The ways in which an account can know a sender.
const (
	SenderSeen     SenderKnown = 1 // sent mail that was accepted
	SenderReleased SenderKnown = 2 // answered a challenge, or was moved out of Junk
	SenderWritten  SenderKnown = 3 // the account wrote to them
)

// KnownSender is a sender that an account knows.
type KnownSender struct {
	Account int64  `json:"-" cbor:"1,keyasint"`
	Address string `json:"address" cbor:"2,keyasint"` // in lower case
	// Name is the normalised display name. If empty, the stored name is kept.
	Name string      `json:"name" cbor:"3,keyasint,omitempty"`
	How  SenderKnown `json:"how" cbor:"4,keyasint"`
}

// RememberSenders records known senders. It never lowers a sender's How.
func (s *Store) RememberSenders(ctx context.Context, senders []KnownSender) error {
	for batch := range slices.Chunk(senders, maxReputationBatch) {
		if err := s.engine.Decide(ctx, kindRememberSenders, batch); err != nil {
			return err
		}
	}
	return nil
}

func applyRememberSenders(t *engine.Tx, senders []KnownSender) (any, error) {
	if len(senders) > maxReputationBatch {
		return nil, engine.Fail("remember senders", engine.KindTooLarge, "")
	}
	var accounts []int64
	for _, k := range senders {
		if err := rememberSender(t, k); err != nil {
			return nil, err
		}
		accounts = append(accounts, k.Account)
	}
	slices.Sort(accounts)
	for _, account := range slices.Compact(accounts) {
		dropped, err := t.DB.Exec(`DELETE FROM known_sender WHERE account_id = ?1 AND address IN
			(SELECT address FROM known_sender WHERE account_id = ?1
			ORDER BY how = 3, at, address LIMIT max(0, (SELECT count(*) FROM known_sender
			WHERE account_id = ?1) - ?2))`, account, MaxKnownSenders)
		if err != nil {
			return nil, err
		}
		if dropped > 0 {
			t.Changes(closeChanged)
		}
	}
	return nil, nil
}

// rememberSender records one known sender, if the account still exists.
func rememberSender(t *engine.Tx, k KnownSender) error {
	t.Changes(sendersChanged)
	if k.How >= SenderReleased {
		t.Changes(closeChanged)
	}
	if k.Address == "" || len(k.Address) > MaxReputationName || len(k.Name) > MaxReputationName {
		return nil
	}
	_, err := t.DB.Exec(`INSERT INTO known_sender (account_id, address, name, how, at)
		SELECT id, ?2, ?3, ?4, ?5 FROM account WHERE id = ?1
		ON CONFLICT (account_id, address) DO UPDATE SET name = iif(excluded.name = '', name,
		excluded.name), how = max(how, excluded.how), at = max(at, excluded.at)`,
		k.Account, k.Address, k.Name, int64(k.How), t.At)
	return err
}

// SenderKnownTo returns how an account knows an address, or 0 if it does not.
func (s *Store) SenderKnownTo(
	ctx context.Context, account int64, address string,
) (SenderKnown, error) {
	key := KnownSender{Account: account, Address: strings.ToLower(address)}
	return memo.Get(&s.known, s.senders.Load(), key, func() (how SenderKnown, err error) {
		err = s.engine.Read(ctx, func(c *engine.Conn) error {
			_, err := c.Row("SELECT how FROM known_sender WHERE account_id = ? AND address = ?",
				func(st *sqlite.Stmt) { how = SenderKnown(st.ColumnInt(0)) }, account, key.Address)
			return err
		})
		return how, engine.ReadError("look for a sender", err)
	})
}

// KnownGeneration returns a number that grows whenever a domain, or an account's released senders
// or correspondents, may have changed. The far more frequent SenderSeen records do not affect it.
func (s *Store) KnownGeneration() uint64 { return s.close.Load() }

// KnownSenders lists the senders that an account knows at least as well as how, most recent first.
func (s *Store) KnownSenders(
	ctx context.Context, account int64, how SenderKnown, limit int,
) ([]KnownSender, error) {
	query := "SELECT address, name, how FROM known_sender WHERE account_id = ? AND +how >= ?"
	if how >= SenderReleased {
		query += " AND how >= 2" // allows the partial index, which omits SenderSeen
	}
	return engine.List(ctx, s.engine,
		query+" ORDER BY at DESC, address LIMIT ?",
		func(st *sqlite.Stmt) KnownSender {
			return KnownSender{account, st.ColumnText(0), st.ColumnText(1),
				SenderKnown(st.ColumnInt(2))}
		}, account, int64(how), limit)
}
