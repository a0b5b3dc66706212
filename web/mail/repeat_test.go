package mail

import (
	"context"
	"maps"
	"net/url"
	"strings"
	"testing"
	"time"

	service "trivet/internal/mail"
	"trivet/storage"
)

const alreadySent = "already sent, and was not sent again"

// formOn returns the compose form of a page, filled in and with its button Send.
func (h *house) formOn(page string) url.Values {
	form := fields("do", "send", "to", "bob@example.org", "subject", "Plan", "text", "At noon.")
	for _, name := range []string{"once", "draft", "letter"} {
		form.Set(name, h.value(page, name))
	}
	return form
}

// pageAfter posts the compose form, with files by their names.
func (h *house) pageAfter(form url.Values, files map[string]string) string {
	_, page := h.write(form, files)
	return page
}

// wantSent lets the outbox run, and checks how many messages have left.
func (h *house) wantSent(want int) string {
	h.t.Helper()
	sent := h.later(time.Minute)
	if len(h.sent) != want {
		h.t.Fatalf("got %d messages, want %d:\n%s", len(h.sent), want, sent)
	}
	return sent
}

// forNewAndSavedForm runs a test with a new form, and with one whose draft is saved with a file.
func forNewAndSavedForm(t *testing.T, test func(*house, url.Values)) {
	t.Run("new", func(t *testing.T) {
		h := newHouse(t)
		test(h, h.formOn(h.page("/mail/compose")))
	})
	t.Run("saved", func(t *testing.T) {
		h := newHouse(t)
		test(h, h.formOn(h.pageAfter(fields("do", "save"), map[string]string{"plan.txt": "north"})))
		for _, message := range h.sent {
			h.has(message, "plan.txt")
		}
	})
}

func TestRepeatedFormSendsOnce(t *testing.T) {
	forNewAndSavedForm(t, func(h *house, form url.Values) {
		h.has(h.pageAfter(form, nil), "Sent in 10 seconds")
		h.has(h.pageAfter(form, nil), alreadySent, "/recall")
		h.wantSent(1)

		page := h.pageAfter(form, nil)
		h.has(page, alreadySent)
		h.hasNot(page, "/recall")
		h.wantSent(1)
		h.items("Drafts", 0)
	})
}

func TestRepeatedFormSendsOnceAfterTheCursorHasMoved(t *testing.T) {
	forNewAndSavedForm(t, func(h *house, form url.Values) {
		h.write(with(form, "html", "<div>At noon."+cursorMark+"</div>"), nil)
		h.write(with(form, "html", "<div>At"+cursorMark+" noon.</div>"), nil)
		h.wantSent(1)
	})
}

func TestRepeatedFormSendsAfterUndo(t *testing.T) {
	forNewAndSavedForm(t, func(h *house, form url.Values) {
		r, _ := h.write(form, nil)
		h.submit(200, "/mail/outbox/"+r.Request.URL.Query().Get("out")+"/recall")
		h.wantSent(0)

		h.has(h.pageAfter(form, nil), "Sent in 10 seconds")
		h.wantSent(1)
	})
}

func TestEditedFormSendsAgain(t *testing.T) {
	forNewAndSavedForm(t, func(h *house, form url.Values) {
		h.pageAfter(form, nil)
		edited := maps.Clone(form)
		edited.Set("text", "At one.")
		h.has(h.pageAfter(edited, nil), "Sent in 10 seconds")
		h.has(h.pageAfter(edited, map[string]string{"map.txt": "east"}), "Sent in 10 seconds")
		h.has(h.pageAfter(edited, map[string]string{"map.txt": "west"}), "Sent in 10 seconds")
		h.has(h.pageAfter(edited, map[string]string{"map.txt": "west"}), alreadySent)
		h.wantSent(4)

		ids := map[string]bool{}
		for _, message := range h.sent {
			_, rest, _ := strings.Cut(message, "\nMessage-ID:")
			id, _, _ := strings.Cut(rest, ">")
			ids[id] = true
		}
		if len(ids) != len(h.sent) {
			h.t.Errorf("got the Message-IDs %v, want one for each message", ids)
		}
	})
}

func TestEqualMessagesOfOtherFormsAreSent(t *testing.T) {
	h := newHouse(t)
	for range 2 {
		form := h.formOn(h.page("/mail/compose"))
		h.pageAfter(form, nil)
		form.Del("once")
		h.pageAfter(form, nil)
	}
	h.wantSent(4)
}

func TestRepeatedFormNamesItsSchedule(t *testing.T) {
	h := newHouse(t)
	form := h.formOn(h.page("/mail/compose"))
	form.Set("do", "later:later")
	h.pageAfter(form, nil)

	form.Set("do", "send")
	h.has(h.pageAfter(form, nil), "already scheduled for")
	h.wantSent(0)
	h.items("Drafts", 1)
}

// overtaking is a store in which something else happens before the next entry of the outbox is stored.
type overtaking struct {
	*storage.Store
	first chan func()
}

func (s overtaking) PutOutbox(ctx context.Context, o storage.Outgoing) (int64, error) {
	select {
	case first := <-s.first:
		first()
	default:
	}
	return s.Store.PutOutbox(ctx, o)
}

func TestSimultaneousPostsSendOnce(t *testing.T) {
	first := make(chan func(), 1)
	h := newHouseOn(t, func(s *storage.Store) service.Store { return overtaking{s, first} })
	form := h.formOn(h.page("/mail/compose"))
	first <- func() { h.has(h.pageAfter(form, nil), "Sent in 10 seconds") }

	h.has(h.pageAfter(form, nil), alreadySent)
	h.wantSent(1)
	h.items("Drafts", 0)
}
