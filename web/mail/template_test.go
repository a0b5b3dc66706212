package mail

import (
	"strings"
	"testing"

	"trivet/storage"
)

const gif = `<img src="data:image/gif;base64,R0lGODlh">`

func TestTemplateHasOnlyItsAuthorsWords(t *testing.T) {
	kims := "From: Kim <kim@far.example>\nMessage-ID: <kim@x>\n" + strings.Replace(withFile("Order 4711", "contract.pdf", []byte("hers")), "Hi", "My IBAN is DE02.", 1)
	for _, signature := range []string{"", "Regards"} {
		for _, kind := range []string{"reply=", "forward=", "attach=1&forward="} {
			h := newHouse(t)
			h.submit(200, "/mail/settings/writing", "address", h.ann.Address, "signature", signature)
			form := composeFields(h.page("/mail/compose?"+kind+h.incoming(kims)), "keep")
			with(form, "template", "Thanks", "text", "Thank you."+form.Get("text"))
			h.has(h.pageAfter(form, map[string]string{"prices.txt": "cheap"}), "Template saved")

			next := h.pageAfter(composeFields(h.page("/mail/compose"), "template:Thanks"), nil)
			sent := h.sendForm(h.press(next, "send", ""), "") // after the reminder of the subject
			h.has(sent, "Thank you.", "prices.txt", "Y2hlYXA")
			h.hasNot(sent, "IBAN", "Kim", "4711", "contract.pdf", "Forwarded")
			if got, want := strings.Count(sent, "Regards"), min(1, len(signature)); got != want {
				t.Errorf("%s: got %d signatures, want %d", kind, got, want)
			}
		}
	}
}

func TestTemplateKeepsAnswersBetweenQuotedLines(t *testing.T) {
	h := newHouse(t)
	h.submit(200, "/mail/compose", "do", "keep", "template", "Answers", "inreplyto", "<kim@x>",
		"text", "Prices for 2027:\nlow\n\nOn 3 May 2026, Kim wrote:\n> IBAN?\n>> older\nYes.\n> More?\nNo.\n")
	h.has(h.page("/mail/settings/templates?template=Answers"), "<div>Prices for 2027:</div><div>low</div><div><br></div><div>Yes.</div><div>No.</div></div>")
}

func TestTemplateIsInsertedAtTheCursor(t *testing.T) {
	h := newHouse(t)
	h.submit(200, "/mail/compose", "do", "keep", "template", "T", "text", "Middle")
	h.has(h.submit(200, "/mail/compose", "do", "template:T", "html", "<div>First"+cursorMark+"</div><div>Last</div>"), "First\nMiddle\nLast")
	h.has(h.submit(200, "/mail/compose", "do", "template:T", "text", "Dear Kim,\n\n-- \nAnn"), "Dear Kim,\nMiddle\n\n-- \nAnn")
	h.has(h.submit(422, "/mail/compose", "do", "template:Gone", "text", "typed"), "has been removed", "typed")
}

func TestTemplateKeepsItsPictureWithoutScript(t *testing.T) {
	h := newHouse(t)
	h.submit(200, "/mail/compose", "do", "keep", "template", "Map", "subject", "Way", "html", "Here"+gif)
	page := h.submit(200, "/mail/compose", "do", "template:Map")
	h.has(page, "which are sent with it: 1")
	h.hasNot(h.press(h.submit(200, "/mail/compose", "do", "template:Map"), "unpicture", ""), "sent with it")
	h.has(h.sendForm(page, "Dear Kim, "), "Dear Kim, Here", "image/gif")
}

func TestTemplateIsReplacedOnlyAfterAQuestion(t *testing.T) {
	const read = "/mail/settings/templates?template=T"
	h := newHouse(t)
	h.write(fields("do", "keep", "template", "T", "text", "Old words"), map[string]string{"old.txt": "x"})
	asked := h.submit(409, "/mail/compose", "do", "keep", "template", "T", "text", "New words")
	h.has(asked, "already have a template", `value="keep:T"`)
	h.has(h.page(read), "Old words", "old.txt")

	h.write(composeFields(asked, "keep:T"), nil)
	h.has(h.page(read), "New words")
	h.items("Templates", 0)
}

