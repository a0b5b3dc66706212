package sql

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"slices"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"trivet/storage/database"
	"trivet/storage/engine"
)

// SQLElsewhere sends a request to the leader's [Store.ServeSQL] and returns once this node has
// applied as much as the leader had. asked is false if no request was sent, because this node leads
// or the leader is unreachable.
type SQLElsewhere func(ctx context.Context, path string, body []byte) (answer []byte,
	asked bool, err error)

// The paths of ServeSQL.
const (
	SQLRun     = "/sql/run"
	SQLHold    = "/sql/hold"
	SQLRelease = "/sql/release"
)

// Limits on forwarded requests, in bytes.
const (
	// MaxSQLAsked bounds jobs that are sent together.
	MaxSQLAsked = 32 << 20
	// MaxSQLAnswer bounds an answer.
	MaxSQLAnswer = 64 << 20
	// maxSQLRows limits the rows in one answer so that their encoding fits MaxSQLAnswer.
	maxSQLRows = 48 << 20
)

// SetSQLElsewhere sets the functions that forward requests to the leader and that report whether
// this node is a follower. Without them, all statements run locally.
func (s *Store) SetSQLElsewhere(ask SQLElsewhere, follows func() bool) {
	s.forward = ask
	s.isFollower = follows
}

// forwardedJobs is the body of SQLRun.
type forwardedJobs struct {
	Database int64          `cbor:"1,keyasint"`
	Jobs     []database.Job `cbor:"2,keyasint"`
}

// The encoding of forwarded requests preserves value types and allows invalid UTF-8 in text.
var (
	forwardEncoding = mustForwardEncoding()
	forwardDecoding = mustForwardDecoding()
)

func mustForwardEncoding() cbor.EncMode {
	m, err := cbor.EncOptions{}.EncMode()
	if err != nil {
		panic(err) // constant options
	}
	return m
}

func mustForwardDecoding() cbor.DecMode {
	m, err := cbor.DecOptions{IntDec: cbor.IntDecConvertSignedOrFail, UTF8: cbor.UTF8DecodeInvalid,
		MaxArrayElements: 1 << 24, MaxNestedLevels: 16}.DecMode()
	if err != nil {
		panic(err) // constant options
	}
	return m
}

// Forwards reports whether requests can be forwarded to a leader.
func (h *host) Forwards() bool {
	return h.store.forward != nil && h.store.isFollower()
}

// RunElsewhere implements [database.Host]. It forwards jobs to the leader, after setting their Term.
// asked is false if nothing was sent, as when the jobs are too large.
func (h *host) RunElsewhere(
	ctx context.Context, jobs []database.Job,
) (answers []database.Answer, asked bool, err error) {
	if !h.Forwards() {
		return nil, false, nil
	}

	term, _ := h.store.executor.Cluster().Term()
	for i := range jobs {
		jobs[i].Term = term
	}
	body, err := forwardEncoding.Marshal(forwardedJobs{h.id, jobs})
	if err != nil || len(body) > MaxSQLAsked {
		return nil, false, nil
	}

	raw, asked, err := h.store.forward(ctx, SQLRun, body)
	if !asked {
		return nil, false, nil
	}
	if err != nil {
		return nil, true, SQLErrorOf(err)
	}

	if err := forwardDecoding.Unmarshal(raw, &answers); err != nil {
		return nil, true, &SQLError{State: database.StateUnknown,
			Message: "the leader sent a malformed response", Err: err}
	}
	return answers, true, nil
}

// holdKey identifies a [database.Database.Hold] taken for another node.
type holdKey struct {
	ID  int64  `cbor:"1,keyasint"` // of the database
	Key uint64 `cbor:"2,keyasint"`
	// Most is the maximum duration of the hold.
	Most time.Duration `cbor:"3,keyasint"`
}

// HoldElsewhere implements [database.Host]. It asks the leader to hold the database. asked is false if
// no request was sent, and release is nil unless the request succeeded.
func (h *host) HoldElsewhere(ctx context.Context, most time.Duration) (release func(), asked bool) {
	if !h.Forwards() {
		return nil, false
	}

	var key [8]byte
	rand.Read(key[:])

	body, err := forwardEncoding.Marshal(holdKey{h.id, binary.NativeEndian.Uint64(key[:]), most})
	if err != nil {
		return nil, false
	}

	_, asked, err = h.store.forward(ctx, SQLHold, body)
	if !asked || err != nil {
		return nil, asked
	}

	return func() {
		// If this request fails, the hold soon expires by itself.
		go func() { _, _, _ = h.store.forward(context.WithoutCancel(ctx), SQLRelease, body) }()
	}, true
}

// holds tracks the holds that other nodes have taken on this node. Requests and timers call it concurrently.
type holds struct {
	mu  sync.Mutex         // protects all
	all map[holdKey]func() // the function that releases each
}

func (h *holds) put(key holdKey, release func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.all == nil {
		h.all = map[holdKey]func(){}
	}
	h.all[key] = release
}

func (h *holds) release(key holdKey) {
	h.mu.Lock()
	release := h.all[key]
	delete(h.all, key)
	h.mu.Unlock()

	if release != nil {
		release()
	}
}

// ServeSQL handles a request forwarded by another node.
func (s *Store) ServeSQL(ctx context.Context, path string, body []byte) ([]byte, error) {
	if err := s.waitSettled(ctx); err != nil {
		return nil, err
	}
	if path == SQLRun {
		return s.serveJobs(ctx, body)
	}

	var key holdKey
	if err := forwardDecoding.Unmarshal(body, &key); err != nil {
		return nil, engine.Fail("run SQL for another node", engine.KindInvalid,
			"the request is malformed")
	}
	if path == SQLRelease {
		s.holds.release(key)
		return nil, nil
	}

	release, err := s.host(key.ID).Hold(ctx, key.Most)
	if err != nil {
		return nil, err
	}

	s.holds.put(key, release)
	time.AfterFunc(min(key.Most, database.MaxHold), func() { s.holds.release(key) })
	return nil, nil
}

var errRowsTooLarge = &SQLError{State: database.StateUnknown, Hint: "do not repeat it; next time, return less of each row",
	Message: "it was done, but the rows that it returned are too large together with those of others"}

// serveJobs runs the jobs that another node has forwarded, and returns their encoded answers. An answer whose
// rows do not fit into maxSQLRows loses them, although its job has run.
func (s *Store) serveJobs(ctx context.Context, body []byte) ([]byte, error) {
	var in forwardedJobs
	if err := forwardDecoding.Unmarshal(body, &in); err != nil {
		return nil, engine.Fail("run SQL for another node", engine.KindInvalid,
			"the request is malformed")
	}
	if s.engine.Machine().BehindCopies()[in.Database].Reason != "" {
		refused := database.Answer{Err: &SQLError{State: database.StateUnavailable,
			Message: "the leader gets a new copy of the database", Hint: "try again in a moment"}}
		return forwardEncoding.Marshal(slices.Repeat([]database.Answer{refused}, len(in.Jobs)))
	}

	answers := s.host(in.Database).Here(ctx, in.Jobs)
	remaining := int64(maxSQLRows)
	for i, a := range answers {
		size := int64(0)
		for _, r := range a.Result.Rows {
			size += r.Size()
		}

		if size > remaining {
			answers[i] = database.Answer{Err: cmp.Or(a.Err, errRowsTooLarge)}
		} else {
			remaining -= size
		}
	}
	return forwardEncoding.Marshal(answers)
}
