package mail

import (
	"archive/zip"
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	service "trivet/internal/mail"
	"trivet/storage"
)

// fields makes a form of names and values in turn.
func fields(pairs ...string) url.Values {
	form := url.Values{}
	for pair := range slices.Chunk(pairs, 2) {
		form.Add(pair[0], pair[1])
	}
	return form
}

// submit posts a form and expects a status of the page after it.
func (h *house) submit(status int, path string, pairs ...string) string {
	h.t.Helper()
	r, body := h.post(path, fields(pairs...))
	if r.StatusCode != status {
		_, said, _ := strings.Cut(body, "<main")
		h.t.Fatalf("%s %q: %d %s", path, pairs, r.StatusCode, said)
	}
	return body
}

// act does something with messages, and returns the inbox after it.
func (h *house) act(status int, do, sel string, more ...string) string {
	h.t.Helper()
	return h.submit(status, "/mail/act",
		append(more, "do", do, "sel", sel, "back", h.box("INBOX"))...)
}

// incoming puts a message into the inbox and returns its name.
func (h *house) incoming(text string) string {
	return messageName(h.boxes["INBOX"].ID, h.put("INBOX", text))
}

// value is that of a page's first field with a name.
func (h *house) value(page, name string) string {
	h.t.Helper()
	found := regexp.MustCompile(`name="` + name + `" value="([^"]*)"`).FindStringSubmatch(page)
	if found == nil {
		h.t.Fatalf("no field %s in %s", name, page)
	}
	return found[1]
}

// items are the messages of a mailbox, of which there must be n.
func (h *house) items(name string, n int) []storage.Item {
	h.t.Helper()
	b, err := h.store.Mailbox(h.t.Context(), h.ann.ID, name)
	h.must(err)
	h.boxes[name] = b
	all, err := h.store.Items(h.t.Context(), b.ID, []storage.Range{{First: 1, Last: 999}}, 0, 0)
	if err != nil || len(all) != n {
		h.t.Fatalf("%s has %d messages, not %d; %v", name, len(all), n, err)
	}
	return all
}

// later lets time pass, and returns all that was sent by then.
func (h *house) later(d time.Duration) string {
	h.advance(d)
	h.room.mail.ProcessDue(h.t.Context())
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.ReplaceAll(strings.Join(h.sent, "\n"), "=\r\n", "")
}

// submitFile posts a form with one file.
func (h *house) submitFile(path, field, data string, pairs ...string) string {
	h.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for pair := range slices.Chunk(pairs, 2) {
		h.must(w.WriteField(pair[0], pair[1]))
	}
	part, err := w.CreateFormFile(field, "photo.gif")
	h.must(err)
	_, err = io.WriteString(part, data)
	h.must(errors.Join(err, w.Close()))
	r, err := h.client.Post(h.url+path, w.FormDataContentType(), &body)
	h.must(err)
	defer r.Body.Close()
	page, err := io.ReadAll(r.Body)
	h.must(err)
	return string(page)
}

func TestLabelsAreKeywords(t *testing.T) {
	h := newHouse(t)
	name := h.incoming(note1("bill", "1", ""))
	h.act(400, "label", name, "label", "Junk")
	h.has(h.act(200, "label", name, "label", "Büro 2"), "Büro 2</bdi>", "1 labelled")
	h.has(h.items("INBOX", 1)[0].Keywords, "B&APw-ro_2")
	h.has(h.page("/mail/search?q="+url.QueryEscape(`label:"büro 2"`)), "bill</span>")
	h.hasNot(h.submit(200, "/mail/settings/labels", "remove", "B&APw-ro_2", "sure", "1"), "Büro")
	h.hasNot(h.items("INBOX", 1)[0].Keywords, "ro_2")
}

func TestSnooze(t *testing.T) {
	h := newHouse(t)
	first, second := h.incoming(note1("a", "1", "")), h.incoming(note1("b", "2", ""))
	h.act(400, "snooze", first, "when", "2001-01-01T08:00")
	h.act(200, "read", first)
	h.act(200, "snooze:later", first)
	undo := h.value(h.act(200, "snooze:later", second), "undo")
	h.submit(200, "/mail/act", "do", "undo", "undo", undo)
	h.act(200, "archive", messageName(h.boxes["INBOX"].ID, 3)) // its old snooze must not fetch it
	h.later(time.Minute)
	h.items("Snoozed", 1)
	h.has(h.page(h.box("Snoozed")), `class="tag info"`)
	h.later(5 * time.Hour)
	due, err := h.store.DueSnoozes(t.Context(), h.clock(), 9)
	if back := h.items("INBOX", 1)[0]; back.Flags != 0 || len(due) != 0 || err != nil {
		t.Errorf("flags %v, left %v, %v", back.Flags, due, err)
	}
}

func TestSendLater(t *testing.T) {
	h := newHouse(t)
	h.has(h.submit(200, "/mail/compose", "do", "later:later", "to", "bob@example.org"), "Scheduled")
	h.has(h.page("/mail/compose?draft="+messageName(h.boxes["Drafts"].ID, 1)), "Cancel sending")
	due := timePresets(h.clock().UTC())[0].At // the browser's zone
	h.hasNot(h.later(time.Minute), "bob@")
	h.has(h.later(5*time.Hour), "Date: "+due.Format(time.RFC1123Z))
	h.has(h.submit(422, "/mail/compose", "do", "later", "text", "typed"), "in the future", "typed")
}

