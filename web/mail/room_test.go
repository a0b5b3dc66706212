package mail

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"mime/multipart"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/internal/feature/correction"
	service "trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/storage/storagetest"
	"trivet/web"
)

// house is a webmail with ann and bob, and a browser of ann's.
type house struct {
	*submit.Service // delivers notices

	t      testing.TB
	store  *storage.Store
	room   *Room
	url    string
	client *http.Client // follows redirects
	ann    storage.Account
	boxes  map[string]storage.Mailbox

	mu      sync.Mutex
	now     time.Time
	sent    []string // what was posted, with its envelope
	refuse  error    // of sending
	checked error    // of checking
	brought string   // by file
}

func (h *house) Check(context.Context, submit.Request) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.checked
}

func (h *house) Send(_ context.Context, r submit.Request) error {
	text, err := io.ReadAll(r.Message)
	h.mu.Lock()
	defer h.mu.Unlock()
	if err == nil && h.refuse == nil {
		h.sent = append(h.sent, r.Sender+" -> "+strings.Join(r.To, " ")+"\n"+string(text))
	}
	return h.refuse
}

func (h *house) Unsubscribe(_ context.Context, address string) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.refuse == nil {
		h.sent = append(h.sent, "off "+address)
	}
	return h.refuse
}

func (h *house) clock() time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.now
}

func (h *house) advance(d time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.now = h.now.Add(d)
}

func newHouse(t testing.TB) *house {
	t.Helper()
	return newHouseOn(t, func(s *storage.Store) service.Store { return s })
}

// newHouseOn shows the mail service its store through a wrapper.
func newHouseOn(t testing.TB, wrap func(*storage.Store) service.Store) *house {
	t.Helper()
	s := storagetest.Open(t, storage.Config{SearchSettle: 50 * time.Millisecond})
	h := &house{t: t, store: s, now: time.Now(), boxes: map[string]storage.Mailbox{}}
	ctx := context.Background()
	_, err := s.CreateDomain(ctx, "example.org")
	h.must(err)
	h.ann, err = s.CreateAccount(ctx, storage.NewAccount{Address: "ann@example.org", Name: "Ann Bauer"})
	h.must(err)
	_, err = s.CreateAccount(ctx, storage.NewAccount{Address: "bob@example.org"})
	h.must(err)
	_, err = s.CreateAlias(ctx, "sales@example.org", []string{"ann@example.org"})
	h.must(err)
	server, err := web.NewServer(web.Config{Store: s})
	h.must(err)
	log := slog.New(slog.DiscardHandler)
	h.Service = submit.New(submit.Config{Logger: log, Clock: h.clock, Store: s, Preferences: s, Scripts: s.Scripts()})
	mail := service.Config{Store: wrap(s), Sender: h, Unsubscribe: h.Unsubscribe, Logger: log, Now: h.clock}
	if mail.Store == s { // a wrapper sees the reads only without the index
		mail.Index = s.MailIndex
	}
	h.room, err = New(Config{Shell: server.Shell(), Store: s, Replies: s.People, Service: service.New(mail), Mover: h, Clock: h.clock, Logger: log,
		Scheduled: later.New(s), Corrections: &correction.Service{Store: s, Now: h.clock, Log: log}})
	h.must(err)
	h.serve(server)
	list, err := s.Mailboxes(ctx, h.ann.ID)
	h.must(err)
	for _, b := range list {
		h.boxes[b.Name] = b
	}
	return h
}

// serve logs ann in.
func (h *house) serve(server *web.Server) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	h.must(err)
	go server.Serve(l)
	h.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		server.Shutdown(ctx)
	})
	h.url = "http://" + l.Addr().String()
	secret := bytes.Repeat([]byte{7}, 32)
	h.must(h.store.CreateWebSession(context.Background(), sha256.Sum256(secret), storage.WebSession{Account: h.ann.ID}, time.Hour))
	cookie := "trivet-session=" + base64.RawURLEncoding.EncodeToString(secret)
	h.client = &http.Client{Transport: withCookie{cookie, &http.Transport{TLSClientConfig: &tls.Config{}, DisableCompression: true}}}
}

type withCookie struct {
	cookie string
	next   http.RoundTripper
}

func (w withCookie) RoundTrip(r *http.Request) (*http.Response, error) {
	r.Header.Set("Cookie", w.cookie+"; trivet-zone=UTC")
	return w.next.RoundTrip(r)
}

func (h *house) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

// put appends a message to a mailbox and returns its UID.
func (h *house) put(mailbox, text string) uint32 {
	h.t.Helper()
	return h.putRaw(mailbox, strings.ReplaceAll(text, "\n", "\r\n"))
}

// putRaw leaves the line ends as they are.
func (h *house) putRaw(mailbox, text string) uint32 {
	h.t.Helper()
	c, err := h.store.Prepare(context.Background(), strings.NewReader(text))
	h.must(err)
	defer c.Close()
	done, err := h.store.Append(context.Background(), h.boxes[mailbox].ID, c, 0, nil, h.clock())
	h.must(err)
	return done.UID
}

