package email

import (
	"cmp"
	"context"
	"io"

	"trivet/internal/base/memory"
	"trivet/storage/message"
)

// renderer parses and reads as little of one message as the properties need. After an error its
// methods return empty values.
type renderer struct {
	*Selection
	ctx     context.Context
	message Message
	err     error

	rendered, reserved int // bytes

	// Each of these is computed at its first use.
	raw             io.ReaderAt
	parsedEnvelope  *message.Envelope
	parsedStructure *message.Part
	root            *part
	leaves          []*part // with root
	charset         string  // with root; of header text that is not UTF-8
	flattened       *body
}

func (r *renderer) fail(err error) { r.err = cmp.Or(r.err, err) }

// charge counts the memory of a value, and reports whether rendering may go on.
func (r *renderer) charge(size int) bool {
	r.rendered += valueCost + size
	switch {
	case r.err != nil:
	case r.rendered > maxRendered:
		r.fail(ErrResponseTooLarge)
	case r.rendered > r.reserved+reserveStep:
		r.fail(memory.Reserve(r.ctx, int64(r.rendered-r.reserved)))
		r.reserved = r.rendered
	}
	return r.err == nil
}

// ReadAt implements [io.ReaderAt] for the message.
func (r *renderer) ReadAt(p []byte, offset int64) (int, error) {
	if r.raw == nil && r.err == nil {
		r.raw, r.err = r.message.Open()
	}
	if r.err != nil {
		return 0, r.err
	}
	return r.raw.ReadAt(p, offset)
}

func (r *renderer) envelope() *message.Envelope {
	if r.parsedEnvelope == nil {
		e, err := message.ReadEnvelope(r.message.Envelope, r.message.Structure)
		r.fail(err)
		if err != nil {
			e = &message.Envelope{}
		}
		r.parsedEnvelope = e
	}
	return r.parsedEnvelope
}

func (r *renderer) structure() *message.Part {
	if r.parsedStructure == nil {
		p, err := message.ReadStructure(r.message.Structure)
		r.fail(err)
		if err != nil {
			p = &message.Part{}
		}
		r.parsedStructure = p
	}
	return r.parsedStructure
}

func (r *renderer) header(p *part) []byte {
	if p.header == nil {
		size := min(p.BodyOffset-p.HeaderOffset, message.MaxHeader)
		if !r.charge(int(size)) {
			return nil
		}
		p.header = make([]byte, size)
		_, err := io.ReadFull(io.NewSectionReader(r, p.HeaderOffset, size), p.header)
		r.fail(err)
	}
	return p.header
}

// fields returns the property "headers".
func (r *renderer) fields(p *part) any {
	list := []any{}
	for f := range message.Fields(r.header(p)) {
		if f.Name != nil && r.charge(2*valueCost+len(f.Raw)) {
			list = append(list, map[string]any{"name": string(f.Name), "value": asRaw.parse(f, "")})
		}
	}
	return list
}

// field returns a property "header:...".
func (r *renderer) field(p *part, h headerProperty) any {
	list := []any{}
	for f := range message.Fields(r.header(p)) {
		if f.Is(h.field) && r.charge(parsedGrowth*len(f.Raw)) {
			list = append(list, h.form.parse(f, r.charset))
		}
	}
	switch {
	case h.all:
		return list
	case len(list) == 0:
		return nil
	}
	return list[len(list)-1]
}
