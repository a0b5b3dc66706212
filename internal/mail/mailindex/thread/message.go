package thread

import (
	"context"
	"io"
	"slices"

	"trivet/internal/mail/msgid"
	"trivet/storage/engine"
	"trivet/storage/message"
)

// maxAncestors bounds the ancestors by which a message is linked, besides its root: each costs
// apply a lookup and perhaps a row.
const maxAncestors = 16

// Message holds a message's own Message-ID and the ids that it references.
type Message struct {
	Content    int64
	IDs        string // as [msgid.Join] returns them
	References string
}

// Parse extracts the message ids of a stored message. It must not be called while a command is
// applied.
func Parse(content int64, envelope []byte, references string) Message {
	m := Message{Content: content, References: references}
	if e, err := message.ParseEnvelope(envelope); err == nil {
		m.IDs = msgid.Join(e.MessageID, e.InReplyTo)
	}
	return m
}

// Root returns the oldest message id that the message names: its first reference, else the message
// that it answers, else its own. It is empty if there is none.
func (m Message) Root() string {
	own, parents := msgid.Split(m.IDs)
	if ids := slices.Concat(msgid.List(m.References), parents); len(ids) > 0 {
		return ids[0]
	}
	return own
}

// RootName returns the name of the thread that the message starts if it joins none. It is also the
// thread of a content stored below [Level], for which clients have seen this id.
func (m Message) RootName() Name { return m.name(m.Root()) }

func (m Message) name(id string) Name {
	if id == "" {
		return contentName(m.Content)
	}
	return NameOf(id)
}

// ids returns the message's own id, which may be empty, its root, and its nearest ancestors, each
// once. The first that is known decides the thread.
func (m Message) ids() []string {
	own, parents := msgid.Split(m.IDs)
	references := msgid.List(m.References)
	slices.Reverse(references)
	ancestors := slices.Concat(parents, references)
	ids := []string{own}
	for _, id := range slices.Insert(ancestors[:min(len(ancestors), maxAncestors)], 0, m.Root()) {
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// maxHeader bounds the bytes that ReadReferences looks at.
const maxHeader = 2 << 20

// ReadReferences reads the References field from the header of a content that was stored before
// the state kept that field. A content that was deleted meanwhile has none.
func ReadReferences(ctx context.Context, e *engine.Engine, content int64) ([]string, error) {
	body, err := e.OpenBody(ctx, content)
	if engine.KindOf(err) == engine.KindNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	defer body.Close()
	header, err := io.ReadAll(io.NewSectionReader(body, 0, min(body.Size(), maxHeader)))
	value, _ := message.FindHeader(header, "References")
	return msgid.Find(value), err
}