// get asks for a page.
func (h *house) get(path string) (*http.Response, string) {
	h.t.Helper()
	r, err := h.client.Get(h.url + path)
	h.must(err)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	h.must(err)
	return r, string(b)
}

// page asks for a page that is there.
func (h *house) page(path string) string {
	h.t.Helper()
	r, body := h.get(path)
	if r.StatusCode != http.StatusOK {
		h.t.Fatalf("%s: %d %s", path, r.StatusCode, body)
	}
	return body
}

// post sends a form and follows to the page after it.
func (h *house) post(path string, form url.Values) (*http.Response, string) {
	h.t.Helper()
	r, err := h.client.PostForm(h.url+path, form)
	h.must(err)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	h.must(err)
	return r, string(b)
}

// write sends the form for writing, with files by their names.
func (h *house) write(fields url.Values, files map[string]string) (*http.Response, string) {
	h.t.Helper()
	var body bytes.Buffer
	w := multipart.NewWriter(&body)
	for name, values := range fields {
		for _, v := range values {
			h.must(w.WriteField(name, v))
		}
	}
	for name, text := range files {
		part, err := w.CreateFormFile("file", name)
		h.must(err)
		_, err = io.WriteString(part, text)
		h.must(err)
	}
	h.must(w.Close())
	r, err := h.client.Post(h.url+"/mail/compose", w.FormDataContentType(), &body)
	h.must(err)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	h.must(err)
	return r, string(b)
}

func messageName(mailbox int64, uid uint32) string {
	return refName(service.Ref{Mailbox: mailbox, UID: uid})
}

func (h *house) message(mailbox string, uid uint32) (service.Message, error) {
	ref := service.Ref{Mailbox: h.boxes[mailbox].ID, UID: uid}
	return h.room.mail.For(h.ann).Message(h.t.Context(), ref)
}

func (h *house) box(name string) string { return folderPath(h.boxes[name].ID) }

// count is how many messages a mailbox has.
func (h *house) count(name string) uint32 {
	h.t.Helper()
	b, err := h.store.MailboxByID(context.Background(), h.boxes[name].ID)
	h.must(err)
	return b.Messages
}

func (h *house) has(body string, wants ...string) {
	h.t.Helper()
	for _, want := range wants {
		if !strings.Contains(body, want) {
			h.t.Errorf("no %q in\n%s", want, body)
		}
	}
}

func (h *house) hasNot(body string, others ...string) {
	h.t.Helper()
	for _, other := range others {
		if strings.Contains(body, other) {
			h.t.Errorf("%q is in\n%s", other, body)
		}
	}
}

func note1(subject, id, refs string) string {
	if refs != "" {
		refs = "References: " + refs + "\n"
	}
	return "From: Bob <bob@example.org>\nTo: ann@example.org\nSubject: " + subject + "\nMessage-ID: <" + id + ">\n" + refs + "\nText of " + id + "\n"
}

func TestListOfThreads(t *testing.T) {
	h := newHouse(t)
	h.put("INBOX", note1("plan", "1", ""))
	h.put("INBOX", note1("other <b>", "2", ""))
	h.put("INBOX", note1("Re: plan", "3", "<1>"))
	body := h.page(h.box("INBOX"))
	h.has(body, "Re: plan", "other &lt;b&gt;", "Text of 3", `title="2 messages"`, `data-pane="list"`, "1–2 of 2")
	if strings.Index(body, "Re: plan") > strings.Index(body, "other &lt;b&gt;") {
		t.Error("the newest thread is not the first")
	}
	// A message that names two threads joins one: thread ids never change.
	h.put("INBOX", note1("both", "4", "<2> <3>"))
	h.has(h.page(h.box("INBOX")), "both", "Re: plan", "1–2 of 2")
	if r, _ := h.get(folderPath(h.boxes["INBOX"].ID + 999)); r.StatusCode != http.StatusNotFound {
		t.Errorf("no mailbox: %d", r.StatusCode)
	}
	bob, err := h.store.AccountByAddress(t.Context(), "bob@example.org")
	h.must(err)
	theirs, err := h.store.Mailbox(t.Context(), bob.ID, "INBOX")
	h.must(err)
	for _, path := range []string{folderPath(theirs.ID), folderPath(theirs.ID) + "/1", fmt.Sprintf("/mail/m/%d/1/raw", theirs.ID)} {
		if r, _ := h.get(path); r.StatusCode != http.StatusNotFound {
			t.Errorf("another's %s: %d", path, r.StatusCode)
		}
	}
	if r, _ := h.post("/mail/act", url.Values{"do": {"trash"}, "sel": {fmt.Sprintf("%d.1", theirs.ID)}}); r.StatusCode != http.StatusNotFound {
		t.Errorf("another's message is moved: %d", r.StatusCode)
	}
}

