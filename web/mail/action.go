package mail

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"trivet/internal/feature/correction"
	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

// action is a request to change the selected messages.
type action struct {
	*backend
	request  *http.Request
	visit    *web.Visit
	mailUser *service.User
	argument string // follows a colon in the field "do"
	selected []service.Selection
	result   actionResult
}

type actionFunc func(a *action, ctx context.Context) error

// actions has the function for each value of the field "do".
var actions = map[string]actionFunc{
	"archive": moveToUse(storage.UseArchive),
	"trash":   moveToUse(storage.UseTrash),
	"junk":    moveToUse(storage.UseJunk),
	"notjunk": moveToUse(service.UseInbox),
	"read":    changeFlags(service.AddFlags(storage.FlagSeen)),
	"unread":  changeFlags(service.RemoveFlags(storage.FlagSeen)),
	"flag":    changeFlags(service.AddFlags(storage.FlagFlagged)),
	"unflag":  changeFlags(service.RemoveFlags(storage.FlagFlagged)),
	"label":   (*action).label,
	"unlabel": (*action).unlabel,
	"move":    (*action).move,
	"snooze":  (*action).snooze,
	"delete":  (*action).delete,
	"empty":   (*action).empty,
	"undo":    (*action).undo,
}

// inPlace are the actions that change only flags. They apply to whole conversations, which stay
// open.
var inPlace = []string{"read", "unread", "flag", "unflag", "label", "unlabel"}

// act performs an action and reports its result: to a script as JSON, and else on the next page.
func (m *Room) act(w http.ResponseWriter, r *http.Request, v *web.Visit) (err error) {
	if err := r.ParseForm(); err != nil {
		return err
	}
	name, argument, _ := strings.Cut(r.PostFormValue("do"), ":")
	if actions[name] == nil {
		return &storage.Error{Op: "act", Kind: storage.KindInvalid}
	}
	a := &action{backend: m.backend, request: r, visit: v, mailUser: m.user(v), argument: argument,
		result: actionResult{Action: name}}
	if err := a.perform(r.Context()); err != nil {
		return err
	}
	if r.Header.Get("Accept") == "application/json" {
		return a.answerScript(w)
	}
	return redirect(w, r, a.nextPage())
}

func (a *action) perform(ctx context.Context) (err error) {
	name := a.result.Action
	if name == "empty" || name == "undo" {
		return actions[name](a, ctx)
	}
	folders, err := a.folders(ctx, a.visit)
	if err != nil {
		return err
	}
	named, err := a.namedMessages(ctx, folders)
	if err != nil {
		return err
	}
	if countMessages(named) == 0 {
		a.result.Action = ""
		return nil
	}
	if a.selected = a.affected(folders, named); len(a.selected) == 0 {
		return nil
	}
	if a.result.Count, err = a.mailUser.CountConversations(ctx, a.selected...); err != nil {
		return err
	}
	if a.result.Count == 0 {
		a.result.Action = "gone"
		return nil
	}
	return actions[name](a, ctx)
}

// namedMessages returns the messages of the row whose button was pressed, of the whole list, or
// of the selected rows.
func (a *action) namedMessages(ctx context.Context, folders folderList) ([]service.Selection, error) {
	leadsOnly := a.result.Action == "flag" || a.result.Action == "unread"
	if row := a.request.URL.Query()["row"]; row != nil {
		return parseConversations(row, leadsOnly)
	}
	name := a.request.PostFormValue("every")
	if name == "" {
		return parseConversations(a.request.PostForm["sel"], leadsOnly)
	}
	l, err := a.newListing(ctx, a.visit, folders, name)
	if err != nil {
		return nil, err
	}
	return l.selectAll(ctx, a.mailUser, parseHorizon(a.request.PostFormValue("horizon")))
}

// affected returns the named messages that the action applies to, which depends on the list in the
// form's field "in". In a folder, only its own messages move. In a list that spans folders, filed
// mail is not archived, and sent mail moves with its conversation only to the trash.
func (a *action) affected(folders folderList, named []service.Selection) []service.Selection {
	only := func(keep func(folder) bool) []service.Selection {
		return slices.DeleteFunc(slices.Clone(named), func(s service.Selection) bool {
			return !keep(folders.ByID(s.Mailbox))
		})
	}
	switch list, name := a.request.PostFormValue("in"), a.result.Action; {
	case list == "" || slices.Contains(inPlace, name):
		return named
	case parseID(list) != 0:
		return only(func(f folder) bool { return f.ID == parseID(list) })
	case name == "trash":
		return only(func(f folder) bool { return !f.Trash() })
	case name == "delete":
		return only(folder.Trash)
	case name == "notjunk":
		return only(folder.Junk)
	case name == "archive":
		return only(func(f folder) bool { return f.Inbox() || f.Junk() || f.Trash() })
	}
	if received := only(func(f folder) bool { return !f.outgoing() }); len(received) > 0 {
		return received
	}
	return named
}

