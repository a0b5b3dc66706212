package mail

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/mail"
	"net/url"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/internal/chips"
	"trivet/web/mail/richtext"
)

// maxSuggestions is how many addresses the form includes for completion.
const maxSuggestions = 300

// composeForm is the page on which a draft is written.
type composeForm struct {
	*draft
	Source   string // the message that is answered or forwarded; see sourceName
	Quoted   int64  // the id of that message's content, until the draft is saved
	Back     string // the page that follows the form; see locate
	Problem  string
	Field    string // the field that Problem is about, if any
	Refused  bool   // the reason why an earlier attempt to send failed
	Reminded string // the reminders that were shown, and are not shown again
	Carried  string // carriedFiles or carriedMessage, while a forward has files and no stored draft
	When     string // the typed time for sending
	Template string // the typed name for a template
	Replaces bool   // Problem asks whether to replace that template
	Other    string // the path of the version that another window has saved, if Problem is about that

	// showForm fills the rest.
	Identities  []identity
	MaskNotes   map[string]string // by address
	Suggestions []string          // the most frequent addresses
	Templates   []string
	FileRoom    int64 // see roomForFiles

	addedCc string // the recipients that a reply to all adds to the stored draft
}

// Draft returns the name of the stored draft, or "" if it has not been saved.
func (c *composeForm) Draft() string {
	if c.stored == (service.Ref{}) {
		return ""
	}
	return refName(c.stored)
}

// Once returns a new value for the hidden field that tells this form from all others; see [sendingID].
func (*composeForm) Once() string { return rand.Text() }

// Path returns the URL of the stored draft.
func (c *composeForm) Path() string { return withParameters("/mail/compose", c.parameters()) }

// parameters returns the query of Path. The Message-ID finds the draft after it was saved again.
func (c *composeForm) parameters() url.Values {
	parameters := url.Values{"draft": {c.Draft()}, "id": {c.ID}, "back": {c.Back}}
	maps.Copy(parameters, c.SourceFields())
	return parameters
}

// Key identifies the form, which is not replaced by another with the same key. It stays when the source is moved.
func (c *composeForm) Key() string {
	_, unplaced, _ := strings.Cut(c.Source, ":")
	return "write" + cmp.Or(c.Draft(), unplaced+c.To+c.Cc) + c.addedCc
}

// addressField is the data for the template of To, Cc or Bcc.
type addressField struct {
	Name, Label, Value string
}

// AddressFields returns To, Cc and Bcc.
func (c *composeForm) AddressFields() []addressField {
	return []addressField{{"to", "mail.to", c.To}, {"cc", "mail.cc-field", c.Cc},
		{"bcc", "mail.bcc", c.Bcc}}
}

// Chips returns the field's recipients as JSON.
func (f addressField) Chips() (string, error) {
	list, err := chips.JSON(f.Value, func(a mail.Address) string { return person(a).Typed() })
	return string(list), err
}

// Limit returns how many bytes of files can be attached at once.
func (c *composeForm) Limit() int64 { return min(c.FileRoom, MaxUpload) }

// roomForFiles returns how many bytes of files fit into a message. Base64 with its line ends leaves
// 73% of the size limit, and 1% is kept for the header and the text.
func (m *composer) roomForFiles() int64 { return m.mail.MaxMessageSize() / 100 * 72 }

// ShowCopies reports whether Cc and Bcc are visible from the start.
func (c *composeForm) ShowCopies() bool { return c.Cc != "" || c.Bcc != "" }

func draftPath(ref service.Ref, source string) string {
	path := "/mail/compose?draft=" + refName(ref)
	if source != "" {
		path += "&" + sourceFields(source).Encode()
	}
	return path
}

// compose shows the form for a new message, a draft, a reply or a forward.
func (m *composer) compose(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	q := r.URL.Query()
	if q.Get("draft") != "" {
		return m.editDraft(w, r, v)
	}
	identities, err := m.user(v).Identities(r.Context())
	if err != nil {
		return err
	}
	var c *composeForm
	switch {
	case q.Get("reply") != "":
		return m.reply(w, r, v, identities)
	case q.Get("forward") != "":
		c, err = m.forwardForm(r, v, identities)
	default:
		c, err = m.newForm(r, v, identities)
	}
	if err != nil {
		return err
	}
	return m.showForm(w, r, v, c, http.StatusOK)
}

// newForm begins a message. One about another, such as a request to unsubscribe, has the author of a reply.
func (m *composer) newForm(r *http.Request, v *web.Visit, identities service.Identities) (*composeForm, error) {
	q, from := r.URL.Query(), identity{identities[0]}
	if q.Has("about") {
		source, err := m.user(v).Open(r.Context(), parseRef(q.Get("about")))
		if err != nil {
			return nil, err
		}
		defer source.Close()

		reply, err := m.user(v).Reply(r.Context(), source, identities)
		if err != nil {
			return nil, err
		}
		from.Identity = reply.From
	}

	c := &composeForm{draft: &draft{To: q.Get("to"), Subject: q.Get("subject")}}
	c.Text = from.signatureText()
	c.applyMailto(q.Get("mailto"))
	c.setSender(from)
	return c, nil
}

