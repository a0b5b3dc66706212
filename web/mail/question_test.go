package mail

import (
	"html"
	"regexp"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail/submissions"
)

var hiddenField = regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`)

// hiddenFields returns names and values in turn.
func hiddenFields(form string) (pairs []string) {
	for _, m := range hiddenField.FindAllStringSubmatch(form, -1) {
		pairs = append(pairs, m[1], html.UnescapeString(m[2]))
	}
	return pairs
}

// answerQuestion posts the form of a page that asks.
func (h *house) answerQuestion(page string) string {
	h.t.Helper()
	_, form, _ := strings.Cut(page, "data-question")
	return h.submit(200, submatch(`action="([^"]*)" class="stack" data-question`, page), hiddenFields(form)...)
}

// asks presses Remove, or the only button, in the form that contains a text. It returns the question that follows.
func (h *house) asks(page, text string) string {
	h.t.Helper()
	for _, form := range regexp.MustCompile(`(?s)<form .*?</form>`).FindAllString(page, -1) {
		if !strings.Contains(form, text) {
			continue
		}

		pairs := hiddenFields(form)
		if button := submatch(`name="do" value="(remove[^"]*)"`, form); button != "" {
			pairs = append(pairs, "do", button)
		}
		return h.submit(409, submatch(`action="([^"]*)"`, form), pairs...)
	}

	h.t.Fatalf("no form with %q in %s", text, page)
	return ""
}

func TestNoteIsRemovedAfterAQuestion(t *testing.T) {
	h := newHouse(t)
	name, conversation := h.incoming(kimsOrder), h.box("INBOX")+"/1"
	h.share("edit", "")
	h.submit(200, "/mail/team", "do", "note", "sel", name, "note", "Call her")

	asked := h.asks(h.page(conversation), `value="remove:`)
	h.has(asked, "Remove your note for everybody?", `href="`+conversation)
	h.has(h.page(conversation), "Call her")

	page := h.answerQuestion(asked)
	h.has(page, "My IBAN")
	h.hasNot(page, "Call her")
}

func TestContactIsRemovedAfterAQuestion(t *testing.T) {
	h := newHouse(t)
	h.submit(200, "/mail/contacts", "do", "save", "name", "Kim", "address", "kim@far.example")

	asked := h.asks(h.page("/mail/contacts"), `value="remove"`)
	h.has(asked, "kim@far.example: Delete this permanently?")
	h.has(h.page("/mail/contacts"), "kim@far.example")

	h.hasNot(h.answerQuestion(asked), "kim@far.example")
}

func TestProgramsScheduledMailIsCancelledAfterAQuestion(t *testing.T) {
	h := newHouse(t)
	h.put("Sent", note1("Reminder", "1", ""))
	_, err := h.store.Submissions.Create(t.Context(), submissions.Record{Trace: "held-1", Submitter: h.ann.ID,
		Identity: h.ann.Address, Email: h.items("Sent", 1)[0].MessageID, Status: submissions.Pending,
		SendAt: h.clock().Add(time.Hour).UnixMilli(), Envelope: `{"rcptTo":[{"email":"kim@far.example"}]}`},
		submissions.Guard{}, nil)
	h.must(err)

	asked := h.asks(h.page("/mail/scheduled"), "/cancel")
	h.has(asked, "A program has scheduled this message")
	h.has(h.page("/mail/scheduled"), "Reminder")

	h.has(h.answerQuestion(asked), "No messages are scheduled")
}
