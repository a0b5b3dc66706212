package fetch

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"trivet/imap/internal/command"
	"trivet/imap/internal/selection"
	"trivet/imap/wire"
	"trivet/internal/mail/objectid"
	"trivet/storage"
	"trivet/storage/message"
)

// maxHeaderRead limits the header bytes searched for HEADER.FIELDS. HEADER itself is unlimited.
const maxHeaderRead = 2 << 20

// source is one message while its FETCH response is written.
type source struct {
	item *storage.Item
	root *message.Part // nil unless an item needs it
	body *storage.Body // nil unless an item needs it

	fields []byte // cached header fields, used instead of root and body; see [Fetcher.excerpts]

	// In place of body, see [Fetcher.fetchWhole].
	first []byte
	rest  *readAhead
}

// fetchOne writes one message's FETCH response. It does all fallible preparation before writing,
// because a failure inside a literal forces the connection to close.
func (s *Fetcher) fetchOne(f *Request, n uint32, it *storage.Item, body *storage.Body) error {
	src := source{item: it, body: body}
	defer src.close()
	if f.fields&storage.FieldStructure != 0 {
		var err error
		if src.root, err = message.ParseStructure(it.Structure); err != nil {
			return err
		}
	}
	if f.body && body == nil {
		var err error
		src.body, err = s.OpenItem(it)
		if storage.KindOf(err) == storage.KindNotFound && err != nil {
			return nil // expunged and collected since its row was read
		}
		if err != nil {
			return err
		}
	}
	s.respond(f, n, &src)
	return s.W.Err()
}

func (s *Fetcher) respond(f *Request, n uint32, src *source) {
	it := src.item
	if f.flags {
		s.KeywordsKnown(it.Keywords)
	}
	f.sent++
	s.FetchHead(n, it.UID)
	for i := range f.items {
		if i > 0 {
			s.W.SP()
		}
		s.fetchItem(f, &f.items[i], src)
	}
	_, news := slices.BinarySearch(f.nowSeen, it.UID)
	if news {
		f.sentSeen = append(f.sentSeen, it.UID)
	}
	if news && !f.flags {
		s.W.Raw(" FLAGS ")
		s.Flags(it.UID, it.Flags|storage.FlagSeen, it.Keywords)
	}
	s.W.Raw(")\r\n")
}

func (src *source) close() {
	if src.body != nil {
		_ = src.body.Close()
	}
}

// FetchAll writes the FETCH responses for messages, reading their bodies in small batches.
func (s *Fetcher) FetchAll(f *Request, v *selection.View, numbers []wire.Range) error {
	walk := s.Walk(f.descending)
	if !f.body {
		return s.EachIn(walk, v, numbers, f.fields, func(n uint32, it *storage.Item) error { return s.fetchOne(f, n, it, nil) })
	}
	if f.wholeOnce() {
		return walk(v, numbers, f.fields, func(items []storage.Item) error {
			return s.fetchWhole(f, v, items)
		})
	}
	f.excerpts = s.excerpts(f)
	return walk(v, numbers, f.fields, func(items []storage.Item) error {
		for {
			if items = s.fetchKept(f, v, items); len(items) == 0 {
				return s.W.Err()
			}
			bodies, err := s.openItems(items)
			if err != nil {
				return err
			}
			for i, body := range bodies {
				n := v.Sequence(items[i].UID)
				if n == 0 {
					continue
				}
				if err := s.fetchOne(f, n, &items[i], body); err != nil {
					return err
				}
			}
			items = items[len(bodies):]
		}
	})
}

func (s *Fetcher) openItems(items []storage.Item) ([]*storage.Body, error) {
	ctx, cancel := s.Storage()
	defer cancel()
	return s.store.OpenItems(ctx, items)
}

func (s *Fetcher) fetchItem(f *Request, it *fetchItem, src *source) {
	s.W.Raw(it.name)
	switch it.kind {
	case itemUID:
		s.W.SP()
		s.W.Uint32(src.item.UID)
	case itemFlags:
		s.W.SP()
		s.Flags(src.item.UID, src.item.Flags, src.item.Keywords)
	case itemInternalDate:
		s.W.SP()
		s.W.DateTime(src.item.InternalDate)
	case itemSize:
		s.W.SP()
		s.W.Number(src.item.Size)
	case itemModSeq:
		s.W.Raw(" (")
		s.W.Number(int64(src.item.ModSeq))
		s.W.Byte(')')
	case itemSaveDate:
		s.W.SP()
		s.W.DateTime(src.item.SaveDate) // RFC 8514 section 4.2
	case itemEmailID:
		s.W.Raw(" (" + objectid.Email(src.item.MessageID) + ")")
	case itemThreadID: // mail from before feature level 8 keeps the id made from its first reference
		s.W.Raw(" (" + src.item.Thread.ID + ")")
	case itemPreview:
		s.W.SP()
		s.W.String(src.item.Preview)
	case itemEnvelope:
		s.W.SP()
		s.write(src.item.Envelope)
	case itemBodyStructure:
		s.W.SP()
		s.write(src.item.BodyStructure)
	case itemBody:
		s.W.SP()
		s.write(src.root.AppendBodyStructure(nil, false))
	case itemSection:
		if !it.bare {
			s.W.Section(it.section)
			s.W.Origin(it.partial)
		}
		s.W.SP()
		s.fetchSection(f, it, src)
	case itemBinary, itemBinarySize:
		s.W.BinarySection(it.section.Part)
		s.W.Origin(it.partial)
		s.W.SP()
		s.fetchBinary(f, it, src)
	}
}