func TestPages(t *testing.T) {
	h := newHouse(t)
	for i := range 2*PageSize + 3 {
		h.put("INBOX", note1(fmt.Sprintf("number %03d", i), fmt.Sprint(i), ""))
	}
	body := h.page(h.box("INBOX") + "?page=2")
	h.has(body, fmt.Sprintf("number %03d", PageSize+2), "51–100 of 103", "?page=3", "Page 2 of 3")
	h.hasNot(body, fmt.Sprintf("number %03d", 2*PageSize+2))
	h.has(h.page(h.box("INBOX")+"?page=3"), "number 000", "101–103 of 103")
	h.has(h.page(h.box("INBOX")+"?page=99999999"), "1–50 of 103")
}

func TestReading(t *testing.T) {
	h := newHouse(t)
	first := h.put("INBOX", note1("plan", "1", ""))
	h.put("Sent", "From: ann@example.org\nTo: bob@example.org\nSubject: Re: plan\nMessage-ID: <mine>\nReferences: <1>\n\nMy answer\n")
	uid := h.put("INBOX", "From: =?utf-8?q?J=C3=B6rg?= <joerg@x.example>\nTo: Ann <ann@example.org>\nSubject: Re: plan\nReferences: <1> <mine>\nMessage-ID: <5>\nContent-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: text/plain; charset=iso-8859-1\n\nGr\xfc\xdfe <script>alert(1)</script> https://x.example/?a=1&b=2.\n> a\n> b\n> c\n> d\n> e\n--b\nContent-Type: text/html\nContent-Disposition: attachment; filename=\"../evil\u202Egpj.html\"\n\n<script>alert(1)</script>\n--b--\n")
	body := h.page(fmt.Sprintf("%s/%d", h.box("INBOX"), uid))
	h.has(body, "Jörg", "Grüße &lt;script&gt;", `href="https://x.example/?a=1&amp;b=2" target="_blank" rel="noopener noreferrer"`, `<details class="quote">`, "My answer", "Text of 1", "evilgpj.html",
		"Reply to all", `aria-current="true"`)
	h.hasNot(body, "<script>alert", "../evil")
	it, err := h.message("INBOX", uid)
	h.must(err)
	if it.Flags&storage.FlagSeen == 0 {
		t.Error("it is not marked as read")
	}
	r, file := h.get(fmt.Sprintf("/mail/m/%d/%d/part/2", h.boxes["INBOX"].ID, uid))
	if r.Header.Get("Content-Type") != "application/octet-stream" || !strings.HasPrefix(r.Header.Get("Content-Disposition"), "attachment; filename=") ||
		r.Header.Get("X-Content-Type-Options") != "nosniff" || !strings.Contains(r.Header.Get("Content-Security-Policy"), "sandbox") || !strings.Contains(file, "<script>") {
		t.Errorf("a file: %v %s", r.Header, file)
	}
	if r, _ := h.get(fmt.Sprintf("/mail/m/%d/%d/html/1", h.boxes["INBOX"].ID, uid)); r.StatusCode != http.StatusNotFound {
		t.Errorf("text as HTML: %d", r.StatusCode)
	}
	for _, at := range []string{"0", "9", "1.1.1", "x", "", strings.Repeat("1.", 200) + "1"} {
		if r, _ := h.get(fmt.Sprintf("/mail/m/%d/%d/part/%s", h.boxes["INBOX"].ID, uid, at)); r.StatusCode == http.StatusOK {
			t.Errorf("part %s is there", at)
		}
	}
	r, raw := h.get(fmt.Sprintf("/mail/m/%d/%d/raw", h.boxes["INBOX"].ID, first))
	if !strings.HasPrefix(raw, "From: Bob") || !strings.Contains(r.Header.Get("Content-Disposition"), `filename=plan.eml`) {
		t.Errorf("as it came: %v %s", r.Header, raw)
	}
	source := h.page(fmt.Sprintf("/mail/m/%d/%d/source", h.boxes["INBOX"].ID, uid))
	h.has(source, "Why is this spam", "No reasons were recorded", "Gr\ufffde &lt;script&gt;", "joerg@x.example")
	if r, _ := h.get(h.box("INBOX") + "/4711"); r.StatusCode != http.StatusNotFound {
		t.Errorf("no message: %d", r.StatusCode)
	}
}

// All of a thread that is shown is read, at once and for good.
func TestReadingThread(t *testing.T) {
	h := newHouse(t)
	h.put("INBOX", note1("plan", "1@x", ""))
	h.put("INBOX", note1("other", "2@x", ""))
	uid := h.put("INBOX", note1("Re: plan", "3@x", "<1@x>"))
	page := h.page(fmt.Sprintf("%s/%d", h.box("INBOX"), uid))
	h.has(page, "Text of 1@x", "Text of 3@x")
	if n := strings.Count(page, `class="dot"`); n != 1 {
		t.Errorf("%d threads are unread on the page", n)
	}
	if n := strings.Count(h.page(h.box("INBOX")), `class="dot"`); n != 1 {
		t.Errorf("%d threads are unread after that", n)
	}
}

