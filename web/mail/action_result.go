package mail

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	service "trivet/internal/mail"
	"trivet/web"
)

// actionResult reports the outcome of an action on the next page. It travels in that page's URL.
type actionResult struct {
	Action string // the action's name; its text has the key "mail.did-" + Action
	Count  int    // of conversations
	Into   int64  // the folder that they were moved to
	// Undo has the values for the undo form. For a move, each is the name of the messages at their
	// new place, a tilde, and the id of the mailbox that they came from. See also [scheduleName].
	Undo     []string
	OutboxID int64     // outbox entry of a message that can still be recalled
	Until    time.Time // when the messages return or are sent

	blocked []string // see [backend.nameBlocked]; not in the URL
}

// maxUndo limits the bytes of Undo in a URL. Messages that were moved together have consecutive
// UIDs, so it is rarely reached.
const maxUndo = 4000

// uncountedResults are the results whose texts have no number.
var uncountedResults = []string{"gone", "sent", "recalled", "apart", "discarded", "left", "unquoted",
	"scheduled", "taken", "receipt", "template", "answered", "unanswered", "applied", "kept", "canceled", "released",
	"already-sent", "already-scheduled", "rescheduled", "unscheduled", "dismissed", "template-bare"}

// Counted reports whether the result's text has a number.
func (a *actionResult) Counted() bool { return !slices.Contains(uncountedResults, a.Action) }

// UndoPath returns where the form with Undo is posted.
func (a *actionResult) UndoPath() string {
	switch a.Action {
	case "answered":
		return "/mail/invitation/undo"
	case "discarded":
		return "/mail/compose/restore"
	case "dismissed":
		return "/mail/challenged/" + idText(parseID(a.Undo[0])) + "/dismiss"
	}
	return "/mail/act"
}

// text returns the sentence that reports the result, or "" if there is none.
func (a *actionResult) text(v *web.Visit, folders folderList) string {
	if a.Action == "" {
		return ""
	}
	text := v.T("mail.did-" + a.Action)
	if a.Counted() {
		text = v.N("mail.did-"+a.Action, a.Count)
	}
	if f := folders.ByID(a.Into); f.ID != 0 {
		text += " · " + v.T(f.Label)
	}
	if len(a.blocked) > 0 {
		text += " · " + v.T("mail.blocked-senders", strings.Join(a.blocked, ", "))
	}
	if slices.ContainsFunc(a.Undo, isSchedule) {
		text += " · " + v.T("mail.did-canceled")
	}
	if !a.Until.IsZero() {
		text += " " + momentWithZone(v, a.Until)
	}
	return text
}

// addUndo records how to move messages back.
func (a *actionResult) addUndo(moves []service.Moved) {
	for _, moved := range moves {
		a.Undo = append(a.Undo, selectionName(moved.To)+"~"+idText(moved.From))
		for _, draft := range moved.Unscheduled {
			a.Undo = append(a.Undo, scheduleName(draft))
		}
	}
}

// parseActionResult returns the result in a request's URL, or nil.
func parseActionResult(r *http.Request) *actionResult {
	q := r.URL.Query()
	a := &actionResult{Action: q.Get("did"), Count: int(parseID(q.Get("n"))), Undo: q["undo"],
		OutboxID: parseID(q.Get("out")), Into: parseID(q.Get("into"))}
	if actions[a.Action] == nil && a.Action != "rules" && a.Counted() {
		return nil
	}
	if until := parseID(q.Get("until")); until > 0 {
		a.Until = time.Unix(until, 0)
	}
	return a
}

// addTo returns a path with the result in its query, in place of any earlier result.
func (a actionResult) addTo(path string) string {
	u, err := url.Parse(path)
	if err != nil {
		return "/mail"
	}
	q := u.Query()
	for _, name := range []string{"undo", "out", "until", "into"} {
		q.Del(name)
	}
	q.Set("did", a.Action)
	q.Set("n", strconv.Itoa(a.Count))
	if len(strings.Join(a.Undo, "")) <= maxUndo {
		q["undo"] = a.Undo
	}
	if a.OutboxID != 0 {
		q.Set("out", idText(a.OutboxID))
	}
	if a.Into != 0 {
		q.Set("into", idText(a.Into))
	}
	if !a.Until.IsZero() {
		q.Set("until", idText(a.Until.Unix()))
	}
	u.RawQuery = q.Encode()
	return u.String()
}

// withResult returns a path that reports an action without a count.
func withResult(path, action string) string { return actionResult{Action: action}.addTo(path) }
