package mail

import (
	"io"
	"net/http"
	"strings"

	"trivet/internal/base/memory"
	"trivet/storage/message"
	"trivet/web"
)

// maxSource is how many bytes of a raw message are shown.
const maxSource = 256 << 10

// source is the page that shows a raw message and how it was judged.
type source struct {
	Subject string
	Path    string
	Back    string
	Fields  []headerField
	Text    string
	Cut     bool
	Size    int64
	Results []string // the values of Authentication-Results
	Verdict *spamVerdict
}

type headerField struct{ Name, Value string }

func (m *reader) showSource(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	c, err := m.openRequested(r, v)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := memory.Reserve(r.Context(), editGrowth*min(c.Body.Size(), maxSource)); err != nil {
		return err
	}
	raw, err := io.ReadAll(io.NewSectionReader(c.Body, 0, min(c.Body.Size(), maxSource)))
	if err != nil {
		return err
	}
	s := &source{Subject: subjectOf(c.ParseEnvelope()), Path: partsPath(c.Ref()),
		Back: messagePath(c.Ref()), Text: strings.ToValidUTF8(string(raw), "\ufffd"),
		Size: c.Body.Size(), Cut: c.Body.Size() > maxSource}
	charset := c.Root.BodyCharset()
	for field := range message.Fields(raw[:min(int64(len(raw)), c.Root.BodyOffset)]) {
		if field.Name == nil {
			continue
		}
		value := message.DecodeHeader(message.DecodeRaw(charset, field.Value()))
		s.Fields = append(s.Fields, headerField{string(field.Name), value})
		if field.Is("Authentication-Results") {
			s.Results = append(s.Results, value)
		}
	}
	if s.Verdict, err = m.spamVerdict(r.Context(), v, c.MessageID); err != nil {
		return err
	}
	p, err := m.newPage(r, v)
	if err != nil {
		return err
	}
	p.Source, p.Current = s, c.Mailbox
	return m.render(w, r, v, p, "mail.source", http.StatusOK)
}