func TestActions(t *testing.T) {
	h := newHouse(t)
	var names []string
	for i := range 4 {
		names = append(names, messageName(h.boxes["INBOX"].ID, h.put("INBOX", note1("s", fmt.Sprint(i), ""))))
	}
	act := func(do string, more url.Values, sel ...string) string {
		t.Helper()
		form := url.Values{"do": {do}, "sel": sel, "back": {h.box("INBOX")}}
		for k, v := range more {
			form[k] = v
		}
		r, body := h.post("/mail/act", form)
		if r.StatusCode != http.StatusOK {
			t.Fatalf("%s: %d %s", do, r.StatusCode, body)
		}
		return body
	}
	body := act("archive", nil, names[0], names[1])
	h.has(body, "2 archived", `value="undo"`)
	if h.count("Archive") != 2 || h.count("INBOX") != 2 {
		t.Fatal("nothing was archived")
	}
	undo := regexp.MustCompile(`name="undo" value="([^"]+)"`).FindStringSubmatch(body)
	if undo == nil {
		t.Fatal("it cannot be undone")
	}
	act("undo", url.Values{"undo": {undo[1]}})
	if h.count("INBOX") != 4 {
		t.Error("it was not undone")
	}
	h.has(act("junk", nil, names[2]), "1 marked as spam")
	act("notjunk", nil, messageName(h.boxes["Junk"].ID, 1))
	act("move:"+fmt.Sprint(h.boxes["Drafts"].ID), nil, names[3])
	act("flag", nil, messageName(h.boxes["INBOX"].ID, 5))
	act("read", nil, messageName(h.boxes["INBOX"].ID, 5))
	it, err := h.message("INBOX", 5)
	h.must(err)
	if it.Flags != storage.FlagFlagged|storage.FlagSeen || h.count("Drafts") != 1 {
		t.Errorf("flags %v", it.Flags)
	}
	act("trash", nil, messageName(h.boxes["INBOX"].ID, 5), messageName(h.boxes["INBOX"].ID, 6))
	act("delete", url.Values{"sure": {"1"}}, messageName(h.boxes["Trash"].ID, 1))
	if h.count("Trash") != 1 {
		t.Errorf("the trash has %d", h.count("Trash"))
	}
	act("empty", url.Values{"sure": {"1"}, "to": {fmt.Sprint(h.boxes["Trash"].ID)}})
	if h.count("Trash") != 0 {
		t.Error("the trash is not empty")
	}
	for name, form := range map[string]url.Values{"nothing": {}, "no such thing": {"do": {"explode"}}, "no selection": {"do": {"trash"}, "sel": {"x"}},
		"too many": {"do": {"trash"}, "sel": {fmt.Sprintf("%d.1%s", h.boxes["INBOX"].ID, strings.Repeat("-2", MaxSelected))}}, "empty the inbox": {"sure": {"1"}, "do": {"empty"}, "to": {fmt.Sprint(h.boxes["INBOX"].ID)}},
		"nowhere": {"do": {"move"}, "to": {"5"}, "sel": {messageName(h.boxes["INBOX"].ID, 7)}}} {
		if r, _ := h.post("/mail/act", form); r.StatusCode < 400 {
			t.Errorf("%s: %d", name, r.StatusCode)
		}
	}
	for target, want := range map[string]string{"/mail/b/1": "/mail/b/1", "https://evil.example": "/mail", "//evil.example": "/mail", "/mail\\x": "/mail", "/admin": "/mail"} {
		if got := localBack(target); got != want {
			t.Errorf("back to %q: %q", target, got)
		}
	}
}

