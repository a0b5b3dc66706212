package spam

import (
	"context"
	"math"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Limits of stored verdicts and policies.
const (
	MaxSpamReasons    = 32  // per message and account
	MaxSpamReasonText = 300 // bytes
	maxSpamReasonName = 60  // bytes
	MaxSpamPolicies   = 100_000
)

// SpamVerdict is the spam filter's verdict on a message for one account.
type SpamVerdict struct {
	Account     int64        `json:"account_id" cbor:"1,keyasint"`
	Points      float64      `json:"points" cbor:"2,keyasint"`
	Probability float64      `json:"probability" cbor:"3,keyasint"`
	Action      string       `json:"action" cbor:"4,keyasint"` // accept, junk
	Junk        bool         `json:"-" cbor:"5,keyasint,omitempty"`
	Reasons     []SpamReason `json:"reasons" cbor:"6,keyasint,omitempty"`
}

// SpamReason is one reason of a verdict.
type SpamReason struct {
	Name   string  `json:"name" cbor:"1,keyasint"`
	Points float64 `json:"points" cbor:"2,keyasint"`
	Text   string  `json:"text" cbor:"3,keyasint,omitempty"`
}

// BoundVerdicts returns a copy of verdicts with finite numbers and truncated reasons, fit for the
// log.
func BoundVerdicts(verdicts []SpamVerdict) []SpamVerdict {
	out := slices.Clone(verdicts)
	for i := range out {
		v := &out[i]
		v.Points, v.Probability = finite(v.Points), finite(v.Probability)
		v.Reasons = slices.Clone(v.Reasons[:min(len(v.Reasons), MaxSpamReasons)])
		for j, r := range v.Reasons {
			v.Reasons[j] = SpamReason{engine.Clip(r.Name, maxSpamReasonName), finite(r.Points),
				engine.Clip(r.Text, MaxSpamReasonText)}
		}
	}
	return out
}

// finite maps NaN and infinities to 0, for storage in SQLite.
func finite(x float64) float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return 0
	}
	return x
}

// KeepVerdicts stores the verdicts on a message for the accounts that received it.
func KeepVerdicts(t *engine.Tx, message int64, accounts []int64, verdicts []SpamVerdict) error {
	for _, v := range verdicts {
		if !slices.Contains(accounts, v.Account) || len(v.Reasons) == 0 && v.Points == 0 {
			continue
		}
		_, err := t.DB.Exec(`INSERT OR REPLACE INTO spam_verdict (message_id, account_id, points,
			probability, action) VALUES (?, ?, ?, ?, ?)`,
			message, v.Account, v.Points, v.Probability, v.Action)
		if err != nil {
			return err
		}
		for n, r := range v.Reasons[:min(len(v.Reasons), MaxSpamReasons)] {
			_, err := t.DB.Exec(`INSERT OR REPLACE INTO spam_reason (message_id, account_id, n,
				name, points, text) VALUES (?, ?, ?, ?, ?, ?)`,
				message, v.Account, n, r.Name, r.Points, r.Text)
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// dropVerdicts deletes the verdicts on a garbage-collected message.
func dropVerdicts(t *engine.Tx, gone engine.Collected) error {
	if t.Level < filterLevel {
		return nil
	}
	for _, table := range [...]string{"spam_verdict", "spam_reason"} {
		if _, err := t.DB.Exec("DELETE FROM "+table+" WHERE message_id = ?",
			gone.Message); err != nil {
			return err
		}
	}
	return nil
}

// JunkFor reports whether a message is to be moved to Junk for an account.
func JunkFor(verdicts []SpamVerdict, account int64) bool {
	return slices.ContainsFunc(verdicts, func(v SpamVerdict) bool {
		return v.Account == account && v.Junk
	})
}

// SpamVerdict returns the verdict on a message for an account, or a KindNotFound error.
func (s *Store) SpamVerdict(ctx context.Context, message, account int64) (SpamVerdict, error) {
	v := SpamVerdict{Account: account, Reasons: []SpamReason{}}
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		found, err := c.Row(`SELECT points, probability, action FROM spam_verdict
			WHERE message_id = ? AND account_id = ?`, func(st *sqlite.Stmt) {
			v.Points, v.Probability, v.Action = st.ColumnFloat(0), st.ColumnFloat(1),
				st.ColumnText(2)
		}, message, account)
		if err == nil && !found {
			err = engine.Fail("read verdict", engine.KindNotFound,
				"the message has no spam verdict for this account")
		}
		if err != nil {
			return err
		}
		return c.Rows(`SELECT name, points, text FROM spam_reason WHERE message_id = ?
			AND account_id = ? ORDER BY n`, func(st *sqlite.Stmt) bool {
			v.Reasons = append(v.Reasons,
				SpamReason{st.ColumnText(0), st.ColumnFloat(1), st.ColumnText(2)})
			return true
		}, message, account)
	})
	return v, engine.ReadError("read verdict", err)
}
