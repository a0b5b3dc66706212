package mail

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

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

// act performs an action and redirects to the page that reports it.
func (m *organizer) act(w http.ResponseWriter, r *http.Request, v *web.Visit) (err error) {
	if err := r.ParseForm(); err != nil {
		return err
	}
	name, argument, _ := strings.Cut(r.PostFormValue("do"), ":")
	perform := actions[name]
	if perform == nil {
		return &storage.Error{Op: "act", Kind: storage.KindInvalid}
	}
	a := &action{backend: m.backend, request: r, visit: v, mailUser: m.user(v), argument: argument,
		result: actionResult{Action: name}}
	if list := r.PostFormValue("every"); list != "" {
		a.selected, err = m.selectList(r.Context(), v, list)
	} else {
		a.selected, err = parseSelections(r.PostForm["sel"], name == "flag" || name == "unread")
	}
	if err != nil {
		return err
	}
	back := backPath(r)
	if slices.Contains([]string{"flag", "unflag", "label", "unlabel"}, name) {
		back = localBack(cmp.Or(r.PostFormValue("here"), back)) // the conversation stays open
	}
	if countMessages(a.selected) == 0 && name != "empty" && name != "undo" {
		return redirect(w, r, back)
	}
	if err := perform(a, r.Context()); err != nil {
		return err
	}
	return redirect(w, r, a.result.addTo(back))
}

// parseSelections parses the names of threads. With newestOnly it keeps one message of each.
func parseSelections(names []string, newestOnly bool) ([]service.Selection, error) {
	var refs []service.Ref
	count := 0
	for _, name := range names {
		s, ok := parseSelection(name)
		if count += len(s.UIDs); !ok || count > MaxSelected {
			return nil, &storage.Error{Op: "select messages", Kind: storage.KindInvalid}
		}
		if newestOnly {
			s.UIDs = s.UIDs[len(s.UIDs)-1:]
		}
		refs = append(refs, s.Refs()...)
	}
	return service.Group(refs), nil
}

// selectList selects all messages of a list, which is the id of a mailbox, or "q:" and a search.
func (m *organizer) selectList(
	ctx context.Context, v *web.Visit, list string,
) ([]service.Selection, error) {
	text, isSearch := strings.CutPrefix(list, "q:")
	if !isSearch {
		all, err := m.user(v).SelectAll(ctx, parseID(list))
		return []service.Selection{all}, err
	}
	folders, err := m.folders(ctx, v)
	if err != nil {
		return nil, err
	}
	q := searchQuery(v, folders, text)
	q.Limit = MaxSelected
	hits, err := m.user(v).Query(ctx, q)
	if hits.Partial || hits.Total > MaxSelected {
		return nil, web.Refusal(storage.KindTooLarge, "mail.too-many", MaxSelected)
	}
	return service.Group(slices.Concat(hits.Rows...)), err
}

func changeFlags(c service.FlagChange) actionFunc {
	return func(a *action, ctx context.Context) error {
		a.result.Count = countMessages(a.selected)
		return a.mailUser.ChangeFlags(ctx, c, a.selected...)
	}
}

func moveToUse(use storage.SpecialUse) actionFunc {
	return func(a *action, ctx context.Context) error {
		moves, err := a.mailUser.MoveToUse(ctx, use, a.selected...)
		a.result.addMoves(moves)
		return err
	}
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
	a.result.addMoves(moves)
	return err
}

func (a *action) snooze(ctx context.Context) (err error) {
	if a.basic {
		return errUnsupported
	}
	if a.result.Until, err = a.postedTime(a.request, a.visit, a.argument); err != nil {
		return err
	}
	moves, err := a.mailUser.Snooze(ctx, a.result.Until, a.selected...)
	a.result.addMoves(moves)
	a.result.Count = countMessages(a.selected) // includes those that only got a new time
	return err
}

func (a *action) delete(ctx context.Context) (err error) {
	a.result.Count, err = a.mailUser.Delete(ctx, a.selected...)
	return err
}

func (a *action) empty(ctx context.Context) (err error) {
	a.result.Count, err = a.mailUser.Empty(ctx, parseID(a.request.PostFormValue("to")))
	return err
}

// undo reverses the moves that [actionResult.addMoves] recorded.
func (a *action) undo(ctx context.Context) error {
	for _, value := range a.request.PostForm["undo"] {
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
		moves, err := a.mailUser.Move(ctx, parseID(origin), moved)
		if err != nil {
			return err
		}
		a.result.addMoves(moves)
	}
	a.result.Undo = nil
	return nil
}