// editDraft shows the form for a stored draft.
func (m *composer) editDraft(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx, u, q := r.Context(), m.user(v), r.URL.Query()
	d, err := openLatestDraft(ctx, u, parseRef(q.Get("draft")), q.Get("id"))
	if err != nil {
		return err
	}
	defer d.close()
	c, ref := &composeForm{draft: d, Source: sourceIn(q.Get), Back: q.Get("back")}, d.stored
	if _, err = c.followSource(ctx, u); isNotFound(err) {
		c.Source, err = d.findSource(ctx, u)
	}
	if err != nil {
		return err
	}
	outbox, err := u.Outbox(ctx, ref.Mailbox)
	if err != nil {
		return err
	}
	if entry, waiting := outbox[ref.UID]; waiting {
		return m.editWaiting(w, r, v, c, entry)
	}
	return m.showForm(w, r, v, c, http.StatusOK)
}

// editWaiting opens a draft that is in the outbox. One that is about to be sent is recalled, so that it does
// not leave while it is edited, and the page says so. One that is scheduled for later is only displayed.
func (m *composer) editWaiting(
	w http.ResponseWriter, r *http.Request, v *web.Visit, c *composeForm, entry storage.Outgoing,
) error {
	c.Source = cmp.Or(sourceOf(entry), c.Source)
	c.Problem, c.Refused = entry.Problem, entry.Problem != ""
	outdated := c.Draft() != r.URL.Query().Get("draft") // an old URL must not stop the message
	if !c.Refused && (outdated || !askedByPerson(r) || entry.Due.After(m.now().Add(UndoTime))) {
		return redirect(w, r, messagePath(c.stored))
	}

	_, err := m.user(v).Recall(r.Context(), entry.ID)
	switch {
	case err != nil && !errors.Is(err, service.ErrAlreadySent):
		return err
	case c.Refused:
		return m.showForm(w, r, v, c, http.StatusOK)
	case err != nil: // sending has begun, or another request has recalled it
		return redirect(w, r, messagePath(c.stored))
	}
	return redirect(w, r, withResult(c.Path(), "recalled"))
}

// applyMailto fills the draft from a mailto URL (RFC 6068).
func (d *draft) applyMailto(target string) {
	if scheme, rest, _ := strings.Cut(target, ":"); strings.EqualFold(scheme, "mailto") {
		target = rest
	}

	to, query, _ := strings.Cut(target, "?")
	if unescaped, err := url.PathUnescape(to); err == nil && unescaped != "" {
		d.To = unescaped
	}
	written, err := url.ParseQuery(strings.NewReplacer("+", "%2B", ";", "%3B").Replace(query)) // both are plain text here
	if err != nil {
		return
	}

	fields := url.Values{}
	for _, name := range slices.Sorted(maps.Keys(written)) {
		fields.Set(strings.ToLower(name), written.Get(name))
	}
	d.To = strings.Trim(d.To+", "+oneLine(fields.Get("to")), ", ")
	for name, into := range map[string]*string{"cc": &d.Cc, "bcc": &d.Bcc, "subject": &d.Subject} {
		if value := fields.Get(name); value != "" {
			*into = oneLine(value)
		}
	}
	d.Text = fields.Get("body") + d.Text
}

func (m *composer) showForm(
	w http.ResponseWriter, r *http.Request, v *web.Visit, c *composeForm, status int,
) error {
	p, err := m.pageAround(r, v, c)
	if err != nil {
		return err
	}
	if err := m.addChoices(r.Context(), v, c); err != nil {
		return err
	}
	c.FileRoom = m.roomForFiles()
	p.Compose = c
	if p.Thread == nil {
		p.Current = c.stored.Mailbox
	}
	return m.render(w, r, v, p, cmp.Or(c.Subject, "mail.compose"), status)
}

// addChoices adds the senders, templates and recipients that the form offers.
func (m *composer) addChoices(ctx context.Context, v *web.Visit, c *composeForm) error {
	identities, err := m.user(v).Identities(ctx)
	if err != nil {
		return err
	}
	from, err := m.user(v).IdentityFor(ctx, identities, cmp.Or(c.From.Address, v.Account.Address))
	if err != nil {
		return err
	}
	if !identities.Has(from.Address) {
		identities = append(identities, from)
	}
	c.From.Address, c.Identities = from.Address, identityViews(identities)
	if c.MaskNotes, err = m.user(v).MaskNotes(ctx); err != nil {
		return err
	}
	if c.Templates, err = m.store.SnippetNames(ctx, v.Account.ID, snippetTemplate); err != nil {
		return err
	}
	book, err := m.completions(ctx, v)
	for _, p := range book[:min(len(book), maxSuggestions)] {
		c.Suggestions = append(c.Suggestions, p.Typed())
	}
	return err
}

// splitRecipients returns the chips for typed or pasted text.
func (m *composer) splitRecipients(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
	if err := r.ParseForm(); err != nil {
		return err
	}
	list, err := addressField{Value: r.PostFormValue("text")}.Chips()
	if err == nil {
		w.Header().Set("Content-Type", "application/json")
		_, _ = io.WriteString(w, list) // fails only when the client has gone away
	}
	return err
}

// tidy returns HTML from another program in the form in which the editor may paste it.
func (m *composer) tidy(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
	if err := r.ParseForm(); err != nil {
		return err
	}
	html := r.PostFormValue("html")
	if !richtext.Fits(html) {
		return web.Refusal(storage.KindTooLarge, "mail.problem-text")
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if err := reserveForForm(r); err != nil {
		return err
	}

	tidy, whole := richtext.Paste(html)
	if !whole {
		w.Header().Set("Trivet-Omitted", "1")
	}
	_, _ = io.WriteString(w, tidy) // fails only when the client has gone away
	return nil
}
