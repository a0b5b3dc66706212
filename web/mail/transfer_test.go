package mail

import (
	"bytes"
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"

	"trivet/storage"
)

func (h *house) ImportServer(storage.Account, Elsewhere) error { return HitchBusy }

func (h *house) ImportFile(_ storage.Account, mailbox string, _ bool, file io.Reader) error {
	text, err := io.ReadAll(file)
	h.brought = mailbox + ": " + string(text)
	return err
}

func (h *house) Import(int64) *Moving { return &Moving{Source: "old.example", Node: "n-2"} }

func (h *house) StopImport(int64) {}

func (h *house) Export(_ context.Context, _ storage.Account, mailbox string, w io.Writer) error {
	if mailbox == "Sent" {
		return HitchUnavailable
	}
	_, err := io.WriteString(w, strings.Repeat("From ", 100_000))
	return errors.Join(err, HitchBroken)
}

func (h *house) upload(mailbox, text string) (int, string) {
	h.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	h.must(w.WriteField("mailbox", mailbox))
	part, err := w.CreateFormFile("file", "x.mbox")
	h.must(err)
	_, err = io.WriteString(part, text)
	h.must(err)
	h.must(w.Close())
	r, err := h.client.Post(h.url+"/mail/import/file", w.FormDataContentType(), &body)
	h.must(err)
	defer r.Body.Close()
	page, err := io.ReadAll(r.Body)
	h.must(err)
	return r.StatusCode, string(page)
}

// A file may be as large as the page says, and no larger; it goes to a mailbox of one's own only.
func TestUploadedMbox(t *testing.T) {
	h := newHouse(t)
	h.room.settings.maxMbox = 10
	h.has(h.page("/mail/settings/moving"), "An import (old.example) is running on node n-2", `action="/mail/import/file"`)
	archive := idText(h.boxes["Archive"].ID)
	if status, page := h.upload(archive, "0123456789"); status != http.StatusOK || h.brought != "Archive: 0123456789" {
		t.Errorf("%d, %q\n%s", status, h.brought, page)
	}
	if status, page := h.upload(archive, "0123456789A"); status != http.StatusUnprocessableEntity || !strings.Contains(page, "too large") {
		t.Errorf("a larger one: %d\n%s", status, page)
	}
	bob, err := h.store.AccountByAddress(t.Context(), "bob@example.org")
	h.must(err)
	boxes, err := h.store.Mailboxes(t.Context(), bob.ID)
	h.must(err)
	h.brought = ""
	if status, _ := h.upload(idText(boxes[0].ID), "0"); status != http.StatusNotFound || h.brought != "" {
		t.Errorf("to bob's: %d, %q", status, h.brought)
	}
	if r, _ := h.get("/mail/export/" + idText(boxes[0].ID)); r.StatusCode != http.StatusNotFound {
		t.Errorf("bob's goes out: %d", r.StatusCode)
	}
}

// A download that breaks off is none that came to its end; one that does not begin is a page that says why.
func TestDownloadBreaksOff(t *testing.T) {
	h := newHouse(t)
	if r, page := h.get("/mail/export/" + idText(h.boxes["Sent"].ID)); r.StatusCode != http.StatusUnprocessableEntity || !strings.Contains(page, "Nothing can be stored") {
		t.Errorf("%d\n%s", r.StatusCode, page)
	}
	r, err := h.client.Get(h.url + "/mail/export/" + idText(h.boxes["Archive"].ID))
	h.must(err)
	defer r.Body.Close()
	if n, err := io.Copy(io.Discard, r.Body); err == nil {
		t.Errorf("%d octets count as all", n)
	}
}

func (h *house) ExportNotes(int64) []string { return []string{"3 of Work: <lost>; see --exclude"} }

func TestNotesOfDownloadsAreShown(t *testing.T) {
	h := newHouse(t)
	h.has(h.page("/mail/settings/moving"), "3 of Work: &lt;lost&gt;")
}

func (h *house) SignInHosts(context.Context) ([]string, error) { return nil, nil }
