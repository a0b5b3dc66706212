package mailindex

import (
	"context"
	"strings"
	"sync"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
)

// oldMail extracts, within one read transaction, the message ids of mail that was stored before the
// thread index existed.
type oldMail struct {
	conn  *engine.Conn
	names *nameCache

	// The oldest messages have References only in their header, which cannot be read within the
	// transaction. They are recorded as missing, and read before the next attempt.
	headers map[int64]string
	missing []int64
}

// withOldMail calls f in a read transaction. If f needed headers that were not loaded, it loads
// them and calls f again.
func (x *Index) withOldMail(ctx context.Context, f func(*oldMail) error) error {
	headers := map[int64]string{}
	for {
		old := &oldMail{names: x.names, headers: headers}
		err := x.engine.Snapshot(ctx, func(c *engine.Conn) error {
			old.conn = c
			return f(old)
		})
		if err != nil || !old.incomplete() {
			return err
		}
		for _, content := range old.missing {
			references, err := thread.ReadReferences(ctx, x.engine, content)
			if err != nil {
				return err
			}
			headers[content] = strings.Join(references, " ")
		}
	}
}

// incomplete reports whether this attempt lacked a header, which makes its result invalid.
func (o *oldMail) incomplete() bool { return len(o.missing) > 0 }

// message returns the message ids of a stored message, or false if it was deleted.
func (o *oldMail) message(content int64) (m thread.Message, found bool, err error) {
	found, err = o.conn.Row("SELECT envelope, thread FROM message WHERE id = ?",
		func(st *sqlite.Stmt) {
			references, known := o.headers[content]
			if !st.ColumnIsNull(1) {
				references = st.ColumnText(1)
			} else if !known {
				o.missing = append(o.missing, content)
			}
			m = thread.Parse(content, engine.ColumnBytes(st, 0), references)
		}, content)
	return m, found, err
}

// name returns the thread of a stored message, or an empty name if the message was deleted.
func (o *oldMail) name(content int64) (thread.Name, error) {
	if name, ok := o.names.get(content); ok {
		return name, nil
	}
	m, found, err := o.message(content)
	if err != nil || !found {
		return "", err
	}
	name := m.RootName()
	if !o.incomplete() {
		o.names.put(content, name)
	}
	return name, nil
}

// maxCachedNames bounds a nameCache, at about 50 bytes each.
const maxCachedNames = 1 << 19

// nameCache remembers the threads of contents that are not indexed yet, so that not every listing
// parses their envelopes. It implements [engine.Cache].
type nameCache struct {
	mu    sync.Mutex
	names map[int64]thread.Name
}

func (c *nameCache) get(content int64) (thread.Name, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	name, ok := c.names[content]
	return name, ok
}

func (c *nameCache) put(content int64, name thread.Name) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.names == nil || len(c.names) == maxCachedNames {
		c.names = map[int64]thread.Name{}
	}
	c.names[content] = name
}

// backlogDone notifies the caches that the last unindexed message has received a thread.
type backlogDone struct{}

// Follow frees the memory once all mail is indexed.
func (c *nameCache) Follow(notes []any) {
	for _, note := range notes {
		if _, done := note.(backlogDone); done {
			c.Clear()
		}
	}
}

// Clear forgets all names.
func (c *nameCache) Clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.names = nil
}
