package mail

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/web"
)

// action is a request to do something with messages.
type action struct {
	r        *http.Request
	v        *web.Visit
	frame    *frame
	argument string // what follows a colon in the field "do"
	chosen   []selection
	did      did
}

// actions are what can be done with messages, and the rights that it takes where they are.
var actions = map[string]storage.Rights{
	"archive": mayRemove, "trash": mayRemove, "junk": mayRemove, "notjunk": mayRemove,
	"move": mayRemove, "snooze": mayRemove, "delete": mayRemove, "empty": mayRemove,
	"undo": mayRemove, "read": storage.RightSeen, "unread": storage.RightSeen,
	"flag": mayWrite, "unflag": mayWrite, "label": mayWrite, "unlabel": mayWrite,
}

// marks are the actions that change a flag.
var marks = map[string]storage.FlagChange{
	"read":   {Op: storage.FlagsAdd, Flags: storage.FlagSeen},
	"unread": {Op: storage.FlagsRemove, Flags: storage.FlagSeen},
	"flag":   {Op: storage.FlagsAdd, Flags: storage.FlagFlagged},
	"unflag": {Op: storage.FlagsRemove, Flags: storage.FlagFlagged},
}

// act does something with the messages that are chosen.
func (m *organizer) act(w http.ResponseWriter, r *http.Request, v *web.Visit) (err error) {
	if err := r.ParseForm(); err != nil {
		return err
	}
	do, argument, _ := strings.Cut(r.PostFormValue("do"), ":")
	need, known := actions[do]
	if !known {
		return &storage.Error{Op: "act", Kind: storage.KindInvalid}
	}
	a := &action{r: r, v: v, argument: argument, did: did{What: do}}
	if a.frame, err = m.newFrame(r, v); err != nil {
		return err
	}
	if a.chosen, err = m.chosen(a, do == "flag" || do == "unread"); err != nil {
		return err
	}
	for _, s := range a.chosen {
		if _, err := m.permitted(r.Context(), v.Account, s.mailbox, need); err != nil {
			return err
		}
	}
	back := localBack(r.PostFormValue("back"))
	if need == mayWrite { // a star or a label leaves the message open
		back = localBack(cmp.Or(r.PostFormValue("here"), back))
	}
	if len(a.chosen) > 0 || do == "empty" || do == "undo" {
		if err := m.perform(a); err != nil {
			return err
		}
		back = a.did.put(back)
	}
	http.Redirect(w, r, back, http.StatusSeeOther)
	return nil
}

func (m *organizer) perform(a *action) error {
	switch a.did.What {
	case "read", "unread", "flag", "unflag":
		return m.markChosen(a, marks[a.did.What])
	case "label":
		return m.label(a)
	case "unlabel":
		return m.unlabel(a)
	case "snooze":
		return m.snooze(a)
	case "delete":
		return m.remove(a.r.Context(), a.chosen, &a.did)
	case "empty":
		return m.empty(a.r, a.v, &a.did)
	case "undo":
		return m.undo(a.r, a.v, &a.did)
	}
	return m.move(a)
}

// chosen are the messages that a form names, by mailbox. newest: of each thread only that one.
func (m *organizer) chosen(a *action, newest bool) ([]selection, error) {
	invalid := &storage.Error{Op: "choose messages", Kind: storage.KindInvalid}
	if every := a.r.PostFormValue("every"); every != "" {
		return m.every(a.r, a.v, a.frame, every)
	}
	all := map[int64][]uint32{}
	count := 0
	for _, text := range a.r.PostForm["sel"] {
		s, ok := parseSelection(text)
		if count += len(s.uids); !ok || count > MaxSelected {
			return nil, invalid
		}
		if newest {
			s.uids = s.uids[len(s.uids)-1:]
		}
		all[s.mailbox] = append(all[s.mailbox], s.uids...)
	}
	var out []selection
	for id, uids := range all {
		slices.Sort(uids)
		out = append(out, selection{id, slices.Compact(uids)})
	}
	return out, nil
}