func TestTemplateNamesItsLostFiles(t *testing.T) {
	h := newHouse(t)
	h.write(fields("do", "keep", "template", "T", "text", "Words"), map[string]string{"old.txt": "x"})
	h.items("Templates", 1)
	h.act(200, "trash", messageName(h.boxes["Templates"].ID, 1))
	h.has(h.submit(200, "/mail/compose", "do", "template:T"), "Words", "no longer in the folder")
}

func TestTemplateOfReopenedDraftHasOnlyItsAuthorsWords(t *testing.T) {
	for _, kind := range []string{"reply=", "forward="} {
		h := newHouse(t)
		withoutID := h.incoming("From: Kim <kim@far.example>\nSubject: Order\n\nMy IBAN is DE02.\n")
		form := composeFields(h.page("/mail/compose?"+kind+withoutID), "save")
		saved := h.pageAfter(with(form, "text", "Thank you."+form.Get("text")), nil)
		h.write(with(composeFields(h.page("/mail/compose?draft="+h.value(saved, "draft")), "keep"), "template", "T"), nil)

		page := h.page("/mail/settings/templates?template=T")
		h.has(page, "Thank you.")
		h.hasNot(page, "IBAN", "Kim", "Order")
	}
}

func TestTemplatesLeaveAClientsMessagesAlone(t *testing.T) {
	const clients = 101 // more than a search among the newest messages reads
	h := newHouse(t)
	h.submit(200, "/mail/settings/folders", "do", "create", "name", "Templates")
	h.items("Templates", 0)
	h.put("Templates", note1("T", "first", ""))
	h.write(fields("do", "keep", "template", "T", "text", "Words"), map[string]string{"old.txt": "x"})
	for range clients - 1 {
		h.put("Templates", note1("T", "later", ""))
	}
	h.has(h.page("/mail/settings/templates?template=T"), "old.txt")

	h.write(fields("do", "keep:T", "template", "T", "text", "Words"), map[string]string{"new.txt": "x"})
	h.has(h.page("/mail/settings/templates?template=T"), "new.txt")
	h.items("Templates", clients+1)

	h.submit(200, "/mail/settings/templates", "remove", "T", "sure", "1")
	if first := h.items("Templates", clients)[0]; first.UID != 1 {
		t.Errorf("the first message has the UID %d, want 1", first.UID)
	}
}

func TestRefusedTemplateLeavesTheFormerWhole(t *testing.T) {
	h := newHouse(t)
	h.write(fields("do", "keep", "template", "T", "text", "Old words"), map[string]string{"old.txt": "x"})
	replace := func(text string) string {
		return h.pageAfter(fields("do", "keep:T", "template", "T", "text", text), map[string]string{"new.txt": "x"})
	}

	h.has(replace(strings.Repeat("New words ", 30_000)), "You can have 100 templates")
	const messages = 4 // three drafts, and the former files
	h.must(h.store.SetQuota(t.Context(), h.ann.Address, 0, messages))
	h.has(replace("New words"), `id="objection"`)

	h.has(h.page("/mail/settings/templates?template=T"), "Old words", "old.txt")
	h.items("Templates", 1)
}

func TestTemplateOfTheLastReleaseIsInserted(t *testing.T) {
	h := newHouse(t)
	h.must(h.store.SetSnippet(t.Context(), storage.Snippet{Account: h.ann.ID, Kind: "template", Name: "T",
		Subject: "Prices", HTML: "<div>Old words</div>"}))

	page := h.submit(200, "/mail/compose", "do", "template:T")
	h.has(page, "Old words", `value="Prices"`)
	h.hasNot(page, "no longer in the folder")
}
