// Package link carries the calls of a [mirror.Target] over a connection to the control socket. A call and its
// answer are gob values. The bodies of a batch follow its call as they are, so the node holds none in memory.
package link

import (
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"trivet/internal/feature/mirror"
	"trivet/storage"
)

// Where a control connection is upgraded, and to what. A change of the messages needs another protocol name.
const (
	Path     = "/mirror/1"
	Protocol = "mirror"
)

// callTime limits one call.
const callTime = 5 * time.Minute

// call holds the method's name, and those arguments that it has.
type call struct {
	Method  string
	ID      int64
	From    uint32
	Binding mirror.Binding
	Batch   mirror.Batch
	Changes mirror.Changes
}

type answer struct {
	Error    string
	Kind     storage.Kind
	State    mirror.State
	Items    []mirror.Item
	Digest   [sha256.Size]byte
	Appended mirror.Appended
	Followed bool
}

// Serve answers calls until the connection ends.
func Serve(ctx context.Context, conn net.Conn, target mirror.Target) {
	defer conn.Close()
	r := bufio.NewReaderSize(conn, 64<<10)
	calls, answers := gob.NewDecoder(r), gob.NewEncoder(conn)

	for {
		var c call
		if calls.Decode(&c) != nil {
			return
		}

		for i, m := range c.Batch.Messages {
			c.Batch.Messages[i].Body = &body{r, m.Size}
		}
		a := perform(ctx, target, c)
		for _, m := range c.Batch.Messages { // a failed call leaves some unread
			if _, err := io.Copy(io.Discard, m.Body); err != nil {
				return
			}
		}

		if answers.Encode(a) != nil {
			return
		}
	}
}

// body reads one message from the connection. Unlike an [io.LimitedReader] it fails if the connection ends first,
// so an interrupted pass stores no part of a message.
type body struct {
	r    io.Reader
	left int64
}

func (b *body) Read(p []byte) (int, error) {
	if b.left == 0 {
		return 0, io.EOF
	}

	n, err := b.r.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	if err != nil {
		err = fmt.Errorf("the message is incomplete: %v", err)
	}
	return n, err
}

func perform(ctx context.Context, target mirror.Target, c call) (a answer) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()

	err := errors.New("the running node is of another release: restart it")
	switch c.Method {
	case "State":
		a.State, err = target.State(ctx)
	case "Items":
		a.Items, err = target.Items(ctx, c.ID, c.From)
	case "Digest":
		a.Digest, err = target.Digest(ctx, c.ID)
	case "Bind":
		err = target.Bind(ctx, c.Binding)
	case "Append":
		a.Appended, err = target.Append(ctx, c.Batch)
	case "Follow":
		a.Followed, err = target.Follow(ctx, c.Changes)
	}

	if err != nil {
		return answer{Error: err.Error(), Kind: storage.KindOf(err)}
	}
	return a
}

// Client is the [mirror.Target] at the other end of a connection.
type Client struct {
	conn net.Conn

	mu      sync.Mutex // one call at a time
	w       *bufio.Writer
	calls   *gob.Encoder
	answers *gob.Decoder
}

// NewClient returns a client. The caller closes the connection.
func NewClient(conn net.Conn) *Client {
	w := bufio.NewWriterSize(conn, 64<<10)
	return &Client{conn: conn, w: w, calls: gob.NewEncoder(w), answers: gob.NewDecoder(conn)}
}

// failure is the node's error, with its kind.
type failure struct {
	text string
	kind storage.Kind
}

func (f failure) Error() string { return f.text }
func (f failure) Unwrap() error { return &storage.Error{Kind: f.kind} }

func (c *Client) do(ctx context.Context, request call) (a answer, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer context.AfterFunc(ctx, func() { _ = c.conn.Close() })()

	if err = c.send(request); err == nil {
		err = c.answers.Decode(&a)
	}

	switch {
	case ctx.Err() != nil:
		return a, ctx.Err()
	case err != nil:
		return a, fmt.Errorf("the connection to the node ended: %w", err)
	case a.Error != "":
		return a, failure{a.Error, a.Kind}
	}
	return a, nil
}

func (c *Client) send(request call) error {
	messages := request.Batch.Messages
	request.Batch.Messages = slices.Clone(messages)
	for i := range messages {
		request.Batch.Messages[i].Body = nil
	}
	if err := c.calls.Encode(request); err != nil {
		return err
	}

	for _, m := range messages {
		if _, err := io.CopyN(c.w, m.Body, m.Size); err != nil {
			return err
		}
	}
	return c.w.Flush()
}

// State implements [mirror.Target], as do the other methods.
func (c *Client) State(ctx context.Context) (mirror.State, error) {
	a, err := c.do(ctx, call{Method: "State"})
	return a.State, err
}

func (c *Client) Items(ctx context.Context, mailbox int64, from uint32) ([]mirror.Item, error) {
	a, err := c.do(ctx, call{Method: "Items", ID: mailbox, From: from})
	return a.Items, err
}

func (c *Client) Digest(ctx context.Context, content int64) ([sha256.Size]byte, error) {
	a, err := c.do(ctx, call{Method: "Digest", ID: content})
	return a.Digest, err
}

func (c *Client) Bind(ctx context.Context, b mirror.Binding) error {
	_, err := c.do(ctx, call{Method: "Bind", Binding: b})
	return err
}

func (c *Client) Append(ctx context.Context, b mirror.Batch) (mirror.Appended, error) {
	a, err := c.do(ctx, call{Method: "Append", Batch: b})
	return a.Appended, err
}

func (c *Client) Follow(ctx context.Context, changes mirror.Changes) (bool, error) {
	a, err := c.do(ctx, call{Method: "Follow", Changes: changes})
	return a.Followed, err
}
