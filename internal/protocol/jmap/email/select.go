package email

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"trivet/storage/message"
)

// Limits of one [Selection], which keep a small request from filling the node's memory.
const (
	maxProperties = 200
	maxRendered   = 128 << 20 // bytes for one message, estimated
	valueCost     = 64        // bytes counted for each value besides its text
	parsedGrowth  = 16        // of a text that is parsed
	reserveStep   = 256 << 10 // bytes; every request has the first step
)

// ErrResponseTooLarge means that the properties of one message would take too much memory.
var ErrResponseTooLarge = errors.New(
	"an email has too many parts or header fields; request fewer properties")

// DefaultProperties are the default properties of Email/get other than the metadata.
var DefaultProperties = []string{"messageId", "inReplyTo", "references", "sender", "from", "to",
	"cc", "bcc", "replyTo", "subject", "sentAt", "hasAttachment", "preview", "bodyValues",
	"textBody", "htmlBody", "attachments"}

var defaultBodyProperties = []string{"partId", "blobId", "size", "name", "type", "charset",
	"disposition", "cid", "language", "location"}

// BodyArgs holds the arguments that Email/get and Email/parse share (RFC 8621 section 4.2).
type BodyArgs struct {
	BodyProperties      []string `json:"bodyProperties"`
	FetchTextBodyValues bool     `json:"fetchTextBodyValues"`
	FetchHTMLBodyValues bool     `json:"fetchHTMLBodyValues"`
	FetchAllBodyValues  bool     `json:"fetchAllBodyValues"`
	MaxBodyValueBytes   uint64   `json:"maxBodyValueBytes"`
}

// Message is a message with its summaries, in the form in which they are stored.
type Message struct {
	BlobID              string
	Envelope, Structure []byte
	Preview             string
	// Open returns the message's bytes. It is called at most once, and only if they are needed.
	Open func() (io.ReaderAt, error)
}

// ErrNotMessage means that data does not begin with a header.
var ErrNotMessage = errors.New("the blob is not a message")

var fieldStart = regexp.MustCompile(`^[\w-]+:`)

// Scan summarizes a message that is not stored.
func Scan(blobID string, raw *io.SectionReader) (Message, error) {
	m, err := message.Scan(io.NewSectionReader(raw, 0, raw.Size()))
	if err != nil {
		return Message{}, err
	}
	start := make([]byte, min(m.HeaderSize, message.MaxLine))
	if _, err := io.ReadFull(io.NewSectionReader(raw, 0, raw.Size()), start); err != nil {
		return Message{}, err
	}
	if !fieldStart.Match(start) && m.Envelope.Has == 0 {
		return Message{}, ErrNotMessage
	}
	return Message{blobID, m.Envelope.AppendIMAP(nil), m.AppendStructure(nil), m.Preview,
		func() (io.ReaderAt, error) { return raw, nil }}, nil
}

// Selection is the set of properties that one method call requests.
type Selection struct {
	args  BodyArgs
	email map[string]func(*renderer) any
	part  map[string]func(*renderer, *part) any
}

// Select checks the names of properties. They must not include the metadata of section 4.1.1.
func Select(properties []string, args BodyArgs) (*Selection, error) {
	if args.BodyProperties == nil {
		args.BodyProperties = defaultBodyProperties
	}
	if len(properties)+len(args.BodyProperties) > maxProperties {
		return nil, fmt.Errorf("at most %d properties can be requested", maxProperties)
	}
	s := &Selection{args: args, email: map[string]func(*renderer) any{},
		part: map[string]func(*renderer, *part) any{}}
	for _, name := range properties {
		if s.email[name] = emailProperties[name]; s.email[name] == nil {
			h, err := parseEmailHeader(name)
			if err != nil {
				return nil, err
			}
			s.email[name] = func(r *renderer) any { return r.field(r.tree(), h) }
		}
	}
	for _, name := range args.BodyProperties {
		if s.part[name] = partProperties[name]; s.part[name] == nil {
			h, err := parseHeaderProperty(name)
			if err != nil {
				return nil, err
			}
			s.part[name] = func(r *renderer, p *part) any { return r.field(p, h) }
		}
	}
	return s, nil
}

// Render adds the selected properties of m to an object for package jsonstream, and reserves their
// memory. Body values are read when the object is written, so m must stay open until then.
func (s *Selection) Render(ctx context.Context, m Message, into map[string]any) error {
	r := &renderer{Selection: s, ctx: ctx, message: m}
	r.charge(parsedGrowth * (len(m.Envelope) + len(m.Structure)))
	for name, value := range s.email {
		into[name] = value(r)
	}
	return r.err
}

var emailProperties = map[string]func(*renderer) any{
	"messageId": func(r *renderer) any { return listOrNull(bracketed(r.envelope().MessageID)) },
	"inReplyTo": func(r *renderer) any { return listOrNull(bracketed(r.envelope().InReplyTo)) },
	"sentAt":    func(r *renderer) any { return date(r.envelope().Date) },
	"from":      func(r *renderer) any { return r.addresses(r.envelope().From) },
	"to":        func(r *renderer) any { return r.addresses(r.envelope().To) },
	"cc":        func(r *renderer) any { return r.addresses(r.envelope().Cc) },
	"bcc":       func(r *renderer) any { return r.addresses(r.envelope().Bcc) },
	"sender":    func(r *renderer) any { return r.defaulted("sender", r.envelope().Sender) },
	"replyTo":   func(r *renderer) any { return r.defaulted("replyTo", r.envelope().ReplyTo) },
	"subject":   (*renderer).subject,

	"preview":       func(r *renderer) any { return r.message.Preview },
	"hasAttachment": func(r *renderer) any { return r.structure().HasFile() },
	"headers":       func(r *renderer) any { return r.fields(r.tree()) },
	"bodyStructure": func(r *renderer) any { return r.object(r.tree()) },
	"textBody":      func(r *renderer) any { return r.objects(r.body().text) },
	"htmlBody":      func(r *renderer) any { return r.objects(r.body().html) },
	"attachments":   func(r *renderer) any { return r.objects(r.body().attachments) },
	"bodyValues":    (*renderer).bodyValues,
}

func (r *renderer) subject() any {
	if e := r.envelope(); e.Has&message.HasSubject != 0 {
		return decodeText(e.Subject)
	}
	return nil
}

func (r *renderer) addresses(list []message.Address) any {
	if len(list) == 0 || !r.charge(3*valueCost*len(list)) {
		return nil
	}
	return addresses(list)
}

// defaulted returns a field for which the envelope repeats From if the field is missing.
func (r *renderer) defaulted(property string, list []message.Address) any {
	if slices.Equal(list, r.envelope().From) {
		return r.field(r.tree(), shorthands[property])
	}
	return r.addresses(list)
}
