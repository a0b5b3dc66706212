package mail

import (
	"html"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	service "trivet/internal/mail"
	"trivet/storage"
)

const kimsOrder = "From: Kim <kim@far.example>\nTo: ann@example.org, bob@example.org\nSubject: Order\nMessage-ID: <kim@x>\n\nMy IBAN is DE02.\n"

// composeFields returns what a browser without script posts for a page's compose form.
func composeFields(page, button string) url.Values {
	_, page, _ = strings.Cut(page, `id="write"`)
	page, _, _ = strings.Cut(page, "</form>")
	form := fields("do", button)
	for _, m := range formField.FindAllStringSubmatch(page, -1) {
		form.Set(m[1]+m[3], html.UnescapeString(m[2]+m[4]))
	}
	form.Del("receipt")
	return form
}

// with sets fields of a form.
func with(form url.Values, pairs ...string) url.Values {
	for name, values := range fields(pairs...) {
		form[name] = values
	}
	return form
}

func (h *house) state() string { return submatch(`data-state="(\d+)"`, h.page("/mail")) }

func TestButtonsAnswerTheMessageAboveThem(t *testing.T) {
	h := newHouse(t)
	kims := h.incoming(kimsOrder)
	form := "/mail/compose?reply=" + kims
	h.hasNot(h.page(form), "newer message")
	h.put("Drafts", "From: ann@example.org\nTo: kim@far.example\nMessage-ID: <d@x>\nIn-Reply-To: <kim@x>\n\nBegun\n")
	h.putLater("INBOX", note1("Fwd: Order", "between-us@x", "<kim@x>"))

	page := h.page(h.box("INBOX") + "/1")
	for key, want := range map[string]string{"r": `value="Bob &lt;bob@`, "a": `value="Bob &lt;bob@`, "f": "Text of between-us@x"} {
		_, written, _ := strings.Cut(h.page(submatch(`href="([^"]*)" data-key="`+key+`"`, page)), `id="write"`)
		h.has(written, want)
		h.hasNot(written, `value="kim@`, "IBAN")
	}

	above, written, _ := strings.Cut(h.page(form), `id="write"`)
	h.has(above, "There is a newer message from Bob")
	h.has(written, `name="to" value="kim@far.example"`, kims+":Answered")
}

func TestSendInOlderTabAsks(t *testing.T) {
	h := newHouse(t)
	first := h.pageAfter(fields("do", "save", "to", "kim@far.example", "subject", "Offer", "text", "Price is 100"), nil)
	second := h.page("/mail/compose?draft=" + h.value(first, "draft"))
	h.write(with(composeFields(second, "save"), "text", "Price is 100, correction: 200"), nil)

	asked := h.pageAfter(composeFields(first, "send"), nil)
	h.has(asked, "changed in another window", "Price is 100")
	h.has(h.page(submatch(`href="([^"]*)">Open the other version`, asked)), "correction: 200")
	h.wantSent(0)

	h.write(composeFields(asked, "send"), nil)
	h.hasNot(h.wantSent(1), "correction")
	h.items("Drafts", 1)
}

func TestOlderTabDoesNotRepeatWhatAnotherHasSent(t *testing.T) {
	h := newHouse(t)
	first := h.pageAfter(fields("do", "save", "to", "kim@far.example", "subject", "Offer", "text", "Price is 100"), nil)
	second := h.page("/mail/compose?draft=" + h.value(first, "draft"))
	h.write(with(composeFields(second, "send"), "text", "Price is 200"), nil)

	h.has(h.pageAfter(composeFields(first, "send"), nil), "changed in another window")
	h.has(h.wantSent(1), "Price is 200")
}

