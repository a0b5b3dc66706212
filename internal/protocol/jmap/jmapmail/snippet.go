package jmapmail

import (
	"context"
	"encoding/json"
	"io"
	"strings"

	"trivet/internal/base/memory"
	"trivet/internal/base/textutil"
	"trivet/internal/mail"
	"trivet/internal/mail/emails"
	"trivet/internal/mail/filter"
	"trivet/internal/mail/highlight"
	"trivet/internal/mail/objectid"
	"trivet/internal/protocol/jmap"
	"trivet/storage"
	"trivet/storage/message"
)

const (
	maxPreview = 255       // bytes, with the markup
	maxSubject = 2000      // bytes, without the markup
	maxScanned = 256 << 10 // bytes of a message's text in which a preview is looked for
)

type snippetArgs struct {
	jmap.AccountArgs
	Filter   json.RawMessage `json:"filter"`
	EmailIDs []string        `json:"emailIds"`
}

func getSnippets(ctx context.Context, c call, args *snippetArgs) (any, error) {
	get := jmap.GetArgs{IDs: args.EmailIDs}
	if get.IDs == nil {
		return nil, jmap.InvalidArguments("emailIds is missing")
	}
	if err := get.Normalize(c.Call); err != nil {
		return nil, err
	}
	s, err := c.compileFilter(args.Filter)
	if err != nil {
		return nil, err
	}
	list, found := []jmap.Record{}, map[string]bool{}
	inSubject, inBody := s.terms(filter.Subject), s.terms(filter.Body)
	err = c.view.Read(ctx, c.lookUp(get.IDs), func(e *emails.Email, it *storage.Item) error {
		subject := message.DecodeHeader((&mail.Message{Item: *it}).ParseEnvelope().Subject)
		subject = textutil.Truncate(subject, maxSubject)
		if err := memory.Reserve(ctx, 20*int64(len(subject))); err != nil { // with its markup
			return err
		}
		preview, err := c.preview(ctx, e, it, inBody)
		id := objectid.Email(e.ID)
		list = append(list, jmap.Record{"emailId": id, "subject": marked(inSubject, subject), "preview": preview})
		found[id] = true
		return err
	})
	var notFound []string
	for _, id := range get.IDs {
		if !found[id] {
			notFound = append(notFound, id)
		}
	}
	return jmap.Record{"accountId": args.AccountID, "list": list, "notFound": notFound}, err
}

func (s search) terms(in filter.Place) (terms highlight.Terms) {
	for _, t := range s.wanted {
		if t.In&in != 0 {
			terms = append(terms, t.Value)
		}
	}
	return terms
}

// marked returns a text as HTML with the terms marked, or nil if it has none.
func marked(terms highlight.Terms, text string) *string {
	if html := string(terms.Text(text)); strings.Contains(html, "<mark>") {
		return &html
	}
	return nil
}

func (c call) preview(ctx context.Context, e *emails.Email, it *storage.Item, terms highlight.Terms) (*string, error) {
	root, err := message.ReadStructure(it.Structure)
	if err != nil || terms == nil {
		return nil, err
	}
	body, err := c.view.Open(ctx, e)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	for excerpt := terms.Excerpt(bodyText(body, root)); ; {
		if html := marked(terms, excerpt); html == nil || len(*html) <= maxPreview {
			return html, nil
		}
		excerpt = strings.ToValidUTF8(excerpt[:len(excerpt)*9/10], "")
	}
}

// bodyText returns the beginning of a message's text. A part that cannot be read ends early.
func bodyText(body io.ReaderAt, root *message.Part) string {
	var b strings.Builder
	root.Walk(func(p *message.Part) bool {
		if p.Type != "text" {
			return true
		}
		text := io.LimitReader(message.DecodeText(p, io.NewSectionReader(body, p.BodyOffset, p.BodySize)), maxScanned)
		if p.Subtype == "html" {
			text = strings.NewReader(message.TextFromHTML(text, maxScanned))
		}
		_, _ = io.Copy(&b, text)
		b.WriteByte('\n')
		return b.Len() < maxScanned
	})
	return b.String()
}
