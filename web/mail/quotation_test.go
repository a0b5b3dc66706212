package mail

import (
	"html"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"trivet/storage"
)

const ticketPicture = "R0lGODlhAQABAIAAAAAAAP///yH5BAAAAAAALAAAAAABAAEAAAICRAEAOwAA"

const ticket = `From: Shop <shop@x.example>
Bcc: secret@x.example
Subject: Ticket
Message-ID: <ticket@x.example>
Content-Type: multipart/related; boundary=b

--b
Content-Type: text/html; charset=iso-8859-1

<style>.seat{background:url(cid:back@x)}</style><table width="600"><tr>
<td class=seat style="background-color:#123456">Gate 7 ` + "\xe4" + `<img src="cid:code@x">
<img src="https://pictures.example/map.png"></table>
--b
Content-Type: image/gif
Content-ID: <code@x>
Content-Transfer-Encoding: base64

` + ticketPicture + `
--b
Content-Type: image/gif
Content-ID: <back@x>
Content-Disposition: attachment

GIF89a
--b--
`

var (
	formField      = regexp.MustCompile(`<input [^>]*name="(\w+)"[^>]* value="([^"]*)"|name="(text)"[^>]*>\n([^<]*)`)
	quotationFrame = regexp.MustCompile(`src="([^"]*/quotation[^"]*)"`)
)

// press submits the compose form of a page as a browser without JavaScript does, after typing at
// the start of the text.
func (h *house) press(page, button, typed string) string {
	h.t.Helper()
	_, page, _ = strings.Cut(page, `id="write"`)
	form := url.Values{"do": {button}}
	for _, m := range formField.FindAllStringSubmatch(page, -1) {
		form.Set(m[1]+m[3], html.UnescapeString(m[2]+m[4]))
	}
	form.Set("to", "bob@example.org")
	form.Set("text", typed+form.Get("text"))
	_, page = h.write(form, nil)
	return page
}

// sendForm sends the form of a page, and returns the message with the commonest escapes decoded.
func (h *house) sendForm(page, typed string) string {
	h.t.Helper()
	before := len(h.sent)
	page = h.press(page, "send", typed)
	h.advance(UndoTime)
	h.room.mail.ProcessDue(h.t.Context())
	if len(h.sent) != before+1 {
		h.t.Fatalf("nothing was sent: %s", page)
	}
	return strings.NewReplacer("=\r\n", "", "=3D", "=", "\r\n", "\n").Replace(h.sent[before])
}

func (h *house) received(text string) string {
	return messageName(h.boxes["INBOX"].ID, h.put("INBOX", text))
}

func (h *house) find(pattern *regexp.Regexp, page string) string {
	h.t.Helper()
	match := pattern.FindStringSubmatch(page)
	if match == nil {
		h.t.Fatalf("no %s in %s", pattern, page)
	}
	return html.UnescapeString(match[1])
}

// reopenDraft follows the first row of Drafts.
func (h *house) reopenDraft() string {
	return h.page(h.find(regexp.MustCompile(`href="(/mail/compose\?draft=[^"]*)`), h.page(h.box("Drafts"))))
}

func (h *house) actOn(name, action string) {
	h.post("/mail/act", url.Values{"do": {action}, "sel": {name}, "sure": {"1"}})
}

func TestOriginalStaysIntact(t *testing.T) {
	for _, kind := range []string{"reply", "forward"} {
		for _, saves := range []int{0, 2} {
			h := newHouse(t)
			name := h.received(ticket)
			page := h.page("/mail/compose?" + kind + "=" + name)
			for range saves {
				h.press(page, "save", "  indented\n")
				h.actOn(name, "delete")
				page = h.reopenDraft()
				h.has(page, "\n  indented\n")
			}
			frame := h.page(h.find(quotationFrame, page))
			h.has(frame, "#123456", "Gate 7 ä", "base64,"+ticketPicture)
			h.hasNot(frame, "pictures.example", "indented", "<details")
			h.hasNot(page, "pictures.example", "#123456")
			h.actOn(name, "archive")
			sent := h.sendForm(page, "See you\n")
			for _, want := range []string{"<div>See you</div>", "\nSee you\n", `<table width="600">`,
				`background-color:#123456">Gate 7 =C3=A4<img src="cid:code@x"/>`, ticketPicture, "<back@x>",
				`src="https://pictures.example/map.png"`, ".seat{background:url('cid:back@x')}</style></head>",
				map[string]string{"reply": "\n> Gate 7", "forward": "\nGate 7"}[kind]} {
				if n := strings.Count(sent, want); n != 1 {
					t.Errorf("%s, %d saves: %d times %q in\n%s", kind, saves, n, want, sent)
				}
			}
			h.hasNot(sent, "multipart/mixed")
		}
	}
}

func TestChangingTheQuotation(t *testing.T) {
	h := newHouse(t)
	name := h.received(ticket)
	page := h.page("/mail/compose?reply=" + name)
	h.hasNot(h.sendForm(h.press(page, "unquote", "Yes"), ""), "Gate 7", "image/gif", "wrote")
	edited := h.press(page, "edit-quote", "Yes")
	h.has(edited, "&gt; Gate 7")
	h.hasNot(edited, "/quotation", "pictures.example")
	h.has(h.sendForm(edited, ""), "<blockquote", ticketPicture)
	h.actOn(name, "delete")
	h.has(h.press(page, "send", "My words"), "The original message has been deleted", "My words")
}

