package find

import (
	"context"
	"io"

	"trivet/internal/mail/filter"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

// Opener opens the content of a message by its id, as the store's OpenBody does.
type Opener func(ctx context.Context, messageID int64) (*engine.Body, error)

// Fields returns the fields of an item that [Match] needs for a filter.
func Fields(needs filter.Need) mailbox.Fields {
	if needs < filter.NeedEnvelope {
		return 0
	}
	return mailbox.FieldEnvelope | mailbox.FieldStructure
}

// Describe sets m to the metadata of an item, for [filter.Matcher.Decide].
func Describe(m *filter.Message, it *mailbox.Item) {
	m.Forget()
	m.UID, m.ID, m.ModSeq, m.Size = it.UID, it.MessageID, it.ModSeq, it.Size
	m.Flags, m.Keywords, m.Preview = filter.Flag(it.Flags), it.Keywords, it.Preview
	m.Received, m.Saved = it.InternalDate, it.SaveDate
}

// Match reports whether an item, read with [Fields], matches. A message that has been deleted in
// the meantime does not.
func Match(ctx context.Context, m *filter.Matcher, it *mailbox.Item, open Opener) (bool, error) {
	return (&Reader{Open: open}).Match(ctx, m, it)
}

// Reader matches one item after another in the same memory.
type Reader struct {
	Open Opener

	message filter.Message
	content content
}

// Match is like the function [Match].
func (r *Reader) Match(ctx context.Context, m *filter.Matcher, it *mailbox.Item) (bool, error) {
	Describe(&r.message, it)
	if m.Needs() <= filter.NeedMetadata {
		return m.Decide(&r.message, filter.NeedMetadata, nil) == filter.Yes, nil
	}
	r.content = content{ctx: ctx, item: it, open: r.Open}
	r.message.Content = &r.content
	matches, err := m.Match(&r.message)
	if r.content.body != nil {
		_ = r.content.body.Close() // it was only read
	}
	if err != nil && engine.KindOf(err) == engine.KindNotFound {
		return false, nil
	}
	return matches, err
}

// content implements [filter.Content] for a stored message, for the duration of one match.
type content struct {
	ctx  context.Context
	item *mailbox.Item
	open Opener
	body *engine.Body
}

func (c *content) Envelope() (*message.Envelope, error) {
	return message.ReadEnvelope(c.item.Envelope, c.item.Structure)
}

func (c *content) Structure() (*message.Part, error) {
	return message.ReadStructure(c.item.Structure)
}

func (c *content) Header(root *message.Part) ([]byte, error) {
	body, err := c.Open()
	if err != nil {
		return nil, err
	}
	return filter.ReadHeader(body, root)
}

func (c *content) Open() (_ io.ReaderAt, err error) {
	if c.body == nil {
		c.body, err = c.open(c.ctx, c.item.MessageID)
	}
	return c, err
}

// ReadAt reads the body, so that a search of a large message ends with its context.
func (c *content) ReadAt(p []byte, offset int64) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.body.ReadAt(p, offset)
}
