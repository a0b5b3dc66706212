package mail

import (
	"cmp"
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"net/mail"
	"net/url"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
	"trivet/web/mail/richtext"
)

// composing is the form for writing.
type composing struct {
	Draft      string // names the stored draft; empty: there is none yet
	ID         string // its Message-ID, which stays when it is saved again
	From       string
	Identities []identity
	To         string
	Cc, Bcc    string
	Subject    string
	Text       string
	HTML       string // the same for the editor
	InReplyTo  string
	References string
	Source     string // what it answers or forwards: its name, a colon, and how
	Files      []attached
	Book       []string
	Others     bool // there are more contacts than in Book
	Problem    string
	Refused    bool // it was sent and came back: Problem says why
	Back       string
	Field      string // that Problem is about; empty: none
	Reminded   string // the reminders that were given, and are not given again
	Receipt    bool
	Templates  []string
	Original   *letter // what it answers or forwards
	scheduled  string  // where the draft is shown instead, because it waits for its time
}

// Limit is how large a message may become, in octets.
func (c *composing) Limit() int64 { return MaxUpload }

// More reports whether the fields that are seldom used are to be seen.
func (c *composing) More() bool { return c.Cc != "" || c.Bcc != "" }

// compose shows the form: empty, of a draft, or as an answer.
func (m *composer) compose(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	c := &composing{Back: f.Inbox().Path()}
	q := r.URL.Query()
	own, err := m.senders(r.Context(), v.Account)
	if err != nil {
		return err
	}
	c.Identities = own
	switch {
	case q.Get("draft") != "":
		err = m.openDraft(r, v, f, c, q.Get("draft"))
	case q.Get("reply") != "":
		err = m.answer(r, v, c, q.Get("reply"), own)
	case q.Get("forward") != "":
		err = m.forward(r, v, f, c, q.Get("forward"), own)
	default:
		c.To, c.Subject, c.Text = q.Get("to"), q.Get("subject"), own[0].below()
		readMailto(c, q.Get("mailto"))
		c.sign(own[0])
	}
	if err != nil {
		return err
	}
	if c.scheduled != "" {
		http.Redirect(w, r, c.scheduled, http.StatusSeeOther)
		return nil
	}
	return m.showForm(w, r, v, f, c, http.StatusOK)
}

// sign adds an identity's logo to the signature of a new message.
func (c *composing) sign(from identity) {
	if from.Logo != "" {
		c.HTML = from.withLogo(cmp.Or(c.HTML, richtext.Editable(c.Text)))
	}
}

// original is the message that a form's source names; nil: none, or it is gone.
func (m *composer) original(ctx context.Context, v *web.Visit, source string) (*letter, error) {
	name, _, _ := strings.Cut(source, ":")
	s, _, err := m.readable(ctx, v, name)
	if err != nil {
		return nil, unlessGone(err)
	}
	it, err := m.one(ctx, s.mailbox, s.uids[0], messageFields)
	if err != nil {
		return nil, unlessGone(err)
	}
	var c conversation
	err = m.reader.addLetter(ctx, &c, s.mailbox, &it, true, false)
	return &c.Messages[0], err
}

// readMailto reads what a link to an address says (RFC 6068).
func readMailto(c *composing, target string) {
	to, query, _ := strings.Cut(strings.TrimPrefix(target, "mailto:"), "?")
	if unescaped, err := url.PathUnescape(to); err == nil && unescaped != "" {
		c.To = unescaped
	}
	fields, err := url.ParseQuery(strings.ReplaceAll(query, "+", "%2B")) // a plus is no space here
	if err != nil {
		return
	}
	c.To = strings.Trim(c.To+", "+oneLine(fields.Get("to")), ", ")
	for name, into := range map[string]*string{"cc": &c.Cc, "bcc": &c.Bcc, "subject": &c.Subject} {
		if value := fields.Get(name); value != "" {
			*into = oneLine(value)
		}
	}
	if body := fields.Get("body"); body != "" {
		c.Text = body + c.Text
	}
}

