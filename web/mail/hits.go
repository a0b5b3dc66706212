package mail

import (
	"bytes"
	"context"
	"html/template"
	"io"
	"net/http"
	"net/url"
	"strings"

	service "trivet/internal/mail"
	"trivet/internal/mail/highlight"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/query"
)

const (
	maxMarked      = 8         // terms of a search that are marked
	maxExcerptScan = 256 << 10 // bytes of a message's text in which an excerpt is looked for
)

// hitTerms are the terms of a search to mark in each place.
type hitTerms struct{ People, Subject, Body highlight.Terms }

func termsOf(q query.Query) (t hitTerms) {
	add := func(value string, places ...*highlight.Terms) {
		for _, terms := range places {
			if len(*terms) < maxMarked {
				*terms = append(*terms, value)
			}
		}
	}
	for _, clause := range q.Clauses {
		for _, term := range clause {
			switch {
			case term.Not:
			case term.Field == query.Text:
				add(term.Value, &t.People, &t.Subject, &t.Body)
			case term.Field == query.Subject:
				add(term.Value, &t.Subject)
			}
		}
	}
	return t
}

// addExcerpts replaces the preview of each row with the text around a hit, if it has one.
func (l *listing) addExcerpts(ctx context.Context, u *service.User) error {
	for i := 0; i < len(l.Rows) && len(l.Hits.Body) > 0; i++ {
		row := &l.Rows[i]
		excerpt := l.Hits.Body.Excerpt(row.Preview)
		if excerpt == "" {
			c, err := u.Open(ctx, row.lead())
			if isNotFound(err) {
				continue
			}
			if err != nil {
				return err
			}
			excerpt = l.Hits.Body.Excerpt(searchedText(c))
			c.Close()
		}
		if excerpt != "" {
			row.Preview = excerpt
		}
	}
	return nil
}

// searchedText returns the beginning of a message's text. A part that cannot be read ends early.
func searchedText(c *service.Content) string {
	var b strings.Builder
	for _, t := range planBody(c.Root).texts {
		raw := io.NewSectionReader(c.Body, t.part.BodyOffset, t.part.BodySize)
		text := io.LimitReader(message.DecodeText(t.part, raw), int64(maxExcerptScan-b.Len()))
		if t.part.Subtype == "html" {
			b.WriteString(message.TextFromHTML(text, maxExcerptScan))
		} else {
			_, _ = io.Copy(&b, text)
		}
		b.WriteByte('\n')
	}
	return b.String()
}

// markHits marks terms in the texts of an open message, and has its frames do the same.
func (m *messageView) markHits(terms highlight.Terms) {
	for i := 0; i < len(m.Blocks) && len(terms) > 0; i++ {
		b := &m.Blocks[i]
		b.Text = template.HTML(terms.HTML([]byte(b.Text)))
		if b.Frame != "" {
			b.Frame = withParameters(b.Frame, url.Values{"mark": terms})
		}
	}
}

// markingHits wraps the handler of a frame, and marks the terms in the parameter "mark".
func markingHits(serve web.Handler) web.Handler {
	return func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		terms := highlight.Terms(r.URL.Query()["mark"])
		if len(terms) == 0 || len(terms) > maxMarked {
			return serve(w, r, v)
		}
		page := &bufferedBody{ResponseWriter: w}
		if err := serve(page, r, v); err != nil {
			return err
		}
		_, _ = w.Write(terms.HTML(page.body.Bytes())) // fails only when the client has gone away
		return nil
	}
}

// bufferedBody passes the header of a response on, and keeps its body.
type bufferedBody struct {
	http.ResponseWriter
	body bytes.Buffer
}

func (b *bufferedBody) Write(p []byte) (int, error) { return b.body.Write(p) }