// every are all messages of a list: of a mailbox, or what a search finds.
func (m *organizer) every(
	r *http.Request, v *web.Visit, f *frame, list string,
) ([]selection, error) {
	if text, searched := strings.CutPrefix(list, "q:"); searched {
		hits, partial, err := m.reader.hits(r.Context(), v, f, text, MaxSelected)
		if err != nil {
			return nil, err
		}
		if partial {
			return nil, web.Refusal(storage.KindTooLarge, "mail.too-many", MaxSelected)
		}
		return selectionsOf(hits), nil
	}
	b, err := m.permitted(r.Context(), v.Account, number(list), mayRead)
	if err != nil {
		return nil, err
	}
	view, err := m.store.Select(r.Context(), b.ID)
	if err != nil || len(view.UIDs) == 0 {
		return nil, err
	}
	return []selection{{b.ID, view.UIDs}}, nil
}

// pieceSize is how many messages a command changes: others wait for as long as that takes.
const pieceSize = 1000

// inPieces calls do with ranges of ascending UIDs.
func inPieces(uids []uint32, do func([]storage.Range) error) error {
	for piece := range slices.Chunk(uids, pieceSize) {
		if err := do(ranges(piece)); err != nil {
			return err
		}
	}
	return nil
}

func (m *organizer) markChosen(a *action, change storage.FlagChange) error {
	for _, s := range a.chosen {
		if err := m.mark(a.r.Context(), s, change); err != nil {
			return err
		}
		a.did.N += len(s.uids)
	}
	return nil
}

// mark changes the flags or keywords of messages.
func (m *backend) mark(ctx context.Context, s selection, change storage.FlagChange) error {
	return inPieces(s.uids, func(piece []storage.Range) error {
		change.UIDs = piece
		_, err := m.store.StoreFlags(ctx, s.mailbox, change)
		return err
	})
}

// remove deletes messages for ever.
func (m *backend) remove(ctx context.Context, chosen []selection, d *did) error {
	for _, s := range chosen {
		if err := inPieces(s.uids, func(piece []storage.Range) error {
			if _, err := m.store.StoreFlags(ctx, s.mailbox, storage.FlagChange{UIDs: piece, Op: storage.FlagsAdd, Flags: storage.FlagDeleted | storage.FlagSeen}); err != nil {
				return err
			}
			gone, err := m.store.Expunge(ctx, s.mailbox, piece)
			d.N += len(gone)
			return err
		}); err != nil {
			return err
		}
	}
	return nil
}

// empty deletes what is in the trash or among junk, for ever.
func (m *organizer) empty(r *http.Request, v *web.Visit, d *did) error {
	b, err := m.permitted(r.Context(), v.Account, number(r.PostFormValue("to")), mayRemove)
	if err != nil {
		return err
	}
	if b.SpecialUse != storage.UseTrash && b.SpecialUse != storage.UseJunk {
		return web.ErrNotFound
	}
	view, err := m.store.Select(r.Context(), b.ID)
	if err != nil || len(view.UIDs) == 0 {
		return err
	}
	return m.remove(r.Context(), []selection{{b.ID, view.UIDs}}, d)
}

// move puts messages into another mailbox. Into and out of that for junk, it teaches.
func (m *organizer) move(a *action) error {
	targets := map[int64]int64{} // by account; all are checked before anything moves
	account := func(s selection) int64 { return a.frame.around(s.mailbox).Box(s.mailbox).account }
	for _, s := range a.chosen {
		if targets[account(s)] != 0 {
			continue
		}
		dest, err := m.destination(a, a.frame.around(s.mailbox))
		if err == nil {
			_, err = m.permitted(a.r.Context(), a.v.Account, dest, storage.RightInsert)
		}
		if err != nil {
			return err
		}
		targets[account(s)] = dest
	}
	for _, s := range a.chosen {
		if err := m.refile(a.r.Context(), s, targets[account(s)], &a.did); err != nil {
			return err
		}
	}
	return nil
}

