package email

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/compose"
)

// MaxAttachmentBytes limits the total size of the parts of a new message, before encoding.
const MaxAttachmentBytes = 50 << 20

// SendableBytes returns the total size of the attachments that fit into a message of some size, once
// they are in base64. It leaves room for the header and the text.
func SendableBytes(messageSize int64) int64 {
	const line, encodedLine = 57, 78
	return min(messageSize/encodedLine*line, MaxAttachmentBytes) / 32 * 31
}

// Limits on the structure of a new message.
const (
	maxParts = 1000
	maxDepth = 20
)

// ErrTooLarge means that a new message exceeds a limit.
var ErrTooLarge = fmt.Errorf("a message can have at most %d MiB of content, in %d parts on %d levels",
	MaxAttachmentBytes>>20, maxParts, maxDepth)

// InvalidError lists the properties that violate RFC 8621 section 4.6.
type InvalidError struct {
	Properties []string // paths such as "attachments/0/partId"
	Reason     string   // for the first of them
}

func (e *InvalidError) Error() string { return e.Reason }

// MissingBlobsError lists the blobs of a new message that were not found.
type MissingBlobsError struct{ IDs []string }

func (e *MissingBlobsError) Error() string { return ErrNoBlob.Error() }

// Creation holds the context in which a message is composed.
type Creation struct {
	Now     time.Time
	Address string // gives a generated Message-ID its domain
	// Blob finds a blob, or returns [ErrNoBlob].
	Blob func(id string) (Blob, error)
}

// Draft is a composed message. Its Write method reads the blobs.
type Draft struct{ compose.Part }

// Distinct returns the draft with a field that makes it differ from every other message.
func (d *Draft) Distinct() *Draft {
	var h compose.Header
	h.Words("X-Draft-Version", rand.Text())
	return &Draft{d.With(h)}
}

type object = map[string]json.RawMessage

// Compose converts an Email without its metadata to a message. It fails with [*InvalidError],
// [*MissingBlobsError], [ErrTooLarge], or an error of c.Blob.
func (c Creation) Compose(email map[string]json.RawMessage) (*Draft, error) {
	b := &builder{Creation: c}
	top := b.newEntity("", email)
	b.readValues(top)
	body := b.body(top)
	top.addHeaders(parseEmailHeader)
	for field, path := range top.claimed {
		if strings.HasPrefix(field, "content-") {
			b.reject(path, errors.New("a Content- field belongs to a body part"))
		}
	}
	for field, path := range body.claimed {
		top.claim(field, path)
	}
	top.addDefault("Date", c.Now.Format(time.RFC1123Z))
	top.addDefault("Message-ID", compose.NewID(c.Address))
	top.addDefault("MIME-Version", "1.0")
	switch {
	case b.err != nil:
		return nil, b.err
	case b.invalid.Properties != nil:
		b.invalid.Properties = distinct(b.invalid.Properties)
		return nil, &b.invalid
	case b.missing != nil:
		return nil, &MissingBlobsError{distinct(b.missing)}
	}
	return &Draft{body.content.With(top.header)}, nil
}

func distinct(list []string) []string { return slices.Compact(slices.Sorted(slices.Values(list))) }

// builder composes one message and collects all its faults.
type builder struct {
	Creation
	values map[string]string // by part id
	parts  int
	size   int64

	invalid InvalidError
	missing []string
	err     error // ends the work
}

// reject records that a property is invalid, unless reason is nil.
func (b *builder) reject(path string, reason error) {
	if reason != nil {
		b.invalid.Properties = append(b.invalid.Properties, path)
		b.invalid.Reason = cmp.Or(b.invalid.Reason, path+": "+reason.Error())
	}
}

func (b *builder) readValues(top *entity) {
	var values map[string]object
	top.take("bodyValues", &values)
	b.values = map[string]string{}
	for id, value := range values {
		var text string
		var misread, truncated bool
		v := b.newEntity("bodyValues/"+id+"/", value)
		v.take("isEncodingProblem", &misread)
		v.take("isTruncated", &truncated)
		if !v.take("value", &text) || misread || truncated {
			b.reject("bodyValues/"+id, errors.New("a value must be present, complete and well encoded"))
		}
		v.ignore("charset", "type", "size", "partId")
		for name := range v.rest {
			v.forbid(name, "a body value has no such member")
		}
		b.values[id] = text
	}
}

// body returns the outermost part.
func (b *builder) body(top *entity) *entity {
	var structure object
	if top.take("bodyStructure", &structure) {
		for _, name := range []string{"textBody", "htmlBody", "attachments"} {
			top.forbid(name, "not allowed together with bodyStructure")
		}
		return b.part("bodyStructure/", structure, partDefaults{})
	}
	text, html := b.version(top, "textBody", "text/plain"), b.version(top, "htmlBody", "text/html")
	var attachments []object
	top.take("attachments", &attachments)
	var files []*entity
	for i, o := range attachments[:min(len(attachments), maxParts+1)] {
		p := b.part(fmt.Sprintf("attachments/%d/", i), o, partDefaults{attached: true})
		if html != nil && p.isEmbedded() {
			html = append(html, p)
		} else {
			files = append(files, p)
		}
	}
	html = combine("related", map[string]string{"type": "text/html"}, html)
	shown := combine("alternative", nil, append(text, html...))
	if shown == nil {
		shown = []*entity{{content: compose.ExactText("text/plain", "")}}
	}
	return combine("mixed", nil, append(shown, files...))[0]
}

// version returns the one part of textBody or htmlBody, or nil.
func (b *builder) version(top *entity, name, mediaType string) []*entity {
	var list []object
	if !top.take(name, &list) {
		return nil
	}
	if len(list) == 1 {
		if p := b.part(name+"/0/", list[0], partDefaults{mediaType: mediaType}); p.mediaType == mediaType {
			return []*entity{p}
		}
	}
	b.reject(name, errors.New("there must be exactly one part, of type "+mediaType))
	return nil
}

// combine replaces two or more parts with a multipart.
func combine(subtype string, params map[string]string, parts []*entity) []*entity {
	if len(parts) < 2 {
		return parts
	}
	contents := make([]compose.Part, len(parts))
	for i, p := range parts {
		contents[i] = p.content
	}
	return []*entity{{content: compose.Multipart(subtype, params, contents)}}
}

// entity is an Email or an EmailBodyPart that is being converted.
type entity struct {
	*builder
	path    string // empty, or ends in a slash
	rest    object // the properties that are set and not yet converted
	header  compose.Header
	claimed map[string]string // the path of the property that sets each field, by lower-case name

	mediaType, disposition string
	content                compose.Part
}

func (b *builder) newEntity(path string, o object) *entity {
	o = maps.Clone(o)
	maps.DeleteFunc(o, isUnset)
	return &entity{builder: b, path: path, rest: o, claimed: map[string]string{}}
}

// take decodes a property, and reports whether it is present.
func (e *entity) take(name string, into any) bool {
	value, present := e.rest[name]
	if present {
		delete(e.rest, name)
		e.reject(e.path+name, decode(value, into))
	}
	return present
}

func (e *entity) forbid(name, reason string) {
	if e.take(name, new(json.RawMessage)) {
		e.reject(e.path+name, errors.New(reason))
	}
}
