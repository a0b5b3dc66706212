package mail

import (
	"cmp"
	"errors"
	"net/http"
	"net/mail"
	"net/url"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
	"trivet/web/mail/richtext"
)

// postedDraft is a draft that came from the compose form.
type postedDraft struct {
	composeForm
	// forked is set if another window has saved, sent or discarded the stored draft meanwhile. The
	// posted text then becomes a draft of its own. orphaned is set if no version is left.
	forked, orphaned bool
	unquoted         bool // the message to be quoted has been deleted
	blank            bool // nothing has been written or attached

	newer    *draft        // the other window's version, if forked and not orphaned
	pictures []string      // of the stored draft, if a form without the editor has changed its text
	inserted *mailTemplate // or nil
}

func (d *postedDraft) close() {
	d.draft.close()
	d.inserted.close()
}

// handleForm saves, sends or discards the draft in the compose form.
func (m *composer) handleForm(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	cleanup, err := parseUpload(r)
	if err != nil {
		return err
	}
	defer cleanup()
	// Somebody else may have logged in since the form was loaded.
	if author := r.PostFormValue("account"); author != "" && parseID(author) != v.Account.ID {
		return web.Refusal(storage.KindDenied, "compose.other-account")
	}
	d, err := m.readForm(r, v)
	if err != nil {
		return err
	}
	defer d.close()
	ctx := r.Context()
	do, argument, _ := strings.Cut(r.PostFormValue("do"), ":")
	posted := d.draftBody
	switch do {
	case "discard":
		return m.discard(w, r, v, d)
	case "send", "later":
		return m.send(w, r, v, d)
	case "remove":
		d.Files = slices.DeleteFunc(slices.Clone(d.Files), func(f draftFile) bool { return f.At == argument })
	case "unquote":
		d.quote = quoted{}
	case "edit-quote":
		err = d.editQuotation()
	case "template":
		err = m.insertTemplate(r, v, d, argument)
	case "unpicture":
		err = m.removePictures(ctx, v, d.draft)
	}
	if err == nil {
		err = d.save(ctx, m.user(v), m.now())
	}
	if err != nil {
		d.draftBody = posted // the form must show all that the stored draft would send
		return m.showUnsaved(w, r, v, d, err)
	}
	if do == "keep" {
		return m.keepTemplate(w, r, v, d, argument == cmp.Or(d.Template, d.Subject))
	}
	return redirect(w, r, d.pathAfter(do))
}

// pathAfter returns the page that shows the saved draft after an action.
func (d *postedDraft) pathAfter(do string) string {
	path := d.Path()
	if do == "autosave" { // the script does not need the conversation
		path += "&alone=1"
	}
	switch {
	case d.forked:
		return withResult(path, "apart")
	case d.unquoted:
		return withResult(path, "unquoted")
	case d.inserted != nil && d.inserted.Bare:
		return withResult(path, "template-bare")
	case do == "keep":
		return withResult(path, "template")
	}
	return path
}

// readForm returns the posted draft, with the stored draft's attachments and the new ones. The
// caller must close it.
func (m *composer) readForm(r *http.Request, v *web.Visit) (*postedDraft, error) {
	field := r.PostFormValue
	d := &postedDraft{composeForm: composeForm{Source: sourceIn(field), Reminded: field("reminded"),
		Back: field("back"), Quoted: parseID(field("quoted")), Carried: field("carried"),
		When: field("when"), Template: oneLine(field("template"))}}
	d.draft = &draft{
		From: mail.Address{Name: v.Account.Name,
			Address: cmp.Or(strings.TrimSpace(field("from")), v.Account.Address)},
		To: field("to"), Cc: field("cc"), Bcc: field("bcc"), Subject: oneLine(field("subject")),
		InReplyTo: oneLine(field("inreplyto")), References: oneLine(field("references")),
		Receipt: field("receipt") != "", draftBody: draftBody{Text: field("text")},
	}
	for _, text := range []string{
		d.From.Address, d.To, d.Cc, d.Bcc, d.Subject, d.InReplyTo, d.References,
	} {
		if len(text) > maxHeader {
			return nil, web.Refusal(storage.KindTooLarge, "mail.problem-long")
		}
	}
	if html := field("html"); html != "" { // without JavaScript there is only the text
		if err := d.setHTML(html); err != nil {
			return nil, err
		}
	}
	identities, err := m.user(v).Identities(r.Context())
	if err != nil {
		return nil, err
	}
	from, err := m.user(v).IdentityFor(r.Context(), identities, d.From.Address)
	if err != nil {
		return nil, err
	}
	if from.Account.ID != 0 {
		d.From = from.From()
	}
	if err := m.addParts(r, v, d); err != nil {
		d.close()
		return nil, err
	}
	d.blank = len(d.Files) == 0 && !strings.Contains(d.HTML, "<img") &&
		oneLine(d.To+d.Cc+d.Bcc+d.Subject+d.Text) == oneLine(identity{from}.signatureText())
	if field("html") != "" || d.blank {
		return d, nil
	}

	if err := m.doEditorsWork(r, v, d, identities, identity{from}); err != nil {
		d.close()
		return nil, err
	}
	return d, nil
}

