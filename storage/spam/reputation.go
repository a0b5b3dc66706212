package spam

import (
	"context"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/storage/engine"
)

// Limits of the sender records.
const (
	MaxReputations = 200_000 // rows; the least recently seen are deleted
	// MaxKnownSenders is per account. The least recently seen are deleted, and the account's
	// correspondents last.
	MaxKnownSenders    = 5000
	MaxReputationName  = 320  // bytes
	maxReputationBatch = 2000 // rows of one command
	maxReputationsRead = 8    // identities of one query
	// ReputationHalfLife is the time in which a reputation's counts decay by half.
	ReputationHalfLife = 30 * 24 * time.Hour
	// ReputationUnit is the count of one message in a reputation.
	ReputationUnit = 1000
	maxReputation  = 1 << 40 // upper limit of a count
)

// ReputationKind is the kind of identity that a reputation belongs to. With "@" and an account's ID
// after it, the reputation counts only that account's lessons, and is not listed.
type ReputationKind string

// The kinds of reputation.
const (
	ReputationAddress ReputationKind = "address" // of the author, when DMARC passes
	// ReputationDomain is for the author's organisational domain if DMARC passes, or else for the
	// reverse path's if SPF passes.
	ReputationDomain  ReputationKind = "domain"
	ReputationNetwork ReputationKind = "network" // of the client: IPv4 /24, IPv6 /64
	// ReputationURLHost is for the organisational domain or IP address of a link.
	ReputationURLHost ReputationKind = "host"
	// ReputationEarned counts an authenticated author's mail to accounts that know the author. It
	// is keyed by domain, or by address if the domain is shared.
	ReputationEarned ReputationKind = "earned"
)

// ReputationCount is an increment to a reputation, in thousandths of a message. It may be negative.
type ReputationCount struct {
	Kind     ReputationKind `cbor:"1,keyasint"`
	Name     string         `cbor:"2,keyasint"`
	Wanted   int64          `cbor:"3,keyasint,omitempty"`
	Unwanted int64          `cbor:"4,keyasint,omitempty"`
}

// Reputation holds an identity's ham and spam counts, decayed to the present.
type Reputation struct {
	Kind     ReputationKind `json:"kind"`
	Name     string         `json:"name"`
	Wanted   float64        `json:"wanted"` // messages, decayed
	Unwanted float64        `json:"unwanted"`
	First    time.Time      `json:"first"`
	Last     time.Time      `json:"last"`
}

// decayed returns count after elapsed milliseconds. It halves for each whole half-life and
// interpolates linearly in between. It uses integers, so that all nodes get the same result.
func decayed(count, elapsed int64) int64 {
	half := ReputationHalfLife.Milliseconds()
	if elapsed <= 0 || count == 0 {
		return count
	}
	if elapsed/half > 62 {
		return 0
	}
	count /= 1 << (elapsed / half)
	rest := elapsed % half / 1000 // seconds, so that the product fits
	return count - count/2*rest/(half/1000)
}

// CountReputation adds to reputations, in as many commands as needed.
func (s *Store) CountReputation(ctx context.Context, counts []ReputationCount) error {
	for batch := range slices.Chunk(counts, maxReputationBatch) {
		if err := s.engine.Decide(ctx, kindCountReputation, batch); err != nil {
			return err
		}
	}
	return nil
}

