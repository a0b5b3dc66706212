package mail

import (
	"net/http"
	"strings"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

// teamwork is the panel above a conversation in a shared folder.
type teamwork struct {
	*service.Teamwork
	Selection string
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
		err = team.AddNote(ctx, strings.TrimSpace(r.PostFormValue("note")))
	case "remove":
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
	return explainInvalid(err, "mail.problem-note")
}
