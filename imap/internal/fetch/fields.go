package fetch

import (
	"errors"
	"fmt"
	"io"

	"trivet/imap/internal/selection"
	"trivet/imap/wire"
	"trivet/storage"
	"trivet/storage/message"
)

// excerpts returns the cache for f's header fields, if f needs nothing else of the body.
func (s *Fetcher) excerpts(f *Request) *storage.Excerpts {
	var section *wire.Section
	for i, it := range f.items {
		if it.kind < itemBody {
			continue
		}
		if section != nil || !namesFields(it.section) || len(it.section.Part) > 0 {
			return nil
		}
		section = &f.items[i].section
	}

	if section == nil {
		return nil
	}
	return s.store.Excerpts(fmt.Sprintf("%d %q", section.Kind, section.Fields))
}

func namesFields(s wire.Section) bool {
	return s.Kind == wire.SectionFields || s.Kind == wire.SectionFieldsNot
}

// fetchKept answers for the leading items whose fields are cached, and returns the rest.
func (s *Fetcher) fetchKept(f *Request, v *selection.View, items []storage.Item) []storage.Item {
	for ; f.excerpts != nil && len(items) > 0; items = items[1:] {
		fields, known := f.excerpts.Get(items[0].MessageID)
		if !known {
			break
		}
		if n := v.Sequence(items[0].UID); n != 0 {
			s.respond(f, n, &source{item: &items[0], fields: fields})
		}
	}
	return items
}

// fetchFields writes the bytes of BODY[HEADER.FIELDS …].
func (s *Fetcher) fetchFields(f *Request, it *fetchItem, src *source, header message.Span) {
	fields, err := HeaderFields(src.body, header, it.section)
	if err != nil {
		s.W.Fail(err)
		return
	}
	if f.excerpts != nil {
		f.excerpts.Keep(src.item.MessageID, fields)
	}
	s.writeFields(it, fields)
}

func (s *Fetcher) writeFields(it *fetchItem, fields []byte) {
	offset, size := it.partial.Slice(int64(len(fields)))
	s.W.LiteralHeader(size, false)
	_, _ = WithoutNUL{s.W}.Write(fields[offset : offset+size]) // the Writer remembers its error
}

// HeaderFields reads the fields of a header that HEADER.FIELDS or HEADER.FIELDS.NOT names.
func HeaderFields(body *storage.Body, at message.Span, section wire.Section) (_ []byte, err error) {
	var header []byte
	size := min(at.Size, maxHeaderRead)
	if at.Offset == 0 {
		header, err = body.Header(size)
	} else {
		header = make([]byte, size)
		_, err = body.ReadAt(header, at.Offset)
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return message.HeaderFields(header, section.Fields, section.Kind == wire.SectionFieldsNot), nil
}