// refile moves messages, and notes how that is undone.
func (m *backend) refile(ctx context.Context, s selection, dest int64, d *did) error {
	if s.mailbox == dest {
		return nil
	}
	now, err := m.moveTo(ctx, s, dest)
	if d.N += len(now); len(now) > 0 {
		d.Undo = append(d.Undo, selection{dest, now}.String()+"~"+idText(s.mailbox))
	}
	return err
}

// moveTo moves messages and returns what their UIDs are then.
func (m *backend) moveTo(ctx context.Context, s selection, dest int64) (now []uint32, err error) {
	err = inPieces(s.uids, func(piece []storage.Range) error {
		moved, err := m.store.Move(ctx, s.mailbox, piece, dest)
		now = append(now, moved.Dest...)
		return err
	})
	return now, err
}

// undo puts messages back to where they were.
func (m *organizer) undo(r *http.Request, v *web.Visit, d *did) error {
	for _, text := range r.PostForm["undo"] {
		text, back, _ := strings.Cut(text, "~")
		id, moved, ok := parseRanges(text)
		if !ok || len(text) > maxUndo {
			return &storage.Error{Op: "undo", Kind: storage.KindInvalid}
		}
		source, err := m.permitted(r.Context(), v.Account, id, mayRemove)
		if err != nil {
			return err
		}
		dest, err := m.permitted(r.Context(), v.Account, number(back), storage.RightInsert)
		if err != nil {
			return err
		}
		view, err := m.store.Select(r.Context(), source.ID)
		if err != nil {
			return err
		}
		uids := slices.DeleteFunc(slices.Clone(view.UIDs), func(uid uint32) bool {
			return !slices.ContainsFunc(moved, func(r storage.Range) bool { return r.First <= uid && uid <= r.Last })
		})
		now, err := m.moveTo(r.Context(), selection{source.ID, uids}, dest.ID)
		if err != nil {
			return err
		}
		d.N += len(now)
	}
	return nil
}

// destinations are the mailboxes that actions move to.
var destinations = map[string]storage.SpecialUse{
	"archive": storage.UseArchive, "trash": storage.UseTrash, "junk": storage.UseJunk,
}

// destination is where an action moves the messages of an account to: shared mail is archived and
// deleted within its owner's mailboxes.
func (m *organizer) destination(a *action, owner *frame) (int64, error) {
	ctx, use := a.r.Context(), destinations[a.did.What]
	dest := owner.With(use)
	switch {
	case a.did.What == "move" && a.argument == "new":
		return m.folder(ctx, a.v.Account.ID, strings.TrimSpace(a.r.PostFormValue("folder")))
	case a.did.What == "move":
		return number(cmp.Or(a.argument, a.r.PostFormValue("to"))), nil
	case a.did.What == "notjunk":
		dest = owner.Inbox()
	case owner == a.frame:
		return m.forUse(ctx, owner, a.v.Account.ID, use)
	}
	if dest.ID == 0 {
		return 0, errDenied
	}
	return dest.ID, nil
}

// folder is an account's mailbox with a name, which is made if there is none.
func (m *backend) folder(ctx context.Context, account int64, name string) (int64, error) {
	b, err := m.store.Mailbox(ctx, account, name)
	if isGone(err) {
		return m.newFolder(ctx, account, name)
	}
	return b.ID, worded(err, "mail.problem-folder")
}

func (m *backend) newFolder(ctx context.Context, account int64, name string) (int64, error) {
	b, err := m.store.CreateMailbox(ctx, account, name, storage.UseNone)
	if err == nil {
		err = m.store.Subscribe(ctx, account, b.Name, true) // or mail programs hide it
	}
	return b.ID, worded(err, "mail.problem-folder")
}

// forUse is the mailbox for a use, which is made if there is none.
func (m *backend) forUse(ctx context.Context, f *frame, account int64, use storage.SpecialUse) (int64, error) {
	if b := f.With(use); b.ID != 0 {
		return b.ID, nil
	}
	b, err := m.store.CreateMailbox(ctx, account, strings.TrimPrefix(string(use), `\`), use)
	return b.ID, err
}