// A message is a draft from its first saving on, goes out when its time has come, and not before.
func TestWriting(t *testing.T) {
	h := newHouse(t)
	h.has(h.page("/mail/compose?to=bob@example.org"), `value="bob@example.org"`, "sales@example.org")
	form := url.Values{"do": {"save"}, "from": {"ann@example.org"}, "to": {"Bob <bob@example.org>; Jörg <j@x.example>"}, "bcc": {"eve@x.example"}, "subject": {"Grüße\nBcc: mallory@x.example"},
		"text": {"Hällo\r\n.\r\nFrom me\r\n"}}
	r, body := h.write(form, map[string]string{"../Zeugnis ä.pdf": strings.Repeat("pdf ", 1000)})
	draft := r.Request.URL.Query().Get("draft")
	if draft == "" || h.count("Drafts") != 1 {
		t.Fatalf("no draft: %s", r.Request.URL)
	}
	h.has(body, "Grüße Bcc: mallory", "Hällo", "Zeugnis ä.pdf", "Bob &lt;bob@example.org&gt;")
	form.Set("draft", draft)
	form.Set("do", "send")
	r, body = h.write(form, map[string]string{"second.txt": "two"})
	h.has(body, "Sent in 10 seconds", "/recall")
	if h.count("Drafts") != 1 || len(h.sent) != 0 {
		t.Fatal("it is sent at once, or there are two drafts")
	}
	h.room.mail.ProcessDue(t.Context())
	if len(h.sent) != 0 {
		t.Fatal("it is sent before its time")
	}
	// Taken back, and sent again.
	id := r.Request.URL.Query().Get("out")
	r, body = h.post("/mail/outbox/"+id+"/recall", nil)
	h.has(body, "Taken back", "Hällo", "second.txt")
	h.advance(time.Minute)
	h.room.mail.ProcessDue(t.Context())
	if len(h.sent) != 0 {
		t.Fatal("it is sent although it was taken back")
	}
	form.Set("draft", r.Request.URL.Query().Get("draft"))
	h.write(form, nil)
	h.advance(UndoTime)
	h.room.mail.ProcessDue(t.Context())
	if len(h.sent) != 1 || h.count("Drafts") != 0 || h.count("Sent") != 1 {
		t.Fatalf("sent %d, %d drafts", len(h.sent), h.count("Drafts"))
	}
	h.has(h.sent[0], "ann@example.org -> bob@example.org j@x.example eve@x.example\n", `From: "Ann Bauer" <ann@example.org>`, "Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe_Bcc:_mallory@x.example?=\r\n",
		"H=C3=A4llo\r\n", "second.txt", base64.StdEncoding.EncodeToString([]byte("two")))
	h.hasNot(h.sent[0], "\r\nBcc: mallory")
	if strings.Count(h.sent[0], "filename*=utf-8''Zeugnis") != 1 {
		t.Errorf("the first file is there %d times", strings.Count(h.sent[0], "filename*=utf-8''Zeugnis"))
	}
	if r, _ := h.post("/mail/outbox/"+id+"/recall", nil); r.StatusCode != http.StatusNotFound {
		t.Errorf("taken back after it was sent: %d", r.StatusCode)
	}
	// Who was written to is in the book.
	h.has(h.page("/mail/compose"), `<option value="Jörg &lt;j@x.example&gt;">`)
}

func TestAnswering(t *testing.T) {
	h := newHouse(t)
	uid := h.put("INBOX", "From: Bob <bob@example.org>\nTo: sales@example.org, Carol <carol@x.example>\nCc: dave@x.example\nSubject: plan\nMessage-ID: <1@x>\nReferences: <0@x>\nContent-Type: multipart/mixed; boundary=b\n\n--b\n\nFirst\n--b\nContent-Disposition: attachment; filename=a.bin\nContent-Type: application/x-a\n\nAAAA\n--b--\n")
	name := messageName(h.boxes["INBOX"].ID, uid)
	body := h.page("/mail/compose?reply=" + name)
	h.has(body, `value="Bob &lt;bob@example.org&gt;"`, `value="Re: plan"`, "&gt; First", `<option selected data-signature="">sales@example.org`, `name="references" value="&lt;0@x&gt; &lt;1@x&gt;"`)
	h.hasNot(body[strings.Index(body, `id="write"`):], "carol@x.example")
	h.has(h.page("/mail/compose?all=1&reply="+name), `value="Carol &lt;carol@x.example&gt;, dave@x.example"`)
	form := url.Values{"do": {"send"}, "to": {"bob@example.org"}, "text": {"yes"}, "source": {name + ":Answered"}}
	h.write(form, nil)
	body = h.page("/mail/compose?forward=" + name)
	h.has(body, "Fwd: plan", "Forwarded message", "a.bin", "First")
	h.write(with(composeFields(body, "send"), "to", "carol@x.example"), nil)
	h.advance(UndoTime)
	h.room.mail.ProcessDue(t.Context())
	if len(h.sent) != 2 {
		t.Fatalf("%d are sent", len(h.sent))
	}
	h.has(h.sent[1], "AAAA", "a.bin")
	it, err := h.message("INBOX", uid)
	h.must(err)
	if it.Flags&storage.FlagAnswered == 0 || it.Keywords != "$Forwarded" {
		t.Errorf("flags %v %s", it.Flags, it.Keywords)
	}
}

