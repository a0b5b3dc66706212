package mail

import (
	"context"
	"io"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

// summaryFields are the fields of every [Message] that the service returns.
const summaryFields = storage.FieldEnvelope | storage.FieldStructure | storage.FieldPreview |
	mailbox.FieldThreadID

// maxHeader is how many bytes of a header [Content.Header] reads.
const maxHeader = 256 << 10

// Message is the metadata of a message in one mailbox, with its envelope, structure and preview.
type Message struct {
	storage.Item
	Mailbox int64
}

// Ref returns the place of the message.
func (m *Message) Ref() Ref { return Ref{m.Mailbox, m.UID} }

// Has reports whether the message has a system flag.
func (m *Message) Has(flag storage.Flags) bool { return m.Flags&flag != 0 }

// HasKeyword reports whether the message has a keyword, in any case.
func (m *Message) HasKeyword(keyword string) bool {
	return slices.ContainsFunc(strings.Fields(m.Keywords), func(k string) bool {
		return strings.EqualFold(k, keyword)
	})
}

// ParseEnvelope returns the envelope. It is empty if it cannot be parsed, so that one damaged
// message does not hide a list.
func (m *Message) ParseEnvelope() *message.Envelope {
	e, err := message.ReadEnvelope(m.Envelope, m.Structure)
	if err != nil {
		return &message.Envelope{}
	}
	return e
}

// Content is a message that is open for reading. The caller must close it.
type Content struct {
	Message
	Owner int64 // the account that owns its mailbox
	Root  *message.Part
	Body  *storage.Body
}

// Close releases the body.
func (c *Content) Close() error { return c.Body.Close() }

// Header returns the raw header, up to 256 KiB of it.
func (c *Content) Header() ([]byte, error) { return c.header(min(c.Root.BodyOffset, maxHeader)) }

func (c *Content) header(size int64) ([]byte, error) {
	header := make([]byte, size)
	_, err := io.ReadFull(io.NewSectionReader(c.Body, 0, size), header)
	return header, err
}

// ReplyReferences returns the References field for a reply (RFC 5322 section 3.6.4). Of a long
// thread it keeps the first id and the latest ones.
func (c *Content) ReplyReferences() string {
	const maxIDs = 50
	ids := strings.Fields(c.Thread.References + " " + c.ParseEnvelope().MessageID)
	if len(ids) > maxIDs {
		ids = append(ids[:1], ids[len(ids)-maxIDs+1:]...)
	}
	return strings.Join(ids, " ")
}

// Message returns one message, or [ErrNoMessage].
func (u *User) Message(ctx context.Context, ref Ref) (Message, error) {
	if _, err := u.authorize(ctx, ref.Mailbox, MayRead); err != nil {
		return Message{}, err
	}
	return u.service.message(ctx, ref)
}

// Messages returns the messages that still exist among refs, in the order of refs.
func (u *User) Messages(ctx context.Context, refs []Ref) ([]Message, error) {
	if _, err := u.authorizeAll(ctx, Group(refs), MayRead); err != nil {
		return nil, err
	}
	return u.service.messages(ctx, refs)
}

// Open opens a message for reading. It does not set \Seen.
func (u *User) Open(ctx context.Context, ref Ref) (*Content, error) {
	b, err := u.authorize(ctx, ref.Mailbox, MayRead)
	if err != nil {
		return nil, err
	}
	m, err := u.service.message(ctx, ref)
	if err != nil {
		return nil, err
	}
	return u.service.open(ctx, b.AccountID, m)
}

// openOwn is Open for operations that only the owner of a message may perform.
func (u *User) openOwn(ctx context.Context, ref Ref) (*Content, error) {
	c, err := u.Open(ctx, ref)
	if err == nil && c.Owner != u.Account.ID {
		c.Close()
		return nil, ErrDenied
	}
	return c, err
}

// Locate finds a message by the id of its content, which stays the same when the message is moved.
// It searches the mailboxes that the user may read.
func (u *User) Locate(ctx context.Context, content int64) (Ref, error) {
	all, err := u.Mailboxes(ctx)
	if err != nil {
		return Ref{}, err
	}
	return u.locateIn(ctx, all, content)
}

// Follow returns the message that was at a place, wherever it is now. content is the id of its content, or 0 if that
// is unknown. A message for info@ and bob@ is one content, so the mailboxes of its former owner are searched first.
func (u *User) Follow(ctx context.Context, ref Ref, content int64) (Message, error) {
	if m, err := u.Message(ctx, ref); !isNotFound(err) || content == 0 {
		return m, err
	}

	all, err := u.Mailboxes(ctx)
	if err != nil {
		return Message{}, err
	}
	owner := all.ByID(ref.Mailbox).AccountID
	owners := slices.DeleteFunc(slices.Clone(all), func(b Mailbox) bool { return b.AccountID != owner })

	if ref, err = u.locateIn(ctx, slices.Concat(owners, all), content); err != nil {
		return Message{}, err
	}
	return u.Message(ctx, ref)
}

func (u *User) locateIn(ctx context.Context, mailboxes Mailboxes, content int64) (Ref, error) {
	for _, b := range mailboxes {
		uids, err := u.store.LocateMessages(ctx, b.ID, []int64{content})
		if err != nil {
			return Ref{}, err
		}
		if len(uids) > 0 {
			return Ref{b.ID, uids[0]}, nil
		}
	}
	return Ref{}, ErrNoMessage
}

// SpamVerdict returns the spam filter's verdict on a content for the user's own account.
// KindNotFound means that it recorded none.
func (u *User) SpamVerdict(ctx context.Context, content int64) (storage.SpamVerdict, error) {
	return u.store.SpamVerdict(ctx, content, u.Account.ID)
}

func (s *Service) open(ctx context.Context, owner int64, m Message) (*Content, error) {
	root, err := message.ReadStructure(m.Structure)
	if err != nil {
		return nil, &storage.Error{Op: "read the structure of a message", Err: err}
	}
	body, err := s.store.OpenBody(ctx, m.MessageID)
	if err != nil {
		return nil, err
	}
	return &Content{Message: m, Owner: owner, Root: root, Body: body}, nil
}

func (s *Service) message(ctx context.Context, ref Ref) (Message, error) {
	found, err := s.messages(ctx, []Ref{ref})
	if err != nil {
		return Message{}, err
	}
	if len(found) == 0 {
		return Message{}, ErrNoMessage
	}
	return found[0], nil
}

func (s *Service) messages(ctx context.Context, refs []Ref) ([]Message, error) {
	byRef := make(map[Ref]*Message, len(refs))
	for _, selection := range Group(refs) {
		if err := s.scan(ctx, selection, summaryFields, func(m Message) error {
			byRef[m.Ref()] = &m
			return nil
		}); err != nil {
			return nil, err
		}
	}
	found := make([]Message, 0, len(byRef))
	for _, ref := range refs {
		if m := byRef[ref]; m != nil {
			found = append(found, *m)
		}
	}
	return found, nil
}

// scan visits the selected messages that still exist, by ascending UID.
func (s *Service) scan(
	ctx context.Context, selection Selection, fields storage.Fields, visit func(Message) error,
) error {
	limit := min(len(selection.UIDs), batchSize)
	for rest := selection.Ranges(); len(rest) > 0; {
		items, err := s.store.Items(ctx, selection.Mailbox, rest, fields, limit)
		if err != nil || len(items) == 0 {
			return err
		}
		for i := range items {
			if err := visit(Message{items[i], selection.Mailbox}); err != nil {
				return err
			}
		}
		rest = rangesAfter(rest, items[len(items)-1].UID)
	}
	return nil
}

// contentIDs returns the content ids of the selected messages, by ascending UID.
func (s *Service) contentIDs(ctx context.Context, selection Selection) (ids []int64, err error) {
	err = s.scan(ctx, selection, 0, func(m Message) error {
		ids = append(ids, m.MessageID)
		return nil
	})
	return ids, err
}