func TestOpeningDraftBeforeItLeavesSaysTakenBack(t *testing.T) {
	h := newHouse(t)
	h.submit(200, "/mail/compose", "do", "send", "to", "kim@far.example", "subject", "Offer", "text", "Price is 100")
	draft := "/mail/compose?draft=" + messageName(h.boxes["Drafts"].ID, 1)

	h.has(h.page(draft), "Taken back. It is a draft again.", `id="write"`, "Price is 100")
	h.hasNot(h.page(draft), "Taken back")
	h.wantSent(0)
}

func TestServerConfirmsSentForm(t *testing.T) {
	forNewAndSavedForm(t, func(h *house, form url.Values) {
		want := func(status int) {
			h.t.Helper()
			query := fields("once", form.Get("once"), "letter", form.Get("letter")).Encode()
			if r, _ := h.get("/mail/compose/sent?" + query); r.StatusCode != status {
				h.t.Errorf("got %d, want %d", r.StatusCode, status)
			}
		}
		want(http.StatusNotFound)
		h.write(form, nil)
		want(http.StatusNoContent)
		h.wantSent(1)
		want(http.StatusNoContent)
	})
}

func TestForwardSavesNothingUntilItIsPosted(t *testing.T) {
	for _, kind := range []string{"", "&attach=1"} {
		h := newHouse(t)
		page := h.page("/mail/compose?forward=" + h.incoming(withFile("Plan", "plan.bin", []byte("north"))) + kind)
		h.items("Drafts", 0)

		h.has(h.sendForm(page, "See"), "plan.bin", "bm9ydGg")
		h.hasNot(h.pageAfter(composeFields(page, "remove:2"), nil), `value="remove:`)
	}
}

func TestUndoSchedulesAgain(t *testing.T) {
	h := newHouse(t)
	source := h.incoming(kimsOrder) + ":Answered"
	h.submit(200, "/mail/compose", "do", "later:later", "to", "kim@far.example", "subject", "Offer", "source", source)
	trash := func(uid uint32) []string {
		r, page := h.post("/mail/act", fields("do", "trash", "sel", messageName(h.boxes["Drafts"].ID, uid), "back", h.box("Drafts")))
		h.has(page, "will not be sent")
		h.has(h.page("/mail/scheduled"), "No messages are scheduled")
		undo := r.Request.URL.Query()["undo"]
		return []string{"do", "undo", "undo", undo[0], "undo", undo[1], "back", h.box("Drafts")}
	}

	h.has(h.submit(200, "/mail/act", trash(1)...), "scheduled again for")
	h.has(h.page("/mail/scheduled"), "Offer", "kim@far.example", ":00 UTC")
	h.has(h.later(5*time.Hour), "Subject: Offer")
	if flags := h.items("INBOX", 1)[0].Flags; flags&storage.FlagAnswered == 0 {
		t.Errorf("the source has the flags %v, want it answered", flags)
	}

	h.submit(200, "/mail/compose", "do", "later:later", "to", "kim@far.example")
	undo := trash(3)
	h.advance(5 * time.Hour)
	h.has(h.submit(200, "/mail/act", undo...), "no longer scheduled")
	h.wantSent(1)
}

func TestNoticeNamesTheDraftThatAClientHasRemoved(t *testing.T) {
	h := newHouse(t)
	cookies := h.client.Transport.(withCookie)
	cookies.cookie += "; trivet-zone=Asia/Tokyo"
	h.client.Transport = cookies

	schedule := func(subject string) {
		h.submit(200, "/mail/compose", "do", "later:tomorrow", "to", "kim@far.example", "cc", "bob@example.org", "subject", subject)
	}
	drafts := h.boxes["Drafts"].ID
	schedule("Withdrawn")
	h.act(200, "trash", messageName(drafts, 1))
	schedule("Offer")
	_, err := h.room.mail.For(h.ann).Delete(t.Context(), service.Ref{Mailbox: drafts, UID: 2}.Selection())
	h.must(err)
	h.has(h.page("/mail/scheduled"), "will not be sent")

	h.later(48 * time.Hour)
	notice := h.page(h.box("INBOX") + "/1")
	h.has(notice, "&#34;Offer&#34; to", "kim@far.example", "bob@example.org", "08:00 +09:00")
	h.hasNot(notice, "Withdrawn")

	preferences, err := h.store.Preferences(t.Context(), h.ann.ID)
	if left := preferences[service.ScheduledPreference]; err != nil || left != "" {
		t.Errorf("the summaries after the notice: got %q and %v, want none", left, err)
	}
}

