package urlauth

import (
	"bytes"
	"context"
	"io"

	"trivet/imap/imapurl"
	"trivet/imap/internal/command"
	"trivet/imap/internal/fetch"
	"trivet/imap/internal/folder"
	"trivet/imap/wire"
	"trivet/storage"
	"trivet/storage/message"
)

// content is the content that a URL names. The caller must close Body.
type content struct {
	*io.SectionReader
	Body *storage.Body
}

// Locate opens the content that a URL names, with the logged-in user's rights.
func (s *Resolver) Locate(u imapurl.URL) (content, error) {
	ctx, cancel := s.Storage()
	defer cancel()
	box, err := s.folders.Find(ctx, u.Mailbox, storage.RightRead)
	if err != nil {
		return content{}, err
	}
	return s.contentOf(ctx, box, u)
}

// contentOf finds what a URL names in its mailbox.
func (s *Resolver) contentOf(ctx context.Context, box folder.Mailbox, u imapurl.URL) (content, error) {
	one := []storage.Range{{First: u.UID, Last: u.UID}}
	items, err := s.store.Items(ctx, box.ID, one, storage.FieldStructure, 1)
	if err != nil {
		return content{}, err
	}
	if len(items) == 0 || u.UIDValidity != 0 && u.UIDValidity != box.UIDValidity {
		return content{}, command.No("", "There is no such message")
	}
	root, err := message.ParseStructure(items[0].Structure)
	if err != nil {
		return content{}, err
	}
	span, ok := message.Span{Size: items[0].Size}, true
	if len(u.Section.Part) > 0 || u.Section.Kind != wire.SectionAll {
		span, ok = root.Span(u.Section.Part, fetch.Specifiers[u.Section.Kind])
	}
	if !ok {
		return content{}, command.No("", "There is no such section")
	}
	body, err := s.store.OpenBody(ctx, items[0].MessageID)
	if err != nil {
		return content{}, err
	}
	found := io.NewSectionReader(body, span.Offset, span.Size)
	if u.Section.Kind == wire.SectionFields || u.Section.Kind == wire.SectionFieldsNot {
		fields, err := fetch.HeaderFields(body, span, u.Section)
		if err != nil {
			_ = body.Close()
			return content{}, err
		}
		found = io.NewSectionReader(bytes.NewReader(fields), 0, int64(len(fields)))
	}
	offset, size := u.Partial.Slice(found.Size())
	return content{io.NewSectionReader(found, offset, size), body}, nil
}