// write appends bytes; the Writer remembers its error.
func (s *Fetcher) write(p []byte) { _, _ = s.W.Write(p) }

// Specifiers maps section kinds to those of package message.
var Specifiers = map[wire.SectionKind]message.Specifier{
	wire.SectionAll: message.Whole, wire.SectionHeader: message.Header, wire.SectionFields: message.Header,
	wire.SectionFieldsNot: message.Header, wire.SectionText: message.Text, wire.SectionMIME: message.MIME,
}

// fetchSection writes the bytes of BODY[…], or NIL where there is no such section.
func (s *Fetcher) fetchSection(f *Request, it *fetchItem, src *source) {
	if src.rest != nil {
		s.writeWhole(src)
		return
	}
	if src.body == nil {
		s.writeFields(it, src.fields)
		return
	}
	span := message.Span{Size: src.body.Size()}
	if len(it.section.Part) > 0 || it.section.Kind != wire.SectionAll {
		var ok bool
		if span, ok = src.root.Span(it.section.Part, Specifiers[it.section.Kind]); !ok {
			s.W.Raw("NIL")
			return
		}
	}
	if namesFields(it.section) {
		s.fetchFields(f, it, src, span)
		return
	}
	offset, size := it.partial.Slice(span.Size)
	s.W.LiteralHeader(size, false)
	if err := src.body.WriteRange(WithoutNUL{s.W}, span.Offset+offset, size); err != nil {
		s.W.Fail(err)
	}
}

// WithoutNUL replaces NUL bytes, which a literal cannot contain (RFC 9051 section 4.3), with the
// same byte as Dovecot does, preserving the length. BINARY does not use it.
type WithoutNUL struct{ W io.Writer }

const inPlaceOfNUL = 0x80

func (n WithoutNUL) Write(p []byte) (int, error) {
	if bytes.IndexByte(p, 0) >= 0 {
		p = bytes.ReplaceAll(p, []byte{0}, []byte{inPlaceOfNUL})
	}
	return n.W.Write(p)
}

// fetchBinary writes BINARY[…] or BINARY.SIZE[…] (RFC 3516). The size must be sent first, so the
// part is decoded twice instead of being buffered.
func (s *Fetcher) fetchBinary(f *Request, it *fetchItem, src *source) {
	decoded, ok, err := src.decoded(it.section.Part)
	size := int64(0)
	if err == nil && ok {
		size, err = io.Copy(io.Discard, decoded)
	}
	switch {
	case errors.Is(err, message.ErrEncoding):
		f.failure = command.No("UNKNOWN-CTE", "A part's transfer encoding is not known")
		fallthrough
	case err == nil && !ok:
		s.noBinary(it)
		return
	case err != nil:
		s.W.Fail(err)
		return
	}
	if it.kind == itemBinarySize {
		s.W.Number(size)
		return
	}
	offset, length := it.partial.Slice(size)
	s.W.LiteralHeader(length, true)
	if decoded, _, err = src.decoded(it.section.Part); err == nil {
		_, err = io.CopyN(io.Discard, decoded, offset)
	}
	if err == nil {
		_, err = io.CopyN(s.W, decoded, length)
	}
	if err != nil {
		s.W.Fail(err)
	}
}

func (s *Fetcher) noBinary(it *fetchItem) {
	if it.kind == itemBinarySize {
		s.W.Raw("0")
		return
	}
	s.W.Raw("NIL")
}

// decoded returns the bytes of a part without its transfer encoding; ok is false if there is none of
// that number.
func (src *source) decoded(path []int) (r io.Reader, ok bool, err error) {
	if len(path) == 0 {
		return io.NewSectionReader(src.body, 0, src.body.Size()), true, nil
	}
	part, ok := src.root.Find(path)
	if !ok {
		return nil, false, nil
	}
	r, err = message.DecodeBody(part, io.NewSectionReader(src.body, part.BodyOffset, part.BodySize))
	return r, true, err
}
