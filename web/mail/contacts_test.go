package mail

import (
	"bytes"
	"fmt"
	"mime/multipart"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"trivet/storage"
)

// The book is those that were written to, as the account calls them, and those it added.
func TestContacts(t *testing.T) {
	h := newHouse(t)
	h.has(h.page("/mail/contacts"), "No contacts yet")
	h.put("Sent", "From: ann@example.org\nTo: Jörg <J@x.example>, carol@x.example\nSubject: a\n\nx\n")
	h.put("Sent", "From: ann@example.org\nTo: J@x.example\nSubject: b\n\nx\n")
	h.has(h.page("/mail/contacts"), "Jörg", "J@x.example", "2 messages", "carol@x.example", "1 message<")
	set := func(do, name, address string) (int, string) {
		t.Helper()
		r, body := h.post("/mail/contacts", url.Values{"do": {do}, "name": {name}, "address": {address}, "sure": {"1"}})
		return r.StatusCode, body
	}
	if status, body := set("save", "Carol Danvers", "carol@x.example"); status != http.StatusOK || !strings.Contains(body, "Saved.") || !strings.Contains(body, "Carol Danvers") {
		t.Errorf("a name: %d %s", status, body)
	}
	set("save", "Aunt <script>", "aunt@far.example")
	h.has(h.page("/mail/compose"), `<option value="Carol Danvers &lt;carol@x.example&gt;">`, "aunt@far.example")
	if r, lines := h.get("/mail/contacts/match?q=dan"); lines != "Carol Danvers <carol@x.example>\n" || r.Header.Get("Content-Type") != "text/plain; charset=utf-8" {
		t.Errorf("completed by %q", lines)
	}
	set("remove", "", "J@x.example")
	body := h.page("/mail/contacts")
	h.hasNot(body, "Jörg", "<script>")
	if at := regexp.MustCompile(`(?s)<strong>Aunt.*<strong>Carol`); !at.MatchString(body) {
		t.Error("they are not in order")
	}
	h.hasNot(h.page("/mail/contacts?q=DANV"), "Aunt")
	h.has(h.page("/mail/contacts?q=DANV"), "Carol")
	set("save", "Jörg again", "j@x.example")
	h.has(h.page("/mail/contacts"), "Jörg again")
	for _, bad := range []string{"", "nobody", "a@b.example, c@d.example", strings.Repeat("x", 300) + "@b.example"} {
		if status, body := set("save", "typed", bad); status != http.StatusUnprocessableEntity || !strings.Contains(body, `value="typed"`) {
			t.Errorf("%.20q: %d", bad, status)
		}
	}
	if status, _ := set("explode", "", "a@b.example"); status != http.StatusUnprocessableEntity {
		t.Errorf("an unknown action: %d", status)
	}
}

// sendFile imports a file of contacts.
func (h *house) sendFile(text string) (int, string) {
	h.t.Helper()
	var b bytes.Buffer
	w := multipart.NewWriter(&b)
	h.must(w.WriteField("do", "import"))
	part, err := w.CreateFormFile("file", "book.vcf")
	h.must(err)
	_, err = part.Write([]byte(text))
	h.must(err)
	h.must(w.Close())
	r, err := h.client.Post(h.url+"/mail/contacts", w.FormDataContentType(), &b)
	h.must(err)
	defer r.Body.Close()
	var body bytes.Buffer
	_, err = body.ReadFrom(r.Body)
	h.must(err)
	return r.StatusCode, body.String()
}

// A book goes out as vCards and comes in again, and so do those of others.
func TestVCards(t *testing.T) {
	h := newHouse(t)
	const book = "BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Dr. Ruth\\, Vet\r\nN:Vet;Ruth;;;\r\nEMAIL;TYPE=work:ruth@vet.example\r\nEMAIL:ruth@home.example\r\nEND:VCARD\r\n" +
		"BEGIN:VCARD\nVERSION:4.0\nN:Long;Very;;;\nEMAIL:very@lo\n ng.example\nPHOTO:data:image/png;base64,AAAA\n BBBB\nTEL:+1\nEND:VCARD\nBEGIN:VCARD\nVERSION:4.0\nFN:No address\nEND:VCARD\n"
	if status, body := h.sendFile(book); status != http.StatusOK || !strings.Contains(body, "Found 3: 2 imported, 0 already here, 1 skipped.") {
		t.Fatalf("%d %s", status, body)
	}
	r, out := h.get("/mail/contacts.vcf")
	if !strings.HasPrefix(r.Header.Get("Content-Disposition"), "attachment") || strings.Count(out, "BEGIN:VCARD") != 3 {
		t.Errorf("%v %s", r.Header, out)
	}
	h.has(out, "FN:Dr. Ruth\\, Vet\r\n", "EMAIL:very@long.example\r\n", "FN:Very Long\r\n")
	if status, body := h.sendFile(out); status != http.StatusOK || !strings.Contains(body, "Found 3: 0 imported, 3 already here, 0 skipped.") {
		t.Errorf("its own: %d", status)
	}
	for name, text := range map[string]string{"nothing": "", "no vCard": "PK\x03\x04", "half": "BEGIN:VCARD\nEMAIL:a@b.example\n", "no address": "BEGIN:VCARD\nFN:x\nEND:VCARD\n"} {
		if status, body := h.sendFile(text); status != http.StatusUnprocessableEntity || !strings.Contains(body, "export the address book as .vcf") {
			t.Errorf("%s: %d", name, status)
		}
	}
	var many strings.Builder
	for i := range storage.MaxContacts + 1 {
		fmt.Fprintf(&many, "BEGIN:VCARD\nEMAIL:c%d@x.example\nEND:VCARD\n", i)
	}
	if status, body := h.sendFile(many.String()); status != http.StatusUnprocessableEntity || !strings.Contains(body, "at most 5000") {
		t.Errorf("too many: %d", status)
	}
	// A field of many lines is read in a moment; if each line copied those before it, the test would time out.
	photo := strings.Repeat("\n "+strings.Repeat("x", 74), 70_000)
	status, body := h.sendFile("BEGIN:VCARD\nPHOTO:" + photo + "\nEMAIL:a@b.example\nEND:VCARD\n")
	if status != http.StatusOK {
		t.Errorf("a long field: %d %s", status, body)
	}
}

