package spam

import (
	"context"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// ChallengeMode says whether and how an account challenges unknown senders.
type ChallengeMode uint8

// The challenge modes.
const (
	ChallengeOff    ChallengeMode = iota
	ChallengeRefuse               // reject (5xx): the sender gets a bounce with the link at once
	ChallengeDefer                // defer (4xx): the sending server retries, and informs the sender late or never
)

var challengeModes = [...]string{"off", "refuse", "defer"}

func (m ChallengeMode) String() string { return challengeModes[min(int(m), len(challengeModes)-1)] }

// MarshalText implements encoding.TextMarshaler.
func (m ChallengeMode) MarshalText() ([]byte, error) { return []byte(m.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (m *ChallengeMode) UnmarshalText(text []byte) error {
	for i, name := range challengeModes {
		if name == string(text) {
			*m = ChallengeMode(i)
			return nil
		}
	}
	return fmt.Errorf("unknown challenge mode %q: use off, refuse or defer", text)
}

// SpamChoice holds an account's challenge and digest options.
type SpamChoice struct {
	Account   int64         `json:"account_id" cbor:"1,keyasint"`
	Address   string        `json:"address" cbor:"-"`
	Challenge ChallengeMode `json:"challenge" cbor:"2,keyasint,omitempty"`
	Digest    bool          `json:"digest" cbor:"3,keyasint,omitempty"`
	// Digested is the day (since 1970) of the last digest.
	Digested int64 `json:"-" cbor:"4,keyasint,omitempty"`
}

// SetSpamChoice sets an account's options. Digested never decreases, so that a stale write cannot
// cause a second digest.
func (s *Store) SetSpamChoice(ctx context.Context, c SpamChoice) error {
	if int(c.Challenge) >= len(challengeModes) {
		return engine.Fail("set an account's spam options", engine.KindInvalid, "")
	}
	return s.engine.Decide(ctx, kindSetSpamChoice, c)
}

func applySetSpamChoice(t *engine.Tx, c SpamChoice) (any, error) {
	n, err := t.DB.Exec(`INSERT INTO spam_choice (account_id, challenge, digest, digested)
		SELECT id, ?2, ?3, ?4 FROM account WHERE id = ?1
		ON CONFLICT (account_id) DO UPDATE SET challenge = excluded.challenge,
		digest = excluded.digest, digested = max(digested, excluded.digested)`,
		c.Account, int64(c.Challenge), c.Digest, c.Digested)
	if err == nil && n == 0 {
		err = engine.Fail("set an account's spam options", engine.KindNotFound,
			"the account no longer exists")
	}
	return nil, err
}

// SpamChoiceOf returns an account's options. By default everything is off.
func (s *Store) SpamChoiceOf(ctx context.Context, account int64) (SpamChoice, error) {
	choice := SpamChoice{Account: account}
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row(choiceColumns+" WHERE c.account_id = ?", func(st *sqlite.Stmt) {
			choice = readChoice(st)
		}, account)
		return err
	})
	return choice, engine.ReadError("read an account's spam options", err)
}

const choiceColumns = `SELECT c.account_id, a.address, c.challenge, c.digest, c.digested
	FROM spam_choice c JOIN account a ON a.id = c.account_id`

func readChoice(st *sqlite.Stmt) SpamChoice {
	return SpamChoice{st.ColumnInt64(0), st.ColumnText(1), ChallengeMode(st.ColumnInt(2)),
		st.ColumnBool(3), st.ColumnInt64(4)}
}

// ChoiceGeneration returns a number that grows whenever a setting, a domain or an account's options
// may have changed. Callers may cache those while it is unchanged.
func (s *Store) ChoiceGeneration() uint64 { return s.choices.Load() }

// SpamChoices lists the accounts that have enabled challenges or digests, ordered by address.
func (s *Store) SpamChoices(ctx context.Context) ([]SpamChoice, error) {
	return engine.List(ctx, s.engine,
		choiceColumns+" WHERE c.challenge <> 0 OR c.digest <> 0 ORDER BY a.address",
		readChoice)
}
