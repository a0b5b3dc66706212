package collection

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// ErrToken is wrapped by the error for a sync token that is too old or was never issued.
var ErrToken = errors.New("the sync token is not valid")

// position is a client's sync state, as encoded in a token.
type position struct {
	collection int64
	modseq     int64
	// horizon is the sequence up to which deletions are irrelevant to the client. It is ahead of
	// modseq during a paged initial sync.
	horizon int64
	stamp   int64 // see [Collection.stamp]
}

const tokenFormat = "urn:trivet:sync:%d-%d-%d-%d"

// token leaves out a stamp of 0, so a collection's token stays until it changes.
func (p position) token() string {
	return strings.TrimSuffix(fmt.Sprintf(tokenFormat, p.collection, p.modseq, max(p.modseq, p.horizon), p.stamp), "-0")
}

// Token returns the sync token for the collection's current state.
func (c Collection) Token() string { return position{c.ID, c.ModSeq, 0, c.stamp}.token() }

// Changes lists the changes to a collection since a sync token.
type Changes struct {
	Members []Member // the earliest change first
	Token   string   // sync token after the last returned change
	More    bool
}

// Member is a changed or deleted object.
type Member struct {
	Name string
	ETag string // empty: it was deleted
}

// Changes returns at most limit changes since a token. For the empty token it returns the existing
// objects.
func (s *Store) Changes(ctx context.Context, id int64, token string, limit int) (Changes, error) {
	var out Changes
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		at, highest, err := resume(c, id, token)
		if err != nil {
			return err
		}
		err = c.Rows(`SELECT modseq, name, etag FROM collection_object
			WHERE collection_id = ?1 AND modseq > ?2
			UNION ALL SELECT modseq, name, '' FROM collection_tombstone
			WHERE collection_id = ?1 AND modseq > ?3 ORDER BY 1`, func(st *sqlite.Stmt) bool {
			if out.More = len(out.Members) == limit; !out.More {
				at.modseq = st.ColumnInt64(0)
				out.Members = append(out.Members, Member{st.ColumnText(1), st.ColumnText(2)})
			}
			return !out.More
		}, id, at.modseq, at.horizon)
		if !out.More {
			at.modseq = highest
		}
		out.Token = at.token()
		return err
	})
	return out, engine.ReadError(opRead, err)
}

// resume returns the position of a token with the collection's present stamp, and the collection's sequence.
func resume(c *engine.Conn, id int64, token string) (at position, highest int64, err error) {
	var floor, stamp int64
	found, err := c.Row("SELECT modseq, floor, stamp FROM collection WHERE id = ?",
		func(st *sqlite.Stmt) { highest, floor, stamp = st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2) }, id)
	if err != nil || !found {
		return at, 0, cmp.Or(err, errGone())
	}
	if token == "" {
		return position{id, 0, highest, stamp}, highest, nil
	}

	_, _ = fmt.Sscanf(token, tokenFormat, &at.collection, &at.modseq, &at.horizon, &at.stamp) // token checks the form
	lost, err := engine.IsLost(c, at.stamp)
	if err != nil {
		return at, 0, err
	}
	if lost || at.token() != token || at.collection != id || at.horizon < floor || at.horizon > highest {
		return at, 0, &engine.Error{Op: "sync", Kind: engine.KindInvalid, Err: ErrToken}
	}

	at.stamp = stamp
	return at, highest, nil
}

// leap invalidates all sync tokens, because sequence numbers from the lost changes would be reused.
func leap(t *engine.Tx, e engine.Leaping) error {
	next := e.Sequence(t, "modseq")
	_, err := t.DB.Exec("UPDATE collection SET modseq = " + next + ", floor = " + next)
	if err != nil {
		return err
	}
	return t.Clear("collection_tombstone")
}