func TestWhatCannotBeSent(t *testing.T) {
	h := newHouse(t)
	send := func(form url.Values) (int, string) {
		t.Helper()
		form.Set("do", "send")
		form.Set("text", "what I typed")
		r, body := h.write(form, nil)
		return r.StatusCode, body
	}
	for name, test := range map[string]struct {
		form url.Values
		says string
	}{
		"nobody":      {url.Values{}, "Enter a recipient"},
		"no address":  {url.Values{"to": {"Bob <bob"}}, "not a list of addresses"},
		"many":        {url.Values{"to": {strings.Repeat("a@x.example,", 1) + manyAddresses(MaxRecipients)}}, "at most 500"},
		"of another":  {url.Values{"to": {"bob@example.org"}, "from": {"bob@example.org"}}, "not yours"},
		"unknown":     {url.Values{"to": {"bib@example.org"}}, "There is no such address: bib@example.org"},
		"empty parts": {url.Values{"to": {",;,"}}, "Enter a recipient"},
	} {
		h.checked = nil
		switch name {
		case "of another":
			h.checked = &submit.Error{Code: 550, Text: "not yours"}
		case "unknown":
			h.checked = &submit.Error{Code: 550, Text: "bib@example.org: No such user here", Enhanced: [3]int{5, 1, 1}, Recipient: "bib@example.org"}
		}
		if status, body := send(test.form); status != http.StatusUnprocessableEntity || !strings.Contains(body, test.says) || !strings.Contains(body, "what I typed") {
			t.Errorf("%s: %d %s", name, status, body)
		}
	}
	h.checked, h.refuse = nil, &submit.Error{Code: 550, Text: "No such host"}
	send(url.Values{"to": {"bob@example.org"}})
	h.advance(UndoTime)
	h.room.mail.ProcessDue(t.Context())
	waiting, err := h.store.Outbox(t.Context(), h.ann.ID)
	h.must(err)
	if len(waiting) != 1 || waiting[0].Problem != "No such host" {
		t.Fatalf("the outbox has %+v", waiting)
	}
	h.has(h.page("/mail/compose?draft="+messageName(waiting[0].Mailbox, waiting[0].UID)), "This was not sent:", "No such host")
	h.refuse = &submit.Error{Code: 451, Text: "Later"}
	send(url.Values{"to": {"bob@example.org"}})
	h.later(UndoTime)
	if waiting, err = h.store.Outbox(t.Context(), h.ann.ID); err != nil || len(waiting) != 1 || waiting[0].Problem != "" {
		t.Errorf("after a temporary refusal the outbox has %+v, %v", waiting, err)
	}
}

func manyAddresses(n int) string {
	var list []string
	for i := range n {
		list = append(list, fmt.Sprintf("u%d@x.example", i))
	}
	return strings.Join(list, ", ")
}

func TestSearch(t *testing.T) {
	h := newHouse(t)
	h.put("INBOX", "From: Bob <bob@example.org>\nTo: ann@example.org\nSubject: =?utf-8?q?Gr=C3=BC=C3=9Fe?= from the coast\n\nA needle, deep below.\n")
	h.put("INBOX", "From: Carol <carol@x.example>\nTo: ann@example.org\nSubject: bill\nContent-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: text/html\n\n<p>amount <b>due</b> in Novem<i>ber</i></p>\n--b\nContent-Type: application/pdf; name=bill-77.pdf\nContent-Disposition: attachment; filename=bill-77.pdf\n\nx\n--b--\n")
	h.put("Archive", "From: Bob <bob@example.org>\nTo: list@x.example\nSubject: old\n\nneedle in the archive\n")
	h.put("Junk", "From: Bob <bob@example.org>\nSubject: needle in junk\n\nx\n")
	for q, want := range map[string]string{"needle": "coast old", "from:carol": "bill", "from:bob subject:GRÜßE": "coast", "has:attachment": "bill", `"amount due"`: "bill",
		"november": "bill", "bill-77": "bill", "in:archive": "old", "in:junk needle": "junk", "to:list@": "old", "is:unread needle in:inbox": "coast", "is:read": "", "is:flagged": "",
		"before:2020-01-01": "", "after:2020-01-01 from:carol": "bill", "nothing:here": "", "needle haystack": "", "von:bob betreff:old": "old", "in:everywhere": "", "is:answered": "", `from:"carol"`: "bill"} {
		body := unmarked(h.page(searchPath(q)))
		for _, subject := range []string{"coast", "bill", "old", "junk"} {
			found := strings.Contains(body, subject+"</span>")
			if found != strings.Contains(want, subject) {
				t.Errorf("%s: %s is found: %v", q, subject, found)
			}
		}
	}
	h.has(h.page("/mail/search?q="), "No results")
	id := h.boxes["INBOX"].ID
	h.has(h.page(fmt.Sprintf("/mail/search/%d/1?q=needle", id)), "deep below", `aria-current="true"`, "q=needle")
	if r, _ := h.get("/mail/search?q=" + strings.Repeat("%C3%A4%22a:", 3000)); r.StatusCode != http.StatusOK {
		t.Errorf("a long query: %d", r.StatusCode)
	}
}