func (m *composer) showForm(w http.ResponseWriter, r *http.Request, v *web.Visit, f *frame, c *composing, status int) error {
	var err error
	if c.Original, err = m.original(r.Context(), v, c.Source); err != nil {
		return err
	}
	c.Templates, err = m.store.SnippetNames(r.Context(), v.Account.ID, snippetTemplate)
	if err != nil {
		return err
	}
	if c.Identities == nil {
		if c.Identities, err = m.senders(r.Context(), v.Account); err != nil {
			return err
		}
	}
	if c.From == "" {
		c.From = c.Identities[0].Address
	}
	if !slices.ContainsFunc(c.Identities, func(i identity) bool { return i.Address == c.From }) {
		c.Identities = append(c.Identities, identity{Address: c.From})
	}
	if c.HTML == "" {
		c.HTML = richtext.Editable(c.Text)
	}
	book, err := m.book.contacts(r.Context(), v.Account.ID, f.With(storage.UseSent).ID)
	if err != nil {
		return err
	}
	c.Others = len(book) > bookEntries
	for _, p := range book[:min(len(book), bookEntries)] {
		c.Book = append(c.Book, p.Typed())
	}
	f.Compose, f.Problem = c, c.Problem
	title := "mail.compose"
	if c.Subject != "" {
		title = c.Subject
	}
	return m.render(w, r, v, f, title, status)
}

