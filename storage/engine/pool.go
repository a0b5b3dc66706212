package engine

import (
	"context"
	"errors"
	"sync"
)

// errClosed is returned for a file that is closed, or that could not be reopened during a restore.
var errClosed = Fail("read", KindUnavailable, "the state of this node is closed")

// pool is a bounded set of read-only connections to one file, opened on demand. It is safe for
// concurrent use.
type pool struct {
	path   string
	inUse  chan struct{} // one token for each connection in use
	closed chan struct{} // closed with the pool

	opening sync.Mutex // held while a connection is opened

	mu   sync.Mutex // protects idle
	idle []*Conn    // a stack, because the most recently used has the warmest cache
}

func newPool(path string, size int) *pool {
	return &pool{path: path, inUse: make(chan struct{}, size), closed: make(chan struct{})}
}

// with lends a connection to f. It waits while all are in use.
func (p *pool) with(ctx context.Context, f func(*Conn) error) error {
	c, err := p.get(ctx)
	if err != nil {
		return err
	}
	defer p.put(c)
	return f(c)
}

// snapshot is like with, but runs f in one read transaction.
func (p *pool) snapshot(ctx context.Context, f func(*Conn) error) error {
	return p.with(ctx, func(c *Conn) error {
		if _, err := c.Exec("BEGIN"); err != nil {
			return err
		}
		ferr := f(c)
		if _, err := c.Exec("COMMIT"); err != nil && ferr == nil {
			return err
		}
		return ferr
	})
}

func (p *pool) get(ctx context.Context) (*Conn, error) {
	if err := p.await(ctx); err != nil {
		return nil, err
	}
	if c := p.pop(); c != nil {
		return c, nil
	}

	c, err := p.open()
	if err != nil {
		<-p.inUse
	}
	return c, err
}

// open opens one connection at a time. Opening costs as much as hundreds of reads and a MiB for the
// schema, and a caller that has waited usually finds an idle connection.
func (p *pool) open() (*Conn, error) {
	p.opening.Lock()
	defer p.opening.Unlock()
	if c := p.pop(); c != nil {
		return c, nil
	}
	return openReader(p.path)
}

// await takes a token. It takes a free one even if ctx has ended.
func (p *pool) await(ctx context.Context) error {
	select {
	case p.inUse <- struct{}{}:
		return nil
	default:
	}

	select {
	case p.inUse <- struct{}{}:
		return nil
	case <-p.closed:
		return errClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (p *pool) pop() (c *Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if n := len(p.idle); n > 0 {
		c = p.idle[n-1]
		p.idle = p.idle[:n-1]
	}
	return c
}

// put returns a connection to the pool, or closes it if an error left it in a transaction.
func (p *pool) put(c *Conn) {
	defer func() { <-p.inUse }()

	if !c.db.AutocommitEnabled() || c.reset() != nil {
		c.close()
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = append(p.idle, c)
}

// reset ends a statement that an early return left open, which would hold a read transaction.
func (c *Conn) reset() error {
	if c.db.CheckReset() == "" {
		return nil
	}

	for _, st := range c.stmts {
		if err := st.Reset(); err != nil {
			return err
		}
	}
	return nil
}

// close waits for the connections in use, and closes all.
func (p *pool) close() error {
	for range cap(p.inUse) {
		p.inUse <- struct{}{}
	}

	close(p.closed)
	var err error
	for c := p.pop(); c != nil; c = p.pop() {
		err = errors.Join(err, c.close())
	}
	return err
}
