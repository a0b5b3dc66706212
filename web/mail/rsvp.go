package mail

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/mail"
	"net/url"
	"strings"

	"trivet/format/calendar"
	"trivet/groupware"
	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

var errOutdated = web.Refusal(storage.KindExists, "calendar.outdated")

// rsvp is an answer to an invitation that is being processed.
type rsvp struct {
	*composer
	visit      *web.Visit
	source     *service.Content
	invitation *invitation
	own        service.Identities
	author     service.Identity // from which the message would be answered
	outboxID   int64            // outbox entry of the reply to the organizer, or 0
}

// answerInvitation records the visitor's answer in their calendar, and tells the organizer.
func (m *composer) answerInvitation(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	answer := r.PostFormValue("do")
	if answerMarks[answer] == "" {
		return &storage.Error{Op: "answer an invitation", Kind: storage.KindInvalid}
	}
	ctx := context.WithoutCancel(r.Context()) // closing the page must not separate the two steps
	source, err := m.user(v).Open(ctx, parseRef(r.PostFormValue("sel")))
	if err != nil {
		return err
	}
	defer source.Close()
	identities, err := m.user(v).Identities(ctx)
	if err != nil {
		return err
	}
	a := &rsvp{composer: m, visit: v, source: source, invitation: invitationOf(source)}
	if a.invitation == nil {
		return web.ErrNotFound
	}
	if err := m.findParty(ctx, v, a.invitation); err != nil {
		return err
	}
	a.own = identities.Of(a.invitation.party.ID)
	a.invitation.describe(v, a.own)
	if !a.invitation.CanAnswer {
		return web.ErrNotFound
	}
	if err := a.findAuthor(ctx, identities); err != nil {
		return err
	}
	a.invitation.Answer = answer
	result, err := a.answer(ctx)
	if err != nil {
		return err
	}
	return redirect(w, r, result.addTo(backPath(r)))
}

// outdated refuses the answer to an earlier version of an event, and links to the present one.
func (a *rsvp) outdated(ctx context.Context) error {
	if err := a.consultCalendar(ctx, a.invitation); err != nil {
		return err
	}
	return web.WithLink(errOutdated, cmp.Or(a.invitation.Link, "/calendar"), "calendar.open")
}

// findAuthor also makes a masked address a guest, because the calendar would otherwise add the account.
func (a *rsvp) findAuthor(ctx context.Context, identities service.Identities) error {
	reply, err := a.user(a.visit).Reply(ctx, a.source, identities)
	if a.author = reply.From; a.author.Masked && a.invitation.ownGuest(service.Identities{a.author}) == nil {
		for _, e := range a.invitation.Calendar.Events() {
			e.Invite(a.author.From())
		}
	}
	return err
}

// applyInvitation makes the visitor's calendar follow a message, or declines a proposed time.
func (m *composer) applyInvitation(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx := r.Context()
	source, err := m.user(v).Open(ctx, parseRef(r.PostFormValue("sel")))
	if err != nil {
		return err
	}
	defer source.Close()
	i := invitationOf(source)
	if i == nil || !m.hasCalendars() {
		return web.ErrNotFound
	}
	if err := m.findParty(ctx, v, i); err != nil {
		return err
	}
	opened, result := m.calendars.For(i.party).Mail(i.contentID, i.Calendar), "applied"
	switch it, do := itineraryOf(source), r.PostFormValue("do"); {
	case it != nil && do == "add-all":
		err = it.addTo(ctx, m.calendars.For(v.Account))
	case i.Closed:
		err = web.ErrNotFound
	case do == "keep":
		result, err = "kept", opened.DeclineProposal(ctx)
	default:
		err = opened.Apply(ctx, r.PostFormValue("trust") != "")
	}
	if errors.Is(err, groupware.ErrChanged) {
		return web.WithLink(web.Refusal(storage.KindExists, "meeting.nothing-to-apply"), backPath(r), "meeting.open-message")
	} else if err != nil {
		return err
	}
	return redirect(w, r, withResult(backPath(r), result))
}

// answer changes the calendar at once. The message to the organizer waits in the outbox like any
// other. It is put there first, so that no calendar shows an answer that nobody will receive.
func (a *rsvp) answer(ctx context.Context) (actionResult, error) {
	if !a.hasCalendars() || a.invitation.Closed {
		return a.answerByMailOnly(ctx)
	}
	i, calendars := a.invitation, a.calendars.For(a.invitation.party)
	var change groupware.Answered
	err := calendars.RetakeMail(ctx, a.source.MessageID)
	if err == nil {
		change, err = calendars.Mail(i.contentID, i.Calendar).Answer(ctx, strings.ToUpper(i.Answer),
			func(reply *calendar.Calendar) error {
				from := reply.Main().Attendees()[0].Address()
				return a.submitReply(ctx, from, string(reply.Bytes()), service.MarkAnswered)
			})
	}
	switch {
	case err != nil && a.outboxID != 0 && storage.KindOf(err) != storage.KindUnknown:
		return actionResult{}, errors.Join(err, a.withdraw(ctx, a.visit, a.outboxID))
	case errors.Is(err, groupware.ErrChanged):
		return actionResult{}, a.outdated(ctx)
	case errors.Is(err, groupware.ErrSyntax), errors.Is(err, groupware.ErrObject):
		return a.answerByMailOnly(ctx)
	case err != nil || change.Before == change.After:
		return actionResult{Action: "answered"}, err
	}
	undo := url.Values{"in": {idText(change.Collection)}, "name": {change.Name},
		"before": {change.Before}, "after": {change.After}, "out": {idText(a.outboxID)}}
	if a.outboxID == 0 && !a.source.Has(storage.FlagAnswered) {
		undo.Set("flagged", refName(a.source.Ref()))
		a.tryToFlag(ctx, a.visit, a.source.Ref(), service.AddFlags(storage.FlagAnswered))
	}
	return actionResult{Action: "answered", Undo: []string{undo.Encode()}}, nil
}