// addParts adds what the form's text fields do not hold: the quotation and the attachments.
func (m *composer) addParts(r *http.Request, v *web.Visit, d *postedDraft) (err error) {
	if _, err := d.followSource(r.Context(), m.user(v)); err != nil && !isNotFound(err) {
		return err
	}

	if r.PostFormValue("draft") != "" {
		err = d.addStored(r, m.user(v))
	}
	if err == nil && d.source == nil && d.Quoted != 0 {
		err = m.addQuotation(r.Context(), v, d)
	}
	d.Files = append(d.Files, uploadedAttachments(r, "file")...)
	return err
}

// addStored takes the quotation and the attachments from the stored version of the draft. If that is
// gone, it takes them from a newer version with the same Message-ID.
func (d *postedDraft) addStored(r *http.Request, u *service.User) error {
	ctx, ref := r.Context(), parseRef(r.PostFormValue("draft"))
	if drafts, err := u.DraftsMailbox(ctx); err != nil || ref.Mailbox != drafts {
		return cmp.Or(err, web.ErrNotFound)
	}
	stored, err := openLatestDraft(ctx, u, ref, r.PostFormValue("letter"))
	if errors.Is(err, service.ErrNoMessage) {
		d.forked, d.orphaned = true, true
		return nil
	} else if err != nil {
		return err
	}
	if d.forked = stored.stored != ref; !d.forked {
		d.stored, d.ID = ref, stored.ID
	} else {
		d.newer = stored
	}
	d.Files, d.quote, d.source = stored.Files, stored.quote, stored.source
	// Without JavaScript there is no editor. The formatting stays unless the text was changed.
	switch {
	case r.PostFormValue("html") != "":
	case d.hasTextOf(stored):
		d.HTML = stored.HTML
	default:
		d.pictures = richtext.Pictures(stored.HTML)
	}
	return nil
}

func (d *draft) hasTextOf(other *draft) bool {
	return strings.ReplaceAll(d.Text, "\r\n", "\n") == other.Text
}

// discard saves the posted draft and moves it to Trash, so that undoing restores the last keystroke.
// In a full mailbox, it moves the version that was saved last.
func (m *composer) discard(w http.ResponseWriter, r *http.Request, v *web.Visit, d *postedDraft) error {
	ctx, u, result := r.Context(), m.user(v), actionResult{Action: "discarded"}
	if _, err := d.locate(ctx, u); err != nil {
		return err
	}
	if !d.blank {
		if err := d.save(ctx, u, m.now()); err != nil && storage.KindOf(err) != storage.KindOverQuota {
			return m.showUnsaved(w, r, v, d, err)
		}
	}
	if d.Draft() != "" {
		moves, err := u.MoveToUse(ctx, storage.UseTrash, d.stored.Selection())
		if err != nil {
			return m.showUnsaved(w, r, v, d, err)
		}
		for _, moved := range moves {
			d.stored = moved.To.Refs()[0]
			result.Undo = []string{d.parameters().Encode()}
		}
	}
	return redirect(w, r, result.addTo(d.Back))
}

// restore moves a discarded draft back to Drafts and opens it.
func (m *composer) restore(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	q, _ := url.ParseQuery(r.PostFormValue("undo")) // an invalid value names no message
	moves, err := m.user(v).MoveToUse(r.Context(), storage.UseDrafts, parseRef(q.Get("draft")).Selection())
	if err != nil || len(moves) == 0 {
		return cmp.Or(err, error(service.ErrNoMessage))
	}
	q.Set("draft", refName(moves[0].To.Refs()[0]))
	return redirect(w, r, withParameters("/mail/compose", q))
}

// showUnsaved shows the form again after an error, so that no typed text is lost. Uploads that were
// not saved have to be chosen again.
func (m *composer) showUnsaved(
	w http.ResponseWriter, r *http.Request, v *web.Visit, d *postedDraft, err error,
) error {
	status := http.StatusUnprocessableEntity
	switch storage.KindOf(err) {
	case storage.KindNoQuorum, storage.KindUnavailable, storage.KindUnknown:
		status, d.Problem = http.StatusServiceUnavailable, v.T("mail.not-saved")
	default:
		if web.StatusOf(err) == http.StatusInternalServerError {
			m.log.Error("cannot save a draft", "error", err)
			status, err = http.StatusInternalServerError, web.NewPhrase("problem.internal")
		}
		d.Problem, _ = v.Wrong(translate(err))
	}
	if d.forked && d.stored == (service.Ref{}) { // the next attempt looks for its files again
		d.stored, d.ID = parseRef(r.PostFormValue("draft")), r.PostFormValue("letter")
	}
	d.Files = slices.DeleteFunc(d.Files, func(f draftFile) bool { return f.At == "" })
	return m.showForm(w, r, v, &d.composeForm, status)
}