func TestScheduledReplyShowsInItsConversation(t *testing.T) {
	h := newHouse(t)
	bob, name := h.colleague(), h.incoming(kimsOrder)
	h.share("edit", "")
	conversation := h.box("INBOX") + "/1"
	form := composeFields(bob.page("/mail/compose?reply="+name), "later:tomorrow")
	before := h.state()
	bob.write(with(form, "text", "Ten percent off"), nil)

	bob.has(bob.page(conversation), "Reply scheduled", "Ten percent off", "08:00 UTC")
	bob.has(bob.page(h.box("INBOX")), "Reply scheduled")
	if h.state() == before {
		t.Error("a colleague's open page does not learn of the reply")
	}
	for _, page := range []string{h.page(conversation), h.page("/mail/compose?reply=" + name)} {
		h.has(page, "Reply scheduled", ">bob@example.org</bdi>", "08:00 UTC")
		h.hasNot(page, "Ten percent off")
	}

	before = h.state()
	bob.submit(200, submatch(`action="(/mail/scheduled/[^"]*)"`, bob.page("/mail/scheduled")))
	h.hasNot(h.page(conversation), "Reply scheduled")
	if h.state() == before {
		t.Error("a colleague's open page does not learn that the reply is cancelled")
	}
}

func TestSenderWithoutScriptHasItsSignature(t *testing.T) {
	for personal, text := range map[string]string{"Ann & Co\nGardener": "Hello\n\n-- \nAnn & Co\nGardener", "": "Hello"} {
		h := newHouse(t)
		h.submitFile("/mail/settings/writing", "logo1", "GIF89a", "address", h.ann.Address, "signature", personal,
			"address", "sales@example.org", "signature", "The shop")
		form := composeFields(h.page("/mail/compose"), "send")
		h.write(with(form, "from", "sales@example.org", "to", "kim@far.example", "subject", "Hi", "text", text), nil)

		sent := h.wantSent(1)
		h.has(sent, "Hello\r\n\r\n--", "The shop", "image/gif")
		h.hasNot(sent, "Gardener")
	}
}

func TestEmptyLeavesLaterMail(t *testing.T) {
	h := newHouse(t)
	h.put("Junk", note1("seen", "1", ""))
	horizon := h.value(h.page(h.box("Junk")), "horizon")
	h.put("Junk", note1("unseen", "2", ""))

	asked := h.submit(409, "/mail/act", "do", "empty", "to", idText(h.boxes["Junk"].ID), "horizon", horizon)
	h.items("Junk", 2)
	h.answerQuestion(asked)
	h.lists(h.box("Junk"), "unseen")
}

func TestUnnamedInlinePictureIsNoAttachment(t *testing.T) {
	h := newHouse(t)
	h.incoming("Content-Type: multipart/related; boundary=b\n\n--b\nContent-Type: text/html\n\n<img src=\"cid:p\">\n--b\n" +
		"Content-Type: image/gif\nContent-ID: <p>\n\nGIF89a" + strings.Repeat("x", 2*maxDecoration) + "\n--b--\n")
	h.hasNot(h.page(h.box("INBOX")+"/1"), "part-2")
}

func TestQuotationBarReplacesItsMark(t *testing.T) {
	h := newHouse(t)
	h.incoming("Cc: bob@example.org\n\nYes\n> Tomorrow?\n")
	h.has(h.page(h.box("INBOX")+"/1"), `<span class="quote">Tomorrow?`, "<dt>Cc</dt>")
}