func TestObjections(t *testing.T) {
	h := newHouse(t)
	page := h.page("/mail/compose")
	send := func(status int, cc string) string {
		page = h.submit(status, "/mail/compose", "do", "send", "to", "a@x.example", "cc", cc,
			"text", "See the attached plan.", "draft", h.value(page, "draft"),
			"reminded", h.value(page, "reminded"))
		return page
	}
	h.has(send(422, "Bob <bob"), `id="cc" aria-invalid`)
	h.has(h.page("/mail/compose?draft="+h.value(page, "draft")), `value="Bob &lt;bob"`)
	h.has(send(422, ""), `id="subject" aria-invalid`)
	h.has(send(422, ""), `data-field="file"`)
	send(200, "")
	h.items("Drafts", 1)
	if mentionsFile("Thanks\n> attached\n-- \nAttachments are confidential") {
		t.Error("quotes and signatures are not the author's words")
	}
}

func TestTemplatesAndLogo(t *testing.T) {
	h := newHouse(t)
	logo := func(data string) string {
		return h.submitFile("/mail/settings/writing", "logo0", data, "address", h.ann.Address,
			"name", "Ann Roth", "address", "sales@example.org", "name", "The Shop")
	}
	const picture = "data:image/gif;base64,R0lGODlh"
	h.has(logo("<svg/>"), `role="alert"`)
	h.has(logo("GIF89a"), picture)
	h.has(h.page("/mail/compose"), picture+"&#34; alt=&#34;&#34;&gt;&lt;/div&gt;</textarea>")
	h.submit(200, "/mail/compose", "do", "keep", "template", "Offer", "subject", "Prices",
		"html", `<b>Cheap</b><img src="`+picture+`"><div>-- </div><div>Regards</div>`)
	page := h.submit(200, "/mail/compose", "do", "template:Offer", "text", "Mine")
	h.has(page, `value="Prices"`, "Cheap&lt;/b&gt;&lt;img src=&#34;"+picture, "Mine")
	h.hasNot(page, "Regards", `value="remove:`)
	for _, from := range []string{"", "sales@example.org"} {
		h.submit(200, "/mail/compose", "do", "send", "to", "b@x.example", "from", from,
			"html", `<img src="`+picture+`">`)
	}
	h.has(h.later(UndoTime), `"Ann Roth" <ann@`, `"The Shop" <sales@`, "multipart/related", `"cid:`)
	h.hasNot(h.submit(200, "/mail/settings/templates", "remove", "Offer", "sure", "1"), "Offer")
}

func TestReadReceipts(t *testing.T) {
	h := newHouse(t)
	for i, do := range []string{"ignore", "send"} {
		name := h.incoming(service.ReceiptField + ": " + do + "@x.example\n" + note1("s", do, ""))
		at := fmt.Sprint(h.box("INBOX"), "/", i+1)
		h.has(h.page(at), do+"@x.example asks")
		h.hasNot(h.submit(200, "/mail/receipt", "do", do, "sel", name, "back", at), "example asks")
		h.submit(200, "/mail/receipt", "do", "send", "sel", name)
	}
	h.has(h.later(0), "-> send@x.example", "multipart/report", "Original-Message-ID: <send>")
	if len(h.sent) != 1 {
		t.Errorf("%d receipts", len(h.sent))
	}
	h.submit(200, "/mail/compose", "do", "send", "to", "b@x.example", "receipt", "1")
	h.has(h.later(UndoTime), service.ReceiptField+`: "Ann Bauer"`)
}

func TestShareTarget(t *testing.T) {
	h := newHouse(t)
	page := h.submitFile("/mail/share", "files", "x", "title", "A\r\nBcc: e@x", "text", "<b>",
		"url", "https://x.example/")
	h.has(page, `value="A Bcc: e@x"`, "&lt;b&gt;\nhttps://x.example/", "photo.gif")
	h.items("Drafts", 1)
}

func withFile(subject, name string, data []byte) string {
	return "Subject: " + subject +
		"\nContent-Type: multipart/mixed; boundary=b\n\n--b\n\nHi\n--b\n" +
		"Content-Type: application/octet-stream\nContent-Transfer-Encoding: base64\n" +
		"Content-Disposition: attachment; filename=" + name + "\n\n" +
		base64.StdEncoding.EncodeToString(data) + "\n--b--\n"
}

func TestOfficePreview(t *testing.T) {
	h := newHouse(t)
	var file bytes.Buffer
	z := zip.NewWriter(&file)
	w, err := z.Create("word/document.xml")
	h.must(err)
	_, err = io.WriteString(w, "<w:p><w:t>Lease &lt;script&gt;</w:t></w:p>")
	h.must(errors.Join(err, z.Close()))
	h.incoming(withFile("flat", "a.docx", file.Bytes()))
	at := fmt.Sprintf("/mail/m/%d/1/preview/2", h.boxes["INBOX"].ID)
	h.has(h.page(h.box("INBOX")+"/1"), at)
	h.has(h.page(at), "Lease &lt;script&gt;")
	h.has(h.page("/mail/search?q=lease"), "flat</span>")
}

func TestMailtoKeepsAllRecipients(t *testing.T) {
	h := newHouse(t)
	link := "mailto:a@x?to=b@x&cc=c+d@x&bcc=e@x"
	h.has(h.page("/mail/compose?mailto="+url.QueryEscape(link)), `"a@x, b@x"`, "c&#43;d@x", `"e@x"`)
}

func TestNewFolderIsSubscribed(t *testing.T) {
	h := newHouse(t)
	h.submit(200, "/mail/settings/folders", "do", "create", "name", "Garden")
	names, err := h.store.Subscriptions(t.Context(), h.ann.ID)
	h.must(err)
	h.has(strings.Join(names, " "), "Garden")
}
