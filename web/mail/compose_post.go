package mail

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/mail"
	"slices"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

// postedDraft is a draft that came from the compose form.
type postedDraft struct {
	composeForm
	// forked is set if another window has saved, sent or discarded the stored draft meanwhile. The
	// posted text then becomes a draft of its own. orphaned is set if no version is left.
	forked, orphaned bool
}

// handleForm saves, sends or discards the draft in the compose form.
func (m *composer) handleForm(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	cleanup, err := parseUpload(r)
	if err != nil {
		return err
	}
	defer cleanup()
	d, err := m.readForm(r, v)
	if err != nil {
		return err
	}
	defer d.close()
	ctx := r.Context()
	do, argument, _ := strings.Cut(r.PostFormValue("do"), ":")
	switch do {
	case "discard":
		return m.discard(w, r, v, d.stored)
	case "send", "later":
		return m.send(w, r, v, d)
	case "remove":
		d.Files = slices.DeleteFunc(d.Files, func(f draftFile) bool { return f.At == argument })
	case "template":
		err = m.insertTemplate(ctx, v, d.draft, argument)
	case "keep":
		err = m.saveTemplate(ctx, v, d.draft, r.PostFormValue("template"))
	}
	if err == nil {
		err = d.save(ctx, m.user(v), m.now())
	}
	if err != nil {
		return m.showUnsaved(w, r, v, d, err)
	}
	path := draftPath(d.stored, d.Source)
	if d.forked {
		path = withResult(path, "apart")
	} else if do == "keep" {
		path = withResult(path, "template")
	}
	return redirect(w, r, path)
}

// readForm returns the posted draft, with the stored draft's attachments and the new ones. The
// caller must close it.
func (m *composer) readForm(r *http.Request, v *web.Visit) (*postedDraft, error) {
	field := r.PostFormValue
	d := &postedDraft{composeForm: composeForm{Source: field("source"), Reminded: field("reminded")}}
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
	if from, found := identities.Find(d.From.Address); found {
		d.From = from.From()
	}
	if name := field("draft"); name != "" {
		if err := d.addStored(r.Context(), m.user(v), parseRef(name), field("letter")); err != nil {
			return nil, err
		}
	}
	d.Files = append(d.Files, uploadedAttachments(r, "file")...)
	return d, nil
}

// addStored takes the attachments from the stored version of the draft. If that is gone, it takes
// them from a newer version with the same Message-ID.
func (d *postedDraft) addStored(
	ctx context.Context, u *service.User, ref service.Ref, messageID string,
) error {
	if drafts, err := u.DraftsMailbox(ctx); err != nil || ref.Mailbox != drafts {
		return cmp.Or(err, web.ErrNotFound)
	}
	stored, err := openDraft(ctx, u, ref)
	if err == nil {
		d.stored, d.ID = ref, stored.ID
	} else if d.forked = isNotFound(err); d.forked {
		if ref, err = u.FindDraft(ctx, messageID); err == nil {
			stored, err = openDraft(ctx, u, ref)
		}
	}
	if d.orphaned = errors.Is(err, service.ErrNoMessage); d.orphaned {
		return nil
	} else if err != nil {
		return err
	}
	d.Files, d.source = stored.Files, stored.source
	return nil
}

func (m *composer) discard(
	w http.ResponseWriter, r *http.Request, v *web.Visit, stored service.Ref,
) error {
	if stored != (service.Ref{}) {
		if _, err := m.user(v).Delete(r.Context(), stored.Selection()); err != nil {
			return err
		}
	}
	folders, err := m.folders(r.Context(), v)
	if err != nil {
		return err
	}
	return redirect(w, r, withResult(folders.inbox().Path(), "discarded"))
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
	case storage.KindInvalid, storage.KindOverQuota, storage.KindTooLarge, storage.KindDiskFull:
		d.Problem, _ = v.Wrong(err)
	default:
		return err
	}
	if d.forked && d.stored == (service.Ref{}) { // the next attempt looks for its files again
		d.stored, d.ID = parseRef(r.PostFormValue("draft")), r.PostFormValue("letter")
	}
	d.Files = slices.DeleteFunc(d.Files, func(f draftFile) bool { return f.At == "" })
	return m.showForm(w, r, v, &d.composeForm, status)
}
