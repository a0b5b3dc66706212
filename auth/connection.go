package auth

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"trivet/storage"
)

const (
	// farewellTime is how long a protocol may take to tell the client why its connection ends.
	farewellTime = 500 * time.Millisecond
	// cutInterval is how often the deadlines are set again after that: protocols move them too.
	cutInterval = 50 * time.Millisecond
)

// Socket is a [net.Conn] or a [net/http.ResponseController].
type Socket interface {
	SetReadDeadline(time.Time) error
	SetWriteDeadline(time.Time) error
}

// Connection is an open connection, or a running HTTP request, that ends with its credential. All
// methods of a nil Connection do nothing.
type Connection struct {
	who    Identity
	socket Socket
	stop   func(cause error)
	id     uint64
	since  time.Time

	cause atomic.Pointer[error] // nil until it is ended
	right atomic.Pointer[Check]
	// due is set if the connection is new, has a new right, or its last check failed.
	due     atomic.Bool
	renamed atomic.Bool // who.Address is a former address, which any directory change may release

	mu       sync.Mutex
	released bool
}

// Watch ties a connection to the credential that opened it, until [Connection.Release].
//
// When the credential is revoked, [Connection.Err] reports why, stop is called to cancel running
// work, and a pending read of the socket fails. Half a second later all reads and writes fail. stop
// must not block, and may be nil.
//
// Watch returns nil for an identity without a credential, such as the operator's.
func (who Identity) Watch(socket Socket, stop func(cause error)) *Connection {
	if who.proof == nil {
		return nil
	}
	c := &Connection{who: who, socket: socket, stop: stop, since: time.Now()}
	c.due.Store(true) // the credential may have been revoked since it was read
	who.proof.connections.add(c)
	return c
}

// Require also ends the connection when it loses a right that it is using, such as a grant or a
// share. The check replaces the one before; nil removes it. It runs on another goroutine.
func (c *Connection) Require(right Check) {
	switch {
	case c == nil:
	case right == nil:
		c.right.Store(nil)
	default:
		c.right.Store(&right)
		c.due.Store(true)
	}
}

// RequireDatabase is [Connection.Require] for the privilege that a user has on a database now. Call
// it before the database is opened.
func (c *Connection) RequireDatabase(ctx context.Context, user storage.SQLUser, name string) error {
	if c == nil {
		return nil
	}
	kept, err := c.who.proof.connections.cfg.Store.KeepsPrivilege(ctx, user, name)
	c.Require(kept)
	return err
}

// Err returns why the connection was ended: [ErrRevoked] or [ErrUnavailable]. Before that it is nil.
func (c *Connection) Err() error {
	if c == nil || c.cause.Load() == nil {
		return nil
	}
	return *c.cause.Load()
}

// Release stops watching. Neither the socket nor stop is used after it returns. It may be called
// more than once.
func (c *Connection) Release() {
	if c == nil {
		return
	}
	c.who.proof.connections.remove(c)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.released = true
}

// longAgo is a deadline that has passed.
var longAgo = time.Unix(1, 0)

// end ends the connection and reports whether this call was the first to do so.
func (c *Connection) end(cause error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.released || !c.cause.CompareAndSwap(nil, &cause) {
		return false
	}
	if c.stop != nil {
		c.stop(cause)
	}
	_ = c.socket.SetReadDeadline(longAgo) // fails on a socket that is closed already
	time.AfterFunc(farewellTime, c.cut)
	return true
}

// cut makes all reads and writes fail, until the protocol releases the connection.
func (c *Connection) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.released {
		_, _ = c.socket.SetReadDeadline(longAgo), c.socket.SetWriteDeadline(longAgo)
		time.AfterFunc(cutInterval, c.cut)
	}
}