func TestSettings(t *testing.T) {
	h := newHouse(t)
	set := func(tab string, form url.Values) (int, string) {
		t.Helper()
		r, body := h.post("/mail/settings/"+tab, form)
		return r.StatusCode, body
	}
	if status, body := set("writing", url.Values{"address": {"ann@example.org", "sales@example.org"}, "signature": {"Ann\r\nGardener", ""}}); status != 200 || !strings.Contains(body, "Ann\nGardener") || !strings.Contains(body, "Done.") {
		t.Errorf("signature: %d %s", status, body)
	}
	h.has(h.page("/mail/compose"), "-- \nAnn\nGardener")
	// Who writes to an alias is answered with its signature, once it has one.
	name := messageName(h.boxes["INBOX"].ID, h.put("INBOX", "From: Bob <bob@example.org>\nTo: sales@example.org\nSubject: offer\n\nHow much?\n"))
	h.has(h.page("/mail/compose?reply="+name), "-- \nAnn\nGardener")
	set("writing", url.Values{"address": {"sales@example.org"}, "signature": {"The shop"}})
	body := h.page("/mail/compose?reply=" + name)
	h.has(body, "-- \nThe shop", `data-signature="&lt;div&gt;-- &lt;/div&gt;&lt;div&gt;Ann&lt;/div&gt;`)
	h.hasNot(body, "-- \nAnn")
	h.has(h.page("/mail/compose?forward="+name), "-- \nThe shop")
	h.has(h.page("/mail/compose"), "-- \nAnn\nGardener")
	set("folders", url.Values{"do": {"create"}, "name": {"Lists"}})
	lists, err := h.store.Mailbox(t.Context(), h.ann.ID, "Lists")
	h.must(err)
	if status, body := set("filters", url.Values{"do": {"add"}, "from": {"list@"}, "where": {idText(lists.ID)}, "flag": {"1"}}); status != 200 || !strings.Contains(body, "<strong>list@</strong>") {
		t.Errorf("filter: %d %s", status, body)
	}
	set("filters", url.Values{"do": {"add"}, "subject": {"win"}, "where": {"discard"}})
	set("filters", url.Values{"do": {"up:" + h.ruleKey(1)}})
	filters, err := h.store.Filters(t.Context(), h.ann.ID)
	h.must(err)
	if len(filters) != 2 || filters[0].Subject != "win" || !filters[0].Discard || filters[1].Mailbox != lists.ID || !filters[1].Flag {
		t.Errorf("filters %+v", filters)
	}
	set("filters", url.Values{"do": {"remove:" + h.ruleKey(0)}, "sure": {"1"}})
	set("vacation", url.Values{"do": {"on"}, "subject": {"Away"}, "text": {"Back soon"}, "from": {"2026-12-24"}, "days": {"3"}})
	v, err := h.store.Vacation(t.Context(), h.ann.ID)
	h.must(err)
	if v.Text != "Back soon" || v.Every != 72*time.Hour || v.From.IsZero() || !v.Until.IsZero() {
		t.Errorf("vacation %+v", v)
	}
	h.has(h.page("/mail/settings/vacation"), "Back soon", `value="2026-12-24"`, "Switch off")
	v.From, v.Every = v.From.Add(time.Hour), 84*time.Hour
	h.must(h.store.SetVacation(t.Context(), v))
	set("vacation", url.Values{"text": {"Later"}, "from": {"2026-12-24"}, "days": {"3"}})
	if now, err := h.store.Vacation(t.Context(), h.ann.ID); now.Text != "Later" ||
		!now.From.Equal(v.From) || now.Every != v.Every {
		t.Errorf("untouched times became %+v, %v", now, err)
	}
	set("vacation", url.Values{"do": {"off"}})
	set("folders", url.Values{"do": {"rename:" + idText(lists.ID)}, "name": {"Listen/Go"}})
	h.has(h.page("/mail"), "Listen", "Go")
	for name, test := range map[string]struct {
		tab  string
		form url.Values
	}{"no field": {"filters", url.Values{"do": {"add"}}}, "no filter": {"filters", url.Values{"do": {"remove:9"}}}, "no verb": {"filters", url.Values{}}, "no days": {"vacation", url.Values{"text": {"x"}}},
		"no day": {"vacation", url.Values{"text": {"x"}, "days": {"1"}, "from": {"x"}}}, "long": {"writing", url.Values{"address": {"ann@example.org"}, "signature": {strings.Repeat("x", service.MaxSignature+1)}}},
		"of another": {"writing", url.Values{"address": {"bob@example.org"}, "signature": {"x"}}},
		"INBOX":      {"folders", url.Values{"do": {"delete:" + idText(h.boxes["INBOX"].ID)}}}, "bad name": {"folders", url.Values{"do": {"create"}, "name": {"a*"}}},
		"full": {"folders", url.Values{"do": {"rename:x"}}}} {
		if status, body := set(test.tab, test.form); status != http.StatusUnprocessableEntity || !strings.Contains(body, `role="alert"`) {
			t.Errorf("%s: %d", name, status)
		}
	}
	for _, tab := range []string{"writing", "filters", "vacation", "folders", "keys"} {
		h.page("/mail/settings/" + tab)
	}
	if r, _ := h.get("/mail/settings/nothing"); r.StatusCode != http.StatusNotFound {
		t.Errorf("no tab: %d", r.StatusCode)
	}
}