// answerByMailOnly answers an invitation that no calendar can store, because it is malformed or
// the calendar is closed to the visitor.
func (a *rsvp) answerByMailOnly(ctx context.Context) (actionResult, error) {
	i, from := a.invitation, mail.Address{Name: a.invitation.party.Name, Address: a.own[0].Address}
	if g := i.ownGuest(a.own); g != nil {
		from.Address = g.Address // the address that was invited
	}
	if a.author.Masked {
		from = a.author.From()
	}
	reply := i.Reply(calendar.Attendee{Address: from, Status: i.Answer}, a.now())
	err := a.submitReply(ctx, from.Address, reply, answerMarks[i.Answer])
	return actionResult{Action: "sent", OutboxID: a.outboxID}, err
}

// submitReply puts the message to the organizer into the outbox, unless it is there already.
func (a *rsvp) submitReply(ctx context.Context, from, reply string, mark service.Mark) (err error) {
	if a.outboxID != 0 {
		return nil
	}
	v, i, u := a.visit, a.invitation, a.user(a.visit)
	d := &draft{From: mail.Address{Name: i.party.Name, Address: from}, To: i.Host.Typed(), calendar: reply,
		InReplyTo: a.source.ParseEnvelope().MessageID, References: a.source.ReplyReferences()}
	if a.author.Masked {
		if d.From = a.author.From(); !strings.EqualFold(from, d.From.Address) {
			return web.Refusal(storage.KindInvalid, "mask.would-reveal")
		}
	}
	if d.Subject, d.Text, err = a.wording(ctx); err != nil {
		return err
	}
	if problem := a.checkEnvelope(ctx, v, d).text; problem != "" {
		return &storage.Error{Kind: storage.KindInvalid, Err: web.Verbatim(problem)}
	}
	if err := d.save(ctx, u, a.now()); err != nil {
		return err
	}
	a.outboxID, err = u.Submit(ctx, service.Submission{Draft: d.stored,
		Due: a.now().Add(UndoTime), Source: a.source.Ref(), Mark: mark})
	return err
}

// wording returns the subject and text of the reply. A colleague gets them in their own language.
func (a *rsvp) wording(ctx context.Context) (subject, text string, _ error) {
	reader, i := *a.visit, *a.invitation
	language, err := a.user(a.visit).LanguageOf(ctx, i.Host.Address)
	if err != nil {
		return "", "", err
	}

	reader.Language = cmp.Or(language, reader.Language)
	i.describe(&reader, a.own)
	subject = reader.T("mail.answer-"+i.Answer, i.Summary)
	return subject, subject + "\n" + i.When + "\n", nil
}

// undoAnswer reverses [rsvp.answer], unless its message has been sent.
func (m *composer) undoAnswer(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	undo, err := url.ParseQuery(r.PostFormValue("undo"))
	if err != nil || !m.hasCalendars() {
		return web.ErrNotFound
	}
	ctx := context.WithoutCancel(r.Context())
	change := groupware.Answered{Collection: parseID(undo.Get("in")), Name: undo.Get("name"),
		Before: undo.Get("before"), After: undo.Get("after")}
	err = m.calendars.For(v.Account).UndoAnswer(ctx, change,
		func() error { return m.withdraw(ctx, v, parseID(undo.Get("out"))) })
	if errors.Is(err, groupware.ErrChanged) {
		return errOutdated
	} else if err != nil {
		return err
	}
	if undo.Has("flagged") {
		m.tryToFlag(ctx, v, parseRef(undo.Get("flagged")), service.RemoveFlags(storage.FlagAnswered))
	}
	return redirect(w, r, withResult(backPath(r), "unanswered"))
}

// withdraw recalls a reply from the outbox and deletes its draft. It does nothing for id 0.
func (m *composer) withdraw(ctx context.Context, v *web.Visit, id int64) error {
	if id == 0 {
		return nil
	}
	o, err := m.user(v).Recall(ctx, id)
	if err == nil {
		_, err = m.user(v).Delete(ctx, service.Ref{Mailbox: o.Mailbox, UID: o.UID}.Selection())
	}
	return err
}

// tryToFlag changes the flags of an invitation. The answer is valid even if that fails.
func (m *composer) tryToFlag(
	ctx context.Context, v *web.Visit, ref service.Ref, change service.FlagChange,
) {
	if err := m.user(v).ChangeFlags(ctx, change, ref.Selection()); err != nil {
		m.log.Debug("cannot change the flags of an invitation", "error", err)
	}
}