// What is chosen beyond the page is acted on too, and comes back from all mailboxes that it was in.
func TestEvery(t *testing.T) {
	h := newHouse(t)
	for i := range PageSize + 10 {
		h.put("INBOX", note1("needle", fmt.Sprint(i), ""))
	}
	h.put("Archive", note1("needle", "old", ""))
	h.put("Archive", note1("hay", "older", ""))
	act := func(do, every string) string {
		t.Helper()
		r, body := h.post("/mail/act", url.Values{"do": {do}, "every": {every}, "sel": {messageName(h.boxes["INBOX"].ID, 1)}, "back": {h.box("INBOX")}})
		if r.StatusCode != http.StatusOK {
			t.Fatalf("%s: %d %s", do, r.StatusCode, body)
		}
		return body
	}
	undo := func(page string) {
		t.Helper()
		form := url.Values{"do": {"undo"}, "back": {h.box("INBOX")}}
		for _, found := range regexp.MustCompile(`name="undo" value="([^"]+)"`).FindAllStringSubmatch(page, -1) {
			form.Add("undo", found[1])
		}
		_, body := h.post("/mail/act", form)
		h.has(body, " put back")
	}
	h.has(h.page(h.box("INBOX")), "All 60 of this list", `name="every" value="`+idText(h.boxes["INBOX"].ID)+`"`)
	page := act("trash", idText(h.boxes["INBOX"].ID))
	if h.count("INBOX") != 0 || h.count("Trash") != 60 {
		t.Fatalf("the inbox has %d", h.count("INBOX"))
	}
	undo(page)
	if h.count("INBOX") != 60 {
		t.Fatalf("after that it has %d", h.count("INBOX"))
	}
	h.has(h.page("/mail/search?q=subject:needle"), `value="q:subject:needle"`)
	page = act("trash", "q:subject:needle")
	if h.count("INBOX") != 0 || h.count("Archive") != 1 || h.count("Trash") != 61 {
		t.Fatalf("%d, %d and %d are left", h.count("INBOX"), h.count("Archive"), h.count("Trash"))
	}
	undo(page)
	if h.count("INBOX") != 60 || h.count("Archive") != 2 {
		t.Errorf("back are %d and %d", h.count("INBOX"), h.count("Archive"))
	}
	bob, err := h.store.AccountByAddress(t.Context(), "bob@example.org")
	h.must(err)
	others, err := h.store.Mailboxes(t.Context(), bob.ID)
	h.must(err)
	mine, his := idText(h.boxes["INBOX"].ID), idText(others[0].ID)
	for name, form := range map[string]url.Values{"every of another": {"do": {"trash"}, "every": {his}}, "undo into another's": {"do": {"undo"}, "undo": {mine + ".1~" + his}},
		"undo out of another's": {"do": {"undo"}, "undo": {his + ".1~" + mine}}, "undo what": {"do": {"undo"}, "undo": {"x"}}} {
		if r, _ := h.post("/mail/act", form); r.StatusCode < 400 {
			t.Errorf("%s: %d", name, r.StatusCode)
		}
	}
}

// Who goes on writing where another window saved already has a draft of its own, with all that was in the first.
func TestTwoWindows(t *testing.T) {
	h := newHouse(t)
	form := url.Values{"do": {"save"}, "subject": {"plan"}, "text": {"first"}}
	_, body := h.write(form, map[string]string{"plan.txt": "octets of the plan"})
	for _, name := range []string{"draft", "letter"} {
		form.Set(name, strings.NewReplacer("&lt;", "<", "&gt;", ">").Replace(regexp.MustCompile(`name="` + name + `" value="([^"]+)"`).FindStringSubmatch(body)[1]))
	}
	form.Set("text", "in the one")
	_, body = h.write(form, nil)
	h.hasNot(body, "in another window")
	form.Set("text", "in the other")
	_, body = h.write(form, nil)
	h.has(body, "in another window", "in the other", "plan")
	if h.count("Drafts") != 2 || strings.Count(body, "Remove plan.txt") != 1 {
		t.Errorf("%d drafts, and the file is there %d times", h.count("Drafts"), strings.Count(body, "Remove plan.txt"))
	}

	h.submit(200, "/mail/act", "do", "delete", "sure", "1", "every", idText(h.boxes["Drafts"].ID))
	body = h.submit(422, "/mail/compose", "do", "send", "to", "bob@example.org", "text", "late",
		"draft", form.Get("draft"), "letter", form.Get("letter")) // not without its file
	h.has(body, "in another window", "late")
}
