package mail

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// oneBody is a store that gives the same body for every message.
type oneBody struct {
	*storage.Store
	body *storage.Body
}

func (s oneBody) OpenBody(context.Context, int64) (*storage.Body, error) { return s.body, nil }

// halfReadable returns a body of which only the first chunk can be read, since its store is closed.
func halfReadable(t *testing.T, raw string) *storage.Body {
	f := storagetest.OpenFixture(t, storagetest.EmptyState(t))
	defer f.Close()

	body, err := f.OpenBody(t.Context(), f.MustDeliver([]byte(raw), f.AddAccount("ann@example.org")).MessageID)
	f.Must(err)
	f.Must(storagetest.ErrorOf(body.ReadAt(make([]byte, 1), 0)))
	return body
}

func TestDownloadOfHalfReadableAttachmentFails(t *testing.T) {
	raw := "From: bob@example.org\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nText\r\n--b\r\n" +
		"Content-Type: application/octet-stream\r\n\r\n" + strings.Repeat("123456\r\n", storage.ChunkSize/4) + "--b--\r\n"
	h := newHouseOn(t, func(s *storage.Store) service.Store { return oneBody{s, halfReadable(t, raw)} })
	uid := h.putRaw("INBOX", raw)

	r, err := h.client.Get(fmt.Sprintf("%s/mail/m/%d/%d/part/2", h.url, h.boxes["INBOX"].ID, uid))
	h.must(err)
	defer r.Body.Close()

	if n, err := io.Copy(io.Discard, r.Body); err == nil {
		t.Errorf("got status %d with %d bytes and no error, want a transfer that fails", r.StatusCode, n)
	}
}
