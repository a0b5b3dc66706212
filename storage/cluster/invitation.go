package cluster

import (
	"context"
	"crypto/sha256"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

type (
	createInvitation struct {
		Hash    []byte `cbor:"1,keyasint"`
		Expires int64  `cbor:"2,keyasint"` // Unix milliseconds
		Replica bool   `cbor:"3,keyasint,omitempty"`
		Keep    bool   `cbor:"4,keyasint,omitempty"` // delete no invitation because of its age
	}
	useInvitation struct {
		Hash []byte `cbor:"1,keyasint"`
		Node string `cbor:"2,keyasint"`
	}
)

func (b createInvitation) Layout() uint8 {
	if b.Keep {
		return 2
	}
	return 1
}

// CreateInvitation stores a single-use invitation under the hash of its secret. If replica is set,
// the node that uses it never votes.
func (s *Store) CreateInvitation(
	ctx context.Context, hash [sha256.Size]byte, expires time.Time, replica bool,
) error {
	keep := !s.engine.MayExpire()
	return s.engine.Decide(ctx, kindCreateInvitation,
		createInvitation{hash[:], expires.UnixMilli(), replica, keep})
}

// UseInvitation redeems an invitation for a node. It fails with KindDenied if the invitation is
// unknown, expired or used by another node. The same node may redeem it again, in case the response
// was lost.
func (s *Store) UseInvitation(
	ctx context.Context, hash [sha256.Size]byte, node string,
) (replica bool, err error) {
	_, err = s.engine.Propose(ctx, kindUseInvitation, nil, useInvitation{hash[:], node}, &replica)
	return replica, err
}

// CheckInvitation fails with KindDenied if an invitation is unknown, expired or used.
func (s *Store) CheckInvitation(ctx context.Context, hash [sha256.Size]byte, now time.Time) error {
	open, err := engine.List(ctx, s.engine,
		"SELECT 1 FROM invitation WHERE hash = ? AND expires >= ? AND used_by = ''",
		func(*sqlite.Stmt) bool { return true }, hash[:], now.UnixMilli())
	if err == nil && len(open) == 0 {
		return errNoInvitation()
	}
	return err
}

func errNoInvitation() error {
	return engine.Fail("join", engine.KindDenied,
		"the token is unknown, used or expired; make a new one with 'trivet cluster invite'")
}

// applyCreateInvitation stores an invitation and deletes those that expired over a day ago.
func applyCreateInvitation(t *engine.Tx, b createInvitation) (any, error) {
	if _, err := t.DB.Exec("DELETE FROM invitation WHERE expires < ? AND NOT ?",
		t.At-24*time.Hour.Milliseconds(), b.Keep); err != nil {
		return nil, err
	}
	_, err := t.DB.Exec(
		"INSERT INTO invitation (hash, expires, replica, used_by) VALUES (?, ?, ?, '')",
		b.Hash, b.Expires, b.Replica)
	return nil, err
}

func applyUseInvitation(t *engine.Tx, b useInvitation) (any, error) {
	replica := false
	found, err := t.DB.Row(`UPDATE invitation SET used_by = ?2 WHERE hash = ?1 AND expires >= ?3
		AND used_by IN ('', ?2) RETURNING replica`,
		func(st *sqlite.Stmt) { replica = st.ColumnBool(0) }, b.Hash, b.Node, t.At)
	if err == nil && !found {
		err = errNoInvitation()
	}
	return replica, err
}