// openDraft goes on with a draft.
func (m *composer) openDraft(r *http.Request, v *web.Visit, f *frame, c *composing, name string) error {
	s, err := m.ownMessage(r.Context(), v, name)
	if err != nil {
		return err
	}
	d, body, err := m.readDraft(r.Context(), s.mailbox, s.uids[0])
	if err != nil {
		return err
	}
	defer body.Close()
	c.Draft, c.From, c.To, c.Cc, c.Bcc, c.Subject = name, d.From.Address, d.To, d.Cc, d.Bcc, d.Subject
	c.ID, c.Text, c.HTML, c.InReplyTo, c.References, c.Files, c.Source = d.ID, d.Text, d.HTML, d.InReplyTo, d.References, d.Files, r.URL.Query().Get("source")
	c.Receipt = d.Receipt
	waiting, err := m.store.Outbox(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	for _, o := range waiting {
		if o.Mailbox != s.mailbox || o.UID != s.uids[0] {
			continue
		}
		if o.Problem == "" && o.Due.After(m.now().Add(UndoTime)) { // a look does not cancel it
			c.scheduled = boxPath(o.Mailbox) + "/" + idText(int64(o.UID))
			return nil
		}
		if o.SourceUID != 0 {
			c.Source = messageName(o.SourceMailbox, o.SourceUID) + ":" + strings.TrimPrefix(o.SourceFlag, `\`)
		}
		c.Problem, c.Refused = o.Problem, o.Problem != ""
		// Who opens it goes on writing: it is not sent behind their back.
		if err := m.store.RecallOutbox(r.Context(), v.Account.ID, o.ID); err != nil && storage.KindOf(err) != storage.KindNotFound {
			return err
		}
	}
	f.Current = s.mailbox
	return nil
}

// formMemory is how much of a form is kept in memory, in octets; files beyond it go to disk.
const formMemory = 4 << 20

// parseUpload reads a form that may have files; done removes those that went to disk.
func parseUpload(r *http.Request) (done func() error, err error) {
	if err := r.ParseForm(); err != nil {
		return nil, err
	}
	if err = r.ParseMultipartForm(formMemory); errors.Is(err, http.ErrNotMultipart) {
		r.MultipartForm, err = &multipart.Form{}, nil
	}
	return r.MultipartForm.RemoveAll, err
}

// uploaded are the files in a field of such a form.
func uploaded(r *http.Request, field string) (files []attached) {
	for _, h := range r.MultipartForm.File[field] {
		if h.Size > 0 {
			files = append(files, newFile(h))
		}
	}
	return files
}

// write answers the form: it saves, attaches, sends or throws away.
func (m *composer) write(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	done, err := parseUpload(r)
	if err != nil {
		return err
	}
	defer done()
	f, err := m.newFrame(r, v)
	if err != nil {
		return err
	}
	drafts, err := m.forUse(r.Context(), f, v.Account.ID, storage.UseDrafts)
	if err != nil {
		return err
	}
	d, old, body, err := m.fromForm(r, v, drafts)
	if body != nil {
		defer body.Close()
	}
	if err != nil {
		return err
	}
	do, argument, _ := strings.Cut(r.PostFormValue("do"), ":")
	switch do {
	case "discard":
		if old != 0 {
			err = m.remove(r.Context(), []selection{{drafts, []uint32{old}}}, &did{})
		}
		if err == nil {
			http.Redirect(w, r, did{What: "discarded"}.put(f.Inbox().Path()), http.StatusSeeOther)
		}
		return err
	case "send", "later":
		return m.send(w, r, v, f, d, drafts, old)
	case "remove":
		d.Files = slices.DeleteFunc(d.Files, func(a attached) bool { return a.At == argument })
	case "template":
		err = m.insertTemplate(r.Context(), v, d, argument)
	case "keep":
		err = m.keepTemplate(r.Context(), v, d, r.PostFormValue("template"))
	}
	if err != nil {
		return m.notSaved(w, r, v, f, d, err)
	}
	uid, err := m.save(r.Context(), drafts, d, old)
	if err != nil {
		return m.notSaved(w, r, v, f, d, err)
	}
	path := draftPath(messageName(drafts, uid), r.PostFormValue("source"))
	if do == "keep" {
		path = did{What: "template"}.put(path)
	}
	if d.Apart {
		path = did{What: "apart"}.put(path)
	}
	http.Redirect(w, r, path, http.StatusSeeOther)
	return nil
}

func draftPath(name, source string) string {
	path := "/mail/compose?draft=" + name
	if source != "" {
		path += "&source=" + url.QueryEscape(source)
	}
	return path
}

// fromForm reads what was typed, with the files of the stored draft and the new ones.
func (m *composer) fromForm(r *http.Request, v *web.Visit, drafts int64) (d *draft, old uint32, body *storage.Body, err error) {
	d = &draft{From: mail.Address{Name: v.Account.Name, Address: strings.TrimSpace(r.PostFormValue("from"))}, To: r.PostFormValue("to"), Cc: r.PostFormValue("cc"),
		Bcc: r.PostFormValue("bcc"), Subject: oneLine(r.PostFormValue("subject")), Text: r.PostFormValue("text"),
		InReplyTo: oneLine(r.PostFormValue("inreplyto")), References: oneLine(r.PostFormValue("references")), Date: m.now()}
	if d.From.Address == "" {
		d.From.Address = v.Account.Address
	}
	for _, field := range []string{d.To, d.Cc, d.Bcc, d.Subject, d.References, d.InReplyTo, d.From.Address} {
		if len(field) > maxHeader {
			return d, 0, nil, web.Refusal(storage.KindTooLarge, "mail.problem-long")
		}
	}
	if written := r.PostFormValue("html"); written != "" { // the editor's; without script there is only the text
		if err := d.setHTML(written); err != nil {
			return d, 0, nil, err
		}
	}
	own, err := m.senders(r.Context(), v.Account)
	if err != nil {
		return d, 0, nil, err
	}
	for _, i := range own {
		if i.Address == d.From.Address {
			d.From = i.author()
		}
	}
	d.ID, d.Receipt = newMessageID(d.From.Address), r.PostFormValue("receipt") != ""
	if name := r.PostFormValue("draft"); name != "" {
		s, err := m.ownMessage(r.Context(), v, name)
		if err != nil || s.mailbox != drafts {
			return d, 0, nil, web.ErrNotFound
		}
		stored, b, err := m.readDraft(r.Context(), s.mailbox, s.uids[0])
		switch {
		case err == nil:
			old, body, d.Files, d.ID = s.uids[0], b, stored.Files, cmp.Or(stored.ID, d.ID)
		case storage.KindOf(err) != storage.KindNotFound:
			return d, 0, nil, err
		default: // another window saved it, or sent it: what was typed here becomes a draft of its own, with the same files
			d.Apart = true
			if body, d.Files, err = m.filesElsewhere(r.Context(), drafts, r.PostFormValue("letter")); err != nil {
				return d, 0, nil, err
			}
			d.Gone = body == nil
		}
	}
	d.Files = append(d.Files, uploaded(r, "file")...)
	return d, old, body, nil
}

// filesElsewhere are the files of the draft with a Message-ID, wherever in the mailbox it is now.
func (m *composer) filesElsewhere(ctx context.Context, drafts int64, id string) (*storage.Body, []attached, error) {
	view, err := m.store.Select(ctx, drafts)
	if err != nil || id == "" || len(view.UIDs) == 0 {
		return nil, nil, err
	}
	const lately = 100 // drafts that are looked at
	uids := view.UIDs[max(0, len(view.UIDs)-lately):]
	items, err := m.store.Items(ctx, drafts, ranges(uids), storage.FieldEnvelope, len(uids))
	if err != nil {
		return nil, nil, err
	}
	for _, it := range slices.Backward(items) {
		if e, err := message.ParseEnvelope(it.Envelope); err != nil || e.MessageID != id {
			continue
		}
		d, body, err := m.readDraft(ctx, drafts, it.UID)
		if err != nil {
			return nil, nil, err
		}
		return body, d.Files, nil
	}
	return nil, nil, nil
}

func newFile(h *multipart.FileHeader) attached {
	name := cleanName(h.Filename)
	if name == "" {
		name = "file"
	}
	return attached{Name: fileName(name), Type: h.Header.Get("Content-Type"), Size: h.Size, open: func() (io.ReadCloser, error) { return h.Open() }}
}

// send puts a message into the outbox, or shows the form again and says what is wrong.
func (m *composer) send(w http.ResponseWriter, r *http.Request, v *web.Visit, f *frame, d *draft, drafts int64, old uint32) error {
	due, objection := m.review(r, v, d)
	uid, err := m.save(r.Context(), drafts, d, old)
	if err != nil {
		return m.notSaved(w, r, v, f, d, err)
	}
	if objection.text != "" {
		c := again(r, f, d, objection.text)
		c.Field, c.Reminded = objection.field, c.Reminded+objection.reminder
		c.Draft, c.Files = messageName(drafts, uid), d.Files
		for i := range c.Files {
			c.Files[i].At = numberOf("", i+1)
		}
		return m.showForm(w, r, v, f, c, http.StatusUnprocessableEntity)
	}
	o := storage.Outgoing{Account: v.Account.ID, Mailbox: drafts, UID: uid, Due: due}
	back := f.Inbox().Path()
	if source, flag, ok := strings.Cut(r.PostFormValue("source"), ":"); ok {
		if s, _, err := m.readable(r.Context(), v, source); err == nil &&
			(flag == "Answered" || flag == "$Forwarded") {
			o.SourceMailbox, o.SourceUID, o.SourceFlag = s.mailbox, s.uids[0], flag
			back = boxPath(s.mailbox)
		}
	}
	id, err := m.store.PutOutbox(r.Context(), o)
	if err != nil {
		r.PostForm.Set("draft", messageName(drafts, uid))
		return m.notSaved(w, r, v, f, d, err)
	}
	done := did{What: "sent", Sent: id}
	if d.Date.Equal(due) {
		done.What, done.Until = "scheduled", due
	}
	http.Redirect(w, r, done.put(back), http.StatusSeeOther)
	return nil
}

// again is the form with what was typed, and what is wrong.
func again(r *http.Request, f *frame, d *draft, problem string) *composing {
	return &composing{ID: d.ID, From: d.From.Address, To: d.To, Cc: d.Cc, Bcc: d.Bcc, Subject: d.Subject, Text: d.Text, HTML: d.HTML, InReplyTo: d.InReplyTo,
		References: d.References, Source: r.PostFormValue("source"), Problem: problem,
		Back: f.Inbox().Path(), Receipt: d.Receipt, Reminded: r.PostFormValue("reminded")}
}

// notSaved shows the form again when there is no majority or no room to save it: nothing that was typed is lost. New files have to be
// chosen again.
func (m *composer) notSaved(w http.ResponseWriter, r *http.Request, v *web.Visit, f *frame, d *draft, err error) error {
	status, problem := http.StatusServiceUnavailable, v.T("mail.not-saved")
	switch storage.KindOf(err) {
	case storage.KindNoQuorum, storage.KindUnavailable, storage.KindUnknown:
	case storage.KindInvalid, storage.KindOverQuota, storage.KindTooLarge, storage.KindDiskFull:
		status = http.StatusUnprocessableEntity
		problem, _ = v.Wrong(err)
	default:
		return err
	}
	c := again(r, f, d, problem)
	c.Draft = r.PostFormValue("draft")
	return m.showForm(w, r, v, f, c, status)
}

// recall takes a message back that was about to be sent, and goes on writing it.
func (m *composer) recall(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	o, err := m.takeBack(r.Context(), v, number(r.PathValue("id")))
	if err != nil {
		return err
	}
	source := ""
	if o.SourceUID != 0 {
		source = messageName(o.SourceMailbox, o.SourceUID) + ":" + o.SourceFlag
	}
	draft := draftPath(messageName(o.Mailbox, o.UID), source)
	http.Redirect(w, r, did{What: "recalled"}.put(draft), http.StatusSeeOther)
	return nil
}

// takeBack makes a message of the visitor's outbox a plain draft again.
func (m *composer) takeBack(ctx context.Context, v *web.Visit, id int64) (storage.Outgoing, error) {
	waiting, err := m.store.Outbox(ctx, v.Account.ID)
	for _, o := range waiting {
		if o.ID == id {
			return o, m.store.RecallOutbox(ctx, v.Account.ID, id)
		}
	}
	return storage.Outgoing{}, cmp.Or(err, web.Refusal(storage.KindNotFound, "mail.problem-sent"))
}

// tidied answers the editor: HTML from elsewhere, as it may be pasted.
func (m *composer) tidied(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
	if err := r.ParseForm(); err != nil {
		return err
	}
	if !richtext.Fits(r.PostFormValue("html")) {
		return web.Refusal(storage.KindTooLarge, "mail.problem-text")
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, richtext.Tidy(r.PostFormValue("html"))) // fails only when the client has gone away
	return nil
}