// A page learns what changed since it was made, and what comes into the inbox.
func TestNews(t *testing.T) {
	h := newHouse(t)
	h.put("INBOX", note1("old", "1", ""))
	state := regexp.MustCompile(`data-state="(\d+)"`).FindStringSubmatch(h.page(h.box("INBOX")))
	if state == nil {
		t.Fatal("the page has no state")
	}
	r, err := h.client.Get(h.url + "/mail/events")
	h.must(err)
	defer r.Body.Close()
	lines := bufio.NewScanner(r.Body)
	event := func() string {
		var text []string
		for lines.Scan() && lines.Text() != "" {
			text = append(text, lines.Text())
		}
		return strings.Join(text, " ")
	}
	id := idText(h.boxes["INBOX"].ID)
	if got := event(); got != `event: state data: "`+state[1]+`"` {
		t.Errorf("at first %s", got)
	}
	h.put("INBOX", note1("new", "2", ""))
	if got := event(); !strings.HasPrefix(got, "event: state") || strings.Contains(got, state[1]) {
		t.Errorf("then %s", got)
	}
	if got := event(); !strings.HasPrefix(got, "event: mail") || !strings.Contains(got, `"from":"Bob","subject":"new","path":"/mail/b/`+id+`/2"`) {
		t.Errorf("what came: %s", got)
	}
}

// The first load of the webmail is small.
func TestSizeOfFirstLoad(t *testing.T) {
	h := newHouse(t)
	for i := range PageSize {
		h.put("INBOX", note1(fmt.Sprintf("A subject as people write them, number %d", i), fmt.Sprintf("%d.a8f3c1@mail.example", i), ""))
	}
	body := h.page(h.box("INBOX"))
	total := zippedSize(t, []byte(body))
	report := fmt.Sprintf("page %d", total)
	for _, found := range regexp.MustCompile(`(?:src|href)="(/assets/[^"#]+)`).FindAllStringSubmatch(body, -1) {
		if strings.Contains(report, found[1]) {
			continue
		}
		size := zippedSize(t, []byte(h.page(found[1])))
		total += size
		report += fmt.Sprintf(", %s %d", found[1], size)
	}
	t.Logf("%d octets: %s", total, report)
	if total > 55_000 {
		t.Errorf("the first load has %d octets: %s", total, report)
	}
}

func zippedSize(t *testing.T, data []byte) int {
	t.Helper()
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	if _, err := w.Write(data); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	return b.Len()
}

// fill puts n messages into the inbox.
func (h *house) fill(n int, text func(int) string) {
	var batch []storage.NewMessage
	for i := range n {
		raw := strings.ReplaceAll(text(i), "\n", "\r\n")
		c, err := h.store.Prepare(h.t.Context(), strings.NewReader(raw))
		h.must(err)
		batch = append(batch, storage.NewMessage{Content: c, Date: h.clock()})
		if len(batch) < 500 && i+1 < n {
			continue
		}
		_, err = h.store.AppendAll(h.t.Context(), h.boxes["INBOX"].ID, batch, 0, 0)
		h.must(err)
		for _, m := range batch {
			m.Content.Close()
		}
		batch = nil
	}
}

// BenchmarkList is a page of 50 messages of a mailbox with 10,000.
func BenchmarkList(b *testing.B) {
	h := newHouse(b)
	h.fill(10_000, func(i int) string {
		refs := ""
		if i%3 == 0 && i > 0 {
			refs = fmt.Sprintf("<%d@x>", i-1)
		}
		return note1("subject", fmt.Sprintf("%d@x", i), refs)
	})
	h.page(h.box("INBOX"))
	for _, path := range []string{h.box("INBOX"), h.box("INBOX") + "?page=100", fmt.Sprintf("%s/%d", h.box("INBOX"), 10_000)} {
		b.Run(strings.ReplaceAll(strings.TrimPrefix(path, "/mail/b/"), "/", "-"), func(b *testing.B) {
			for b.Loop() {
				h.page(path)
			}
		})
	}
}

// A message in the inbox says when its sender is new, and what to beware of; one in Junk says all that spoke against it.
func TestWarnings(t *testing.T) {
	h := newHouse(t)
	c, err := h.store.Prepare(t.Context(), strings.NewReader("From: Ann Bauer <x@evil.example>\r\nSubject: Money\r\n\r\nSend some.\r\n"))
	h.must(err)
	defer c.Close()
	_, err = h.store.Deliver(t.Context(), storage.Delivery{Transaction: [32]byte{1}, Content: c, Received: h.clock(), Recipients: []int64{h.ann.ID},
		Verdicts: []storage.SpamVerdict{{Account: h.ann.ID, Points: 2.5, Probability: 0.92, Action: "accept", Reasons: []storage.SpamReason{
			{Name: "phishing.known-name", Points: 2.3, Text: "it has the name of another"}, {Name: "sender.first", Points: 0.2, Text: "never seen"},
			{Name: "virus.unscanned", Text: "not fully scanned"}}}}})
	h.must(err)
	body := h.page(h.box("INBOX") + "/1")
	h.has(body, "First message from this address", "Be careful with this message", "it has the name of another", "not fully scanned")
	h.hasNot(body, "Spam probability", "never seen")
	quiet := h.put("INBOX", "From: bob@example.org\n\nHello.\n")
	h.hasNot(h.page(fmt.Sprintf("%s/%d", h.box("INBOX"), quiet)), "First message from this address", "Be careful with this message")
}