// nextPage returns the page that reports the result. A conversation's form names the page that
// follows it in the field "next", and its own in "here".
func (a *action) nextPage() string {
	form, path := a.request.PostFormValue, ""
	switch name := a.result.Action; {
	case name == "":
		return backPath(a.request)
	case name == "unread" || name == "gone":
	case slices.Contains(inPlace, name):
		path = form("here")
	default:
		path = form("next")
	}
	return a.result.addTo(localBack(cmp.Or(path, form("back"))))
}

func (a *action) answerScript(w http.ResponseWriter) error {
	folders, err := a.folders(a.request.Context(), a.visit)
	if err != nil {
		return err
	}
	a.nameBlocked(a.request.Context(), a.visit, &a.result, folders)
	w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(w).Encode(map[string]any{
		"text": a.result.text(a.visit, folders), "undo": a.result.Undo,
	})
}

func changeFlags(c service.FlagChange) actionFunc {
	return func(a *action, ctx context.Context) error {
		return a.mailUser.ChangeFlags(ctx, c, a.selected...)
	}
}

func moveToUse(use storage.SpecialUse) actionFunc {
	return func(a *action, ctx context.Context) error {
		moves, err := a.mailUser.MoveToUse(ctx, use, a.selected...)
		return cmp.Or(err, a.recordMoves(ctx, moves))
	}
}

// recordMoves counts the conversations that were moved, and records how to move them back.
func (a *action) recordMoves(ctx context.Context, moves []service.Moved) (err error) {
	a.result.addUndo(moves)
	moved := make([]service.Selection, len(moves))
	for i := range moves {
		moved[i] = moves[i].To
	}
	a.result.Count, err = a.mailUser.CountConversations(ctx, moved...)
	return err
}

// move moves the messages into the mailbox with an id, or with "new" into the one that is named.
func (a *action) move(ctx context.Context) (err error) {
	dest := parseID(cmp.Or(a.argument, a.request.PostFormValue("to")))
	if a.argument == "new" {
		name := strings.TrimSpace(a.request.PostFormValue("folder"))
		if dest, err = a.mailUser.EnsureMailbox(ctx, name); err != nil {
			return explainInvalid(err, "mail.problem-folder")
		}
	}
	moves, err := a.mailUser.Move(ctx, dest, a.selected...)
	a.result.Into = dest
	return cmp.Or(err, a.recordMoves(ctx, moves))
}

func (a *action) snooze(ctx context.Context) (err error) {
	if a.result.Until, err = a.postedTime(a.request, a.visit, a.argument); err != nil {
		return err
	}
	moves, err := a.mailUser.Snooze(ctx, a.result.Until, a.selected...)
	a.result.addUndo(moves) // the count includes those that only got a new time
	return err
}

func (a *action) delete(ctx context.Context) error {
	if err := a.ask("mail.delete-confirm"); err != nil {
		return err
	}

	_, err := a.mailUser.Delete(ctx, a.selected...)
	return err
}

// empty leaves the mail that has come since the list was shown.
func (a *action) empty(ctx context.Context) (err error) {
	if err := a.ask("mail.empty-confirm"); err != nil {
		return err
	}

	mailbox := parseID(a.request.PostFormValue("to"))
	a.result.Count, err = a.mailUser.Empty(ctx, mailbox, parseHorizon(a.request.PostFormValue("horizon"))[mailbox])
	return err
}

func (a *action) ask(key string) error {
	return web.Ask(a.request, web.Question{Text: a.visit.T(key), Button: "mail.do-delete", Back: backPath(a.request)})
}

// undo reverses the moves that [actionResult.addUndo] recorded.
func (a *action) undo(ctx context.Context) error {
	var all []service.Moved
	for _, value := range slices.DeleteFunc(slices.Clone(a.request.PostForm["undo"]), isSchedule) {
		name, origin, _ := strings.Cut(value, "~")
		mailbox, ranges, ok := parseRanges(name)
		if !ok || len(name) > maxUndo {
			return &storage.Error{Op: "undo", Kind: storage.KindInvalid}
		}
		moved, err := a.mailUser.SelectAll(ctx, mailbox)
		if err != nil {
			return err
		}
		moved.UIDs = slices.DeleteFunc(slices.Clone(moved.UIDs), func(uid uint32) bool {
			return !slices.ContainsFunc(ranges, func(r storage.Range) bool {
				return r.First <= uid && uid <= r.Last
			})
		})
		moves, err := a.moveBack(ctx, parseID(origin), moved)
		if err != nil {
			return err
		}
		all = append(all, moves...)
	}
	err := a.recordMoves(ctx, all)
	a.result.Undo = nil
	a.reschedule(ctx, all)
	return err
}

// moveBack returns messages to their origin. A plain move into or out of Junk would block or allow
// their senders.
func (a *action) moveBack(ctx context.Context, origin int64, s service.Selection) (moves []service.Moved, err error) {
	r := correction.Retraction{User: a.mailUser.Account, From: s.Mailbox, To: origin}
	r.Messages = func() (ids []int64, _ error) {
		messages, err := a.mailUser.Messages(ctx, s.Refs())
		for _, m := range messages {
			ids = append(ids, m.MessageID)
		}
		return ids, err
	}
	r.Move = func() (err error) {
		moves, err = a.mailUser.Move(ctx, origin, s)
		return err
	}
	err = a.senders.Retract(ctx, r)
	return moves, err
}
