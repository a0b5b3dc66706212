package tier

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// location says where a moved body is, and what it must decode to.
type location struct {
	object
	record
	plainSize int64
	hash      []byte
}

const selectLocations = "SELECT " + objectColumns + ", m.id, start, length, m.size, hash FROM " + objectTables +
	" JOIN tier_body ON object_id = o.id JOIN message m ON m.id = message_id WHERE "

func scanLocation(st *sqlite.Stmt) location {
	return location{scanObject(st), record{st.ColumnInt64(13), st.ColumnInt64(14), st.ColumnInt64(15)},
		st.ColumnInt64(16), engine.ColumnBytes(st, 17)}
}

// locate returns the location of a body, or nil if it has not been moved.
func locate(c *engine.Conn, message int64) (l *location, err error) {
	_, err = c.Row(selectLocations+"message_id = ?", func(st *sqlite.Stmt) { l = new(scanLocation(st)) }, message)
	return l, err
}

// Holds implements [engine.Remote].
func (s *Store) Holds(c *engine.Conn, message int64) (bool, error) {
	return c.Row("SELECT 1 FROM tier_body WHERE message_id = ?", nil, message)
}

// Open implements [engine.Remote].
func (s *Store) Open(ctx context.Context, message int64) (engine.RemoteBody, error) {
	var l *location
	err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		l, err = locate(c, message)
		return err
	})
	if former, ok := s.restoring.former.Load(message); ok {
		l = former.(*location)
	}
	if err != nil || l == nil {
		return nil, err
	}
	body, err := s.cache.open(ctx, *l, s.cacheLimit(l.Cache), s.readRange)
	if err == nil {
		return body, nil
	}
	failure := &engine.Error{Op: "read message", Kind: engine.KindUnavailable,
		Err: ReadError{err}, Hint: "the storage for old mail is not available; try again later"}
	if isLoss(err) && l.lost {
		failure.Kind, failure.Hint = engine.KindInternal, "an administrator must repair it from a backup"
	} else if isLoss(err) {
		s.suspects.Store(l.id, true)
	}
	return nil, failure
}

// ReadError is the cause of a failed read of a moved body. Its text omits the destination, because
// users see it.
type ReadError struct{ cause error }

func (ReadError) Error() string { return "cannot fetch its body" }

// IsLost reports whether a read has failed because the body is known to be lost, so that no retry helps.
// IMAP then answers NO [CORRUPTION], and during an outage NO [UNAVAILABLE].
func IsLost(err error) bool {
	return errors.As(err, new(ReadError)) && engine.KindOf(err) == engine.KindInternal
}

// explain returns the operator's form of an error.
func explain(err error) error {
	if e, ok := errors.AsType[ReadError](err); ok {
		return e.cause
	}
	return err
}

func isLoss(err error) bool { return errors.Is(err, fs.ErrNotExist) || errors.Is(err, errDamaged) }

// shortCache replaces a larger limit of the cache while disk space is low.
const shortCache = 4 << 20

func (s *Store) cacheLimit(configured int64) int64 {
	if s.short() {
		return min(configured, shortCache)
	}
	return configured
}

// readRange copies a range of an object to w, from the backup that is being restored if possible.
func (s *Store) readRange(ctx context.Context, o object, start, length int64, w io.Writer) error {
	if from := s.restoring.copyOf(o); from != nil {
		_, err := io.CopyN(w, io.NewSectionReader(from, start, length), length)
		return err
	}
	b, err := s.bucket(o.place)
	if err != nil {
		return err
	}
	return b.Read(ctx, o.name, start, length, w)
}

// ClearCache deletes this node's cached bodies.
func (s *Store) ClearCache() error { return s.cache.clear() }
