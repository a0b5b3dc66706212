package mail

import (
	"context"
	"errors"
	"net/http"
	"net/mail"
	"regexp"
	"slices"
	"strings"
	"time"

	"trivet/format/recipient"
	service "trivet/internal/mail"
	"trivet/internal/mail/submit"
	"trivet/web"
)

// submitTime limits how long a saved draft may take to enter the outbox.
const submitTime = time.Minute

// objection says why a message is not sent. The zero value means that it can be.
type objection struct {
	field, text string // the text is shown at that field of the form
	reminder    string // set if sending again overrules the objection
}

// send saves a draft and puts it into the outbox, or shows the form again with an objection.
func (m *composer) send(w http.ResponseWriter, r *http.Request, v *web.Visit, d *postedDraft) error {
	ctx, u := r.Context(), m.user(v)
	id, err := sendingID(r)
	if err != nil {
		return err
	}
	if _, err := d.locate(ctx, u); err != nil {
		return m.showUnsaved(w, r, v, d, err)
	}

	earlier, err := u.Submitted(ctx, id)
	if err != nil {
		return m.showUnsaved(w, r, v, d, err)
	}
	if earlier != nil {
		return redirect(w, r, m.repeatResult(earlier).addTo(d.Back))
	}

	scheduled, o := m.review(r, v, d)
	date, due, result := m.now(), m.now().Add(UndoTime), actionResult{Action: "sent"}
	if !scheduled.IsZero() {
		date, due, result = scheduled, scheduled, actionResult{Action: "scheduled", Until: scheduled}
	}
	storedID := d.ID
	if id != "" && o.text == "" {
		d.ID = id.At(d.From.Address)
	}
	if err := d.save(ctx, u, date); err != nil {
		d.ID = storedID
		return m.showUnsaved(w, r, v, d, err)
	}

	// A double click aborts the first request. That must leave neither a draft nor a second message.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), submitTime)
	defer cancel()
	submission := service.Submission{Draft: d.stored, Due: due}
	source, mark := parseSource(d.Source)
	if mark == service.MarkAnswered || mark == service.MarkForwarded {
		submission.Source, submission.Mark = source, mark
	}
	if o.text == "" {
		result.OutboxID, err = u.Submit(ctx, submission)
	}
	if errors.Is(err, submit.ErrTooLarge) {
		o = objection{field: "file", text: "mail.files-large"} // the template adds the limit
	} else if _, refused := errors.AsType[*submit.Error](err); refused {
		o = d.objectionTo(v, err)
	} else if err != nil {
		return m.showUnsaved(w, r, v, d, err)
	}
	if o.text != "" {
		d.Problem, d.Field, d.Reminded = o.text, o.field, d.Reminded+o.reminder
		return m.showForm(w, r, v, &d.composeForm, http.StatusUnprocessableEntity)
	}

	if earlier := u.WithdrawRepeat(ctx, id, result.OutboxID); earlier != nil {
		result = m.repeatResult(earlier)
	}
	return redirect(w, r, result.addTo(d.Back))
}

// review checks a draft before it is sent. It returns the time that the user has chosen, if any.
func (m *composer) review(
	r *http.Request, v *web.Visit, d *postedDraft,
) (scheduled time.Time, o objection) {
	if d.orphaned { // it would be sent twice, or without the files that its form shows
		return time.Time{}, objection{text: v.T("mail.did-apart")}
	}
	if m.changedElsewhere(r, v, d) {
		d.Other = (&composeForm{draft: d.newer, Source: d.Source, Back: d.Back}).Path()
		return time.Time{}, objection{text: v.T("compose.changed-elsewhere")}
	}
	if d.unquoted {
		return time.Time{}, objection{text: v.T("mail.did-unquoted")}
	}
	if do, preset, _ := strings.Cut(r.PostFormValue("do"), ":"); do == "later" {
		var err error
		if scheduled, err = m.postedTime(r, v, preset); err != nil {
			return time.Time{}, objection{text: v.T("mail.problem-time")}
		}
	}
	o = m.checkEnvelope(r.Context(), v, d.draft)
	// Nobody would see a reminder for a form that was queued while offline.
	if o.text == "" && r.PostForm.Has("reminded") && !r.PostForm.Has("queued") {
		o = d.reminder(v)
	}
	return scheduled, o
}

// checkEnvelope checks the sender and the recipients of a draft.
func (m *composer) checkEnvelope(ctx context.Context, v *web.Visit, d *draft) objection {
	to, err := service.ParseRecipients(d.To, d.Cc, d.Bcc)
	if err == nil {
		err = m.user(v).CheckEnvelope(ctx, d.From.Address, to)
	}
	if err == nil {
		return objection{}
	}
	return d.objectionTo(v, err)
}

// objectionTo explains an error about the draft's envelope.
func (d *draft) objectionTo(v *web.Visit, err error) objection {
	if invalid, ok := errors.AsType[*recipient.Error](err); ok {
		return objection{field: d.fieldOf(""), text: v.T("mail.problem-address", oneLine(invalid.Text))}
	}
	if refusal, ok := errors.AsType[*submit.Error](err); ok {
		return objection{field: d.fieldOf(refusal.Recipient), text: refusalText(v, err)}
	}
	switch {
	case errors.Is(err, service.ErrNoRecipients):
		return objection{field: "to", text: v.T("mail.problem-nobody")}
	case errors.Is(err, service.ErrTooManyRecipients):
		return objection{field: "to", text: v.T("mail.problem-many", MaxRecipients)}
	}
	return objection{text: refusalText(v, err)}
}

// fieldOf returns the name of the first field that is malformed or has an address, or "".
func (d *draft) fieldOf(address string) string {
	for _, f := range []struct{ name, text string }{{"to", d.To}, {"cc", d.Cc}, {"bcc", d.Bcc}} {
		list, err := recipient.Parse(f.text)
		if err != nil ||
			slices.ContainsFunc(list, func(a *mail.Address) bool { return a.Address == address }) {
			return f.name
		}
	}
	return ""
}

// reminder returns something that the author has probably forgotten, once.
func (c *composeForm) reminder(v *web.Visit) objection {
	switch {
	case c.Subject == "" && !strings.Contains(c.Reminded, "subject"):
		return objection{"subject", v.T("mail.remind-subject"), " subject"}
	case len(c.Files) == 0 && !strings.Contains(c.Reminded, "file") && mentionsFile(c.Text):
		return objection{"file", v.T("mail.remind-file"), " file"}
	}
	return objection{}
}

// fileWords announce an attachment. People also write in other languages than that of their pages.
var fileWords = regexp.MustCompile(`(?i)\b(?:attach(?:ed|ing|ments?)\b|enclosed|anbei|anhang|` +
	`anhänge\b|angehängt|beigefügt|ci-joint|pièces? jointe|adjunt)|مرفق`)

// mentionsFile searches the author's own words, without quotations, signature and forwarded text.
func mentionsFile(text string) bool {
	for line := range strings.Lines(text) {
		switch {
		case strings.TrimSpace(line) == "--" || strings.HasPrefix(line, "---------- "):
			return false
		case !strings.HasPrefix(line, ">") && fileWords.MatchString(line):
			return true
		}
	}
	return false
}

// recall takes a message out of the outbox and opens it as a draft.
func (m *composer) recall(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	o, err := m.user(v).Recall(r.Context(), parseID(r.PathValue("id")))
	if err != nil {
		return err
	}
	draft := service.Ref{Mailbox: o.Mailbox, UID: o.UID}
	return redirect(w, r, withResult(draftPath(draft, sourceOf(o)), "recalled"))
}
