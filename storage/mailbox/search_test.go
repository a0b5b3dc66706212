package mailbox_test

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"log/slog"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/search"
	"trivet/storage/storagetest"
)

// TestSearchOfDocuments: the index and whoever decides by the message see the same text of a
// document.
func TestSearchOfDocuments(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	var document bytes.Buffer
	z := zip.NewWriter(&document)
	w, err := z.Create("content.xml")
	if err == nil {
		_, err = io.WriteString(w, "<text:p>Jahres<text:span>abschluss</text:span></text:p>")
	}
	f.Must(errors.Join(err, z.Close()))
	const head = "Content-Type: application/vnd.oasis.opendocument.text\r\n" +
		"Content-Transfer-Encoding: base64\r\n\r\n"
	whole := base64.StdEncoding.EncodeToString(document.Bytes())
	inbox := f.Inbox(ann)
	f.MustAppend(inbox, []byte("Subject: whole\r\n"+head+whole+"\r\n"), 0)
	f.MustAppend(inbox, []byte("Subject: broken\r\n"+head+whole[:len(whole)/2]+"\r\n"), 0)

	rows, err := f.SQL(ann, storage.MailDatabase,
		"SELECT m.subject FROM search('JAHRESABSCHLUSS') s JOIN message m USING (mailbox_id, uid)")
	if got := storagetest.Lines(rows); err != nil || got != "whole" {
		t.Errorf("found %q (%v)", got, err)
	}

	ctx, cancel := context.WithCancel(context.Background())
	index, done := search.New(t.TempDir(), time.Nanosecond, slog.New(slog.DiscardHandler)),
		make(chan struct{})
	go func() {
		defer close(done)
		index.Run(ctx, f.IndexSource())
	}()
	await.True(t, "both messages are indexed", func() bool { return index.Status().Messages >= 2 })
	ids, mark, err := index.Search(mailbox.SearchQuery{Needle: "jahresabschluss"})
	cancel()
	<-done
	if err != nil || len(ids) != 1 || ids[0] >= mark {
		t.Errorf("the index has it in %v of up to %d (%v)", ids, mark, err)
	}
}

// cancellingSink cancels while a header is indexed, and counts the bytes of the body's text.
type cancellingSink struct {
	cancel    context.CancelFunc
	bodyBytes int
}

func (s *cancellingSink) String(f search.Field, text string) {
	if f == search.Body {
		s.bodyBytes += len(text)
	} else if text == "text/html" {
		s.cancel()
	}
}

func (*cancellingSink) Reader(ctx context.Context, _ search.Field, _ io.Reader) error {
	return ctx.Err()
}

func (*cancellingSink) Any() {}

// A stopping node waits for its indexer, which gets little time on a busy machine.
func TestIndexingEndsWithinAMessage(t *testing.T) {
	f := storagetest.NewFixture(t)
	inbox := f.Inbox(f.AddAccount("ann@example.org"))
	f.MustAppend(inbox, []byte("Content-Type: text/html\r\n\r\n<p>Some words\r\n"), 0)
	ids, err := f.IndexSource().After(t.Context(), 0, 1)
	f.Must(err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	sink := &cancellingSink{cancel: cancel}
	err = f.ReadText(ctx, ids[0], sink)
	if !errors.Is(err, context.Canceled) || sink.bodyBytes > 0 {
		t.Errorf("%d bytes were indexed after the cancellation (%v)", sink.bodyBytes, err)
	}
}