func applyCountReputation(t *engine.Tx, counts []ReputationCount) (any, error) {
	if len(counts) > maxReputationBatch {
		return nil, engine.Fail("count reputation", engine.KindTooLarge, "")
	}
	t.Changes(reputeChanged)
	for _, c := range counts {
		if c.Name == "" || len(c.Name) > MaxReputationName {
			continue
		}
		var wanted, unwanted, at int64
		found, err := t.DB.Row(
			"SELECT wanted, unwanted, at FROM reputation WHERE kind = ? AND name = ?",
			func(st *sqlite.Stmt) {
				wanted, unwanted, at = st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2)
			}, string(c.Kind), c.Name)
		if err != nil {
			return nil, err
		}
		now := max(t.At, at) // nodes' clocks differ; never let time run backwards
		wanted = bounded(decayed(wanted, now-at) + c.Wanted)
		unwanted = bounded(decayed(unwanted, now-at) + c.Unwanted)
		sql, args := `INSERT INTO reputation (kind, name, wanted, unwanted, first, at)
			VALUES (?, ?, ?, ?, ?, ?)`, []any{string(c.Kind), c.Name, wanted, unwanted, now, now}
		if found {
			sql, args = `UPDATE reputation SET wanted = ?, unwanted = ?, at = ? WHERE kind = ?
				AND name = ?`, []any{wanted, unwanted, now, string(c.Kind), c.Name}
		}
		if _, err := t.DB.Exec(sql, args...); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func bounded(n int64) int64 { return max(0, min(n, maxReputation)) }

// Reputations returns the current reputations of the identities in wanted, omitting unknown ones.
func (s *Store) Reputations(ctx context.Context, wanted []ReputationCount) ([]Reputation, error) {
	var found []Reputation
	now := s.engine.Now().UnixMilli()
	for some := range slices.Chunk(wanted, maxReputationsRead) {
		rows, err := s.counted(ctx, some)
		if err != nil {
			return nil, engine.ReadError("read reputation", err)
		}
		for _, row := range rows {
			if row != nil {
				found = append(found, row.asOf(now))
			}
		}
	}
	return found, nil
}

// counted is a row of the table reputation.
type counted struct {
	ReputationCount
	first, at int64
}

// identity returns c without its counts.
func (c ReputationCount) identity() ReputationCount {
	return ReputationCount{Kind: c.Kind, Name: c.Name}
}

// counted returns the row of each identity, or nil. One statement reads all that are not cached.
func (s *Store) counted(ctx context.Context, wanted []ReputationCount) ([]*counted, error) {
	asOf, rows := s.repute.Load(), make([]*counted, len(wanted))
	var missing []int
	var args []any
	for i, w := range wanted {
		if row, cached := memo.Lookup(&s.reputations, asOf, w.identity()); cached {
			rows[i] = row
		} else {
			missing = append(missing, i)
			args = append(args, i, w.Kind, w.Name)
		}
	}
	if len(missing) == 0 {
		return rows, nil
	}
	query := "SELECT kind, name, wanted, unwanted, first, at, column1 FROM (VALUES (?, ?, ?)" +
		strings.Repeat(", (?, ?, ?)", len(missing)-1) +
		") CROSS JOIN reputation ON kind = column2 AND name = column3"
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(query, func(st *sqlite.Stmt) bool {
			rows[st.ColumnInt(6)] = scanCounted(st)
			return true
		}, args...)
	})
	if err != nil {
		return nil, err
	}
	for _, i := range missing {
		memo.Keep(&s.reputations, asOf, wanted[i].identity(), rows[i])
	}
	return rows, nil
}

func scanCounted(st *sqlite.Stmt) *counted {
	return &counted{ReputationCount{ReputationKind(st.ColumnText(0)), st.ColumnText(1),
		st.ColumnInt64(2), st.ColumnInt64(3)}, st.ColumnInt64(4), st.ColumnInt64(5)}
}

func (c *counted) asOf(now int64) Reputation {
	weight := func(n int64) float64 { return float64(decayed(n, now-c.at)) / ReputationUnit }
	return Reputation{c.Kind, c.Name, weight(c.Wanted), weight(c.Unwanted),
		engine.Millis(c.first), engine.Millis(c.at)}
}

// ListReputations lists the reputations whose name contains text, most recently updated first.
func (s *Store) ListReputations(ctx context.Context, text string, limit int) ([]Reputation, error) {
	now := s.engine.Now().UnixMilli()
	return engine.List(ctx, s.engine, `SELECT kind, name, wanted, unwanted, first, at FROM reputation
		WHERE instr(name, ?) > 0 AND NOT instr(kind, '@') ORDER BY at DESC, kind, name LIMIT ?`,
		func(st *sqlite.Stmt) Reputation {
			return scanCounted(st).asOf(now)
		}, strings.ToLower(text), limit)
}
