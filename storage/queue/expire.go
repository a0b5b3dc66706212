package queue

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// maxRevokedTokens limits the leases that one command revokes.
const maxRevokedTokens = 100

type (
	revokeTokens struct {
		Leases []oldLease `cbor:"1,keyasint"`
		// Next is the time of the next delivery attempt, in Unix milliseconds.
		Next int64 `cbor:"2,keyasint"`
	}
	// oldLease identifies an expired lease. A lease renewed in the meantime no longer matches
	// Expires and is not revoked.
	oldLease struct {
		Token   int64 `cbor:"1,keyasint"`
		Expires int64 `cbor:"2,keyasint"`
	}
)

// leaseAges measures how long each lease has gone without renewal. It uses local uptime because a
// clock jump on any node must not revoke an active lease, which would send a message twice.
// It is safe for concurrent use.
type leaseAges struct {
	mu   sync.Mutex                 // protects seen
	seen map[oldLease]time.Duration // uptime at which it was first seen with that expiry
}

// note records the current leases and returns those unchanged for longer than valid.
func (a *leaseAges) note(leases []oldLease, uptime, valid time.Duration) []oldLease {
	a.mu.Lock()
	defer a.mu.Unlock()

	var over []oldLease
	seen := make(map[oldLease]time.Duration, len(leases))
	for _, l := range leases {
		since, known := a.seen[l]
		if !known {
			since = uptime
		}
		seen[l] = since
		if uptime-since > valid {
			over = append(over, l)
		}
	}

	a.seen = seen
	return over
}

// ExpireLeases revokes the leases that this process has seen go unrenewed for longer than valid.
// Their recipients become due after delay and are marked as possible duplicates. The leader calls
// ExpireLeases every few seconds.
func (s *Store) ExpireLeases(ctx context.Context, valid, delay time.Duration) (int, error) {
	var leases []oldLease
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows("SELECT token, expires FROM queue_lease ORDER BY token",
			func(st *sqlite.Stmt) bool {
				leases = append(leases, oldLease{st.ColumnInt64(0), st.ColumnInt64(1)})
				return true
			})
	})
	if err != nil {
		return 0, engine.ReadError("find expired leases", err)
	}

	expired := s.leases.note(leases, s.engine.Uptime(), valid)
	next := s.engine.Now().Add(delay).UnixMilli()
	total := 0
	for len(expired) > 0 {
		n := 0
		some := expired[:min(len(expired), maxRevokedTokens)]
		if _, err := s.engine.Propose(ctx, kindRevokeTokens, nil, revokeTokens{some, next},
			&n); err != nil {
			return total, err
		}
		total += n
		expired = expired[len(some):]
	}
	return total, nil
}

func applyRevokeTokens(t *engine.Tx, b revokeTokens) (any, error) {
	if len(b.Leases) > maxRevokedTokens {
		return nil, engine.Fail("revoke leases", engine.KindTooLarge,
			fmt.Sprintf("revoke at most %d leases at a time", maxRevokedTokens))
	}

	var tokens []int64
	for _, l := range b.Leases {
		same, err := t.DB.Row("SELECT 1 FROM queue_lease WHERE token = ? AND expires = ?",
			nil, l.Token, l.Expires)
		if err != nil {
			return nil, err
		}
		if same {
			tokens = append(tokens, l.Token)
		}
	}
	return revokeAll(t, tokens, b.Next)
}

// RevokeOrphans revokes the leases that node holds but does not use, for example because the
// response to its lease request was lost. It calls inUse after reading the leases.
func (s *Store) RevokeOrphans(
	ctx context.Context, node string, inUse func(token uint64) bool,
) (n int, err error) {
	leases, err := engine.List(ctx, s.engine,
		"SELECT token, expires FROM queue_lease WHERE node = ? ORDER BY token",
		func(st *sqlite.Stmt) oldLease { return oldLease{st.ColumnInt64(0), st.ColumnInt64(1)} },
		node)
	leases = slices.DeleteFunc(leases, func(l oldLease) bool { return inUse(uint64(l.Token)) })
	if err != nil || len(leases) == 0 {
		return 0, err
	}

	_, err = s.engine.Propose(ctx, kindRevokeTokens, nil,
		revokeTokens{leases[:min(len(leases), maxRevokedTokens)], s.engine.Now().UnixMilli()}, &n)
	return n, err
}
