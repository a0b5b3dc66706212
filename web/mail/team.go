package mail

import (
	"net/http"
	"net/url"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

// teamwork is the panel above a conversation in a shared folder.
type teamwork struct {
	*service.Teamwork
	Selection string

	Typed, Problem string // a note that was refused, and why
}

// collaborate takes or releases a thread, or changes its notes.
func (m *Room) collaborate(w http.ResponseWriter, r *http.Request, v *web.Visit) (err error) {
	thread, _ := parseSelection(r.PostFormValue("sel")) // a malformed one names no mailbox
	ctx, team := r.Context(), m.user(v).Team(thread)
	switch do, argument, _ := strings.Cut(r.PostFormValue("do"), ":"); do {
	case "take":
		err = team.Take(ctx, parseID(argument))
	case "release":
		err = team.Release(ctx)
	case "note":
		if err := team.AddNote(ctx, strings.TrimSpace(r.PostFormValue("note"))); err != nil {
			return m.refuseNote(w, r, v, err)
		}
	case "remove":
		q := web.Question{Text: v.T("mail.note-confirm"), Button: "mail.remove", Back: backPath(r)}
		if err := web.Ask(r, q); err != nil {
			return err
		}
		err = team.RemoveNote(ctx, parseID(argument))
	default:
		return web.ErrNotFound
	}
	switch {
	case err == nil:
		return redirect(w, r, backPath(r))
	case storage.KindOf(err) == storage.KindExists:
		return redirect(w, r, withResult(backPath(r), "taken"))
	}
	return err
}

// refuseNote shows the conversation with the note that was not added, wherever the conversation is now. If
// it is gone, the error repeats the note.
func (m *Room) refuseNote(w http.ResponseWriter, r *http.Request, v *web.Visit, refusal error) error {
	note := r.PostFormValue("note")
	p, err := m.conversationOf(r, v)
	if err != nil || p.Thread == nil || p.Thread.Team == nil || !p.Thread.Folder.MayWrite() {
		return web.Refusal(storage.KindOf(refusal), "mail.note-lost", note)
	}

	if isNotFound(refusal) {
		refusal = web.NewPhrase("mail.note-moved")
	}
	p.Thread.Team.Typed = note
	p.Thread.Team.Problem, _ = v.Wrong(explainInvalid(refusal, "mail.problem-note"))
	return m.render(w, r, v, p, p.Thread.Subject, http.StatusUnprocessableEntity)
}

// conversationOf returns the page of the conversation from which a form was posted, by its permalink.
func (m *Room) conversationOf(r *http.Request, v *web.Visit) (*pageData, error) {
	back, err := url.Parse(backPath(r))
	if err != nil {
		return nil, err
	}
	content := parseID(back.Query().Get("m"))
	ref, err := m.user(v).Locate(r.Context(), content)
	if err != nil {
		return nil, err
	}
	message, err := m.user(v).Message(r.Context(), ref)
	if err != nil {
		return nil, err
	}
	return m.reader.conversationAt(r, v, permalink(ref, content), &message)
}