func TestForwardAsAttachment(t *testing.T) {
	h := newHouse(t)
	page := h.page(messagePath(parseRef(h.received(ticket))))
	sent := h.sendForm(h.page(h.find(regexp.MustCompile(`href="([^"]*attach=1[^"]*)`), page)), "")
	h.has(sent, "message/rfc822", "Ticket.eml", strings.Replace(ticket, "Bcc: secret@x.example\n", "", 1))
}

func TestLargeOriginalsAreNotCut(t *testing.T) {
	h := newHouse(t)
	long := h.received("Subject: Log\n\n" + strings.Repeat(strings.Repeat("x", 899)+"\n", 600) + "The end\n")
	if strings.Count(h.sendForm(h.page("/mail/compose?forward="+long), ""), "The end") != 2 {
		t.Error("the plain or the HTML version of a long text has lost its end")
	}
	deep := h.received("Subject: Deep\nContent-Type: text/html\n\n" + strings.Repeat("<div>\n", 600))
	h.has(h.page("/mail/compose?forward="+deep), "Deep.eml")
	h.has(h.page("/mail/compose?reply="+deep), "too large to be quoted")
}

func TestQuotingHostileMessages(t *testing.T) {
	h := newHouse(t)
	names, err := filepath.Glob("testdata/hostile/*.eml")
	h.must(err)
	frames := 0
	for _, name := range names {
		data, err := os.ReadFile(name)
		h.must(err)
		page := h.page("/mail/compose?reply=" + h.received(string(data)))
		if !quotationFrame.MatchString(page) {
			continue
		}
		frames++
		r, frame := h.get(h.find(quotationFrame, page))
		h.has(r.Header.Get("Content-Security-Policy"), "default-src 'none'", "img-src data:;", "sandbox")
		h.has(frame, "seen")
		_, sent, _ := strings.Cut(h.sendForm(page, ""), "<body")
		sent, _, _ = strings.Cut(sent, "</body>")
		h.hasNot(sent, "<script", "<iframe", "<form", "<svg", "<style", `="javascript:`, `onerror="`)
	}
	if frames < 10 {
		t.Errorf("only %d messages were quoted", frames)
	}
}

func TestDiscardCanBeUndone(t *testing.T) {
	h := newHouse(t)
	h.write(url.Values{"do": {"discard"}}, nil)
	if h.count("Trash") != 0 {
		t.Error("an empty draft is in Trash")
	}
	page := h.press(h.page("/mail/compose?reply="+h.received(ticket)), "save", "saved")
	page = h.press(page, "discard", "not yet ")
	if h.count("Drafts") != 0 || h.count("Trash") != 1 {
		t.Error("the draft is not in Trash")
	}
	undo := url.Values{"undo": {h.find(regexp.MustCompile(`name="undo" value="([^"]*)`), page)}}
	if r, _ := h.colleague().post("/mail/compose/restore", undo); r.StatusCode != http.StatusNotFound {
		t.Errorf("another account gets %s", r.Status)
	}
	_, page = h.post("/mail/compose/restore", undo)
	h.has(h.sendForm(page, ""), "not yet saved", "#123456")
}

func TestFormBelongsToItsAccount(t *testing.T) {
	h := newHouse(t)
	page, bob := h.page("/mail/compose"), h.colleague()
	refusal := bob.press(page, "save", "Private")
	h.has(refusal, "Another account wrote")
	h.hasNot(refusal, "Private")
	name := h.received(ticket)
	_, page = bob.write(url.Values{"source": {name + ":Answered"}, "quoted": {"1"}}, nil)
	h.hasNot(page, "/quotation", "Gate 7")
}

func TestDraftReturnsToItsConversation(t *testing.T) {
	h := newHouse(t)
	page := h.press(h.page("/mail/compose?reply="+h.received(note1("plan", "1@x", ""))), "save", "one")
	outdated := h.find(regexp.MustCompile(`data-path="([^"]*)`), page)
	h.press(page, "save", "two ")
	h.has(h.page(outdated), "two one")
	page = h.reopenDraft()
	h.has(page, `class="thread"`)
	h.sendForm(page, "")
	if m, err := h.message("INBOX", 1); err != nil || !m.Has(storage.FlagAnswered) {
		t.Errorf("flags %v, %v", m.Flags, err)
	}
}

// The parser would copy the unclosed element into every paragraph.
func TestMarkupThatMultipliesIsNotParsed(t *testing.T) {
	h := newHouse(t)
	bomb := `<p><b unknown="` + strings.Repeat("x", 20_000) + `">seen` + strings.Repeat("<p>x", 4000)
	for _, body := range []string{bomb, "<svg><style>" + bomb} {
		name := h.received("Content-Type: text/html\n\n" + body)
		if !strings.Contains(h.page("/mail/compose?reply="+name), "too large to be quoted") {
			t.Errorf("%.20s was quoted", body)
		}
	}
	h.put("Drafts", "Content-Type: text/html\n\n"+bomb)
	if page := h.reopenDraft(); !strings.Contains(page, "seen\nx") || strings.Contains(page, "<b>x") {
		t.Error("the draft was not opened as plain text")
	}
}

func TestQuotationCarriesOnlyPictures(t *testing.T) {
	h := newHouse(t)
	name := h.received(strings.Replace(ticket, "image/gif", "application/x-msdownload", 1))
	h.hasNot(h.sendForm(h.page("/mail/compose?reply="+name), ""), ticketPicture)
}

func TestQuotationStaysVisibleIfItsRemovalFails(t *testing.T) {
	h := newHouse(t)
	page := h.press(h.page("/mail/compose?reply="+h.received(ticket)), "save", "Yes")
	h.must(h.store.SetQuota(h.t.Context(), h.ann.Address, 1, 0))
	h.has(h.press(page, "unquote", strings.Repeat("more ", 2000)), "notice fail", "/quotation")
}
