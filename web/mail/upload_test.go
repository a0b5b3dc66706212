package mail

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	service "trivet/internal/mail"
)

func TestSendRefusesFilesThatAreTooLargeTogether(t *testing.T) {
	h := newHouse(t)
	h.room.mail = service.New(service.Config{Store: h.store, Sender: h,
		MaxMessageSize: func() int64 { return 100_000 }})
	h.has(h.page("/mail/compose"), `data-limit="72000"`, "up to 72")

	largest := map[string]string{"a.bin": strings.Repeat("\xff", 72_000)}
	form := url.Values{"do": {"send"}, "from": {"ann@example.org"}, "to": {"bob@example.org"}, "subject": {"Files"}}
	_, body := h.write(form, largest)
	h.has(body, "Sent in 10 seconds")

	form.Set("do", "save")
	r, _ := h.write(form, largest)
	form.Set("draft", r.Request.URL.Query().Get("draft"))
	form.Set("do", "send")
	r, body = h.write(form, map[string]string{"b.bin": strings.Repeat("\xff", 2000)})
	_, objection, _ := strings.Cut(body, `id="objection"`)
	h.has(objection, "has at most 72")
	h.has(body, "a.bin", "b.bin")
	outbox, err := h.store.Outbox(t.Context(), h.ann.ID)
	h.must(err)
	if r.StatusCode != http.StatusUnprocessableEntity || len(outbox) != 1 {
		t.Errorf("got status %d and %d messages to send, want 422 and 1", r.StatusCode, len(outbox))
	}
}

func TestEmptyFilesAndQuotesInNames(t *testing.T) {
	h := newHouse(t)
	_, body := h.write(url.Values{"do": {"save"}, "from": {"ann@example.org"}},
		map[string]string{"empty.txt": "", "24%22 100%.csv": "a"})
	h.has(body, "empty.txt", "24 100%.csv")
}
