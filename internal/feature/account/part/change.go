package part

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"trivet/internal/base/opening"
	"trivet/internal/mail"
	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
)

// The inputs of [RemoveEntry], [RevokeAccess] and [GrantAccess].
type (
	EntryRequest struct {
		Address string `json:"address"`
		ID      string `json:"id"`
	}
	Colleague struct {
		Address   string `json:"address"`
		Colleague string `json:"colleague"`
	}
	AccessRequest struct {
		Address    string `json:"address"`
		Colleague  string `json:"colleague"`
		Level      string `json:"level"`
		Folder     string `json:"folder,omitempty" help:"share only this folder, to read or edit"`
		KeepClosed *bool  `json:"keep_closed,omitempty" default:"true" help:"do not open the folders that were withheld from the colleague, nor a calendar; =false opens"`
	}
)

// change calls do with the view of an account, and returns the view afterwards. Even if do fails halfway,
// the audit log gets each entry that has come or gone.
func (p Accounts) change(ctx context.Context, address string, do func(View) error) (View, error) {
	before, err := p.view(ctx, address)
	if err != nil {
		return View{}, err
	}

	failure := do(before)

	after, err := p.view(context.WithoutCancel(ctx), address)
	if err == nil {
		p.audit(ctx, "account.entry.removed", before, after)
		p.audit(ctx, "account.entry.added", after, before)
	}
	return after, cmp.Or(failure, err)
}

func (p Accounts) view(ctx context.Context, address string) (View, error) {
	a, err := p.Store.AccountByAddress(ctx, address)
	if err != nil {
		return View{}, err
	}
	return ViewOf(ctx, p.Store, a)
}

// audit records the entries that one view has and another lacks. The account's owner can read the records.
func (p Accounts) audit(ctx context.Context, event string, has, lacks View) {
	common := map[string]bool{}
	for _, e := range lacks.Entries {
		common[e.String()] = true
	}

	for _, e := range has.Entries {
		if !common[e.String()] {
			named := cmp.Or(e.item.Grantee(), e.Name) // as the sender, so that this person's erasure finds the record
			p.Store.Note(storage.JournalEntry{Kind: storage.JournalChange, Sender: named, Node: p.ID(), Account: has.ID,
				Address: journal.Actor(ctx), Service: event, Outcome: "done", Text: has.Address + ": " + e.String()})
		}
	}
}

func (p Accounts) removeEntry(ctx context.Context, in EntryRequest) (View, error) {
	return p.change(ctx, in.Address, func(v View) error {
		for _, e := range v.Entries {
			if e.ID == in.ID && e.ID != "" {
				return e.view.Remove(ctx, p.Store, v.Account, e.item)
			}
		}
		return &storage.Error{Op: "remove the entry " + strconv.Quote(in.ID), Kind: storage.KindNotFound,
			Hint: "see 'trivet account show " + v.Address + "'"}
	})
}

func (p Accounts) grantAccess(ctx context.Context, in AccessRequest) (out Granted, err error) {
	if in.Folder != "" {
		out.View, err = p.change(ctx, in.Address, func(v View) error { return p.shareFolder(ctx, v.Account, in) })
		return out, err
	}

	ctx, log := opening.Collect(opening.KeepClosed(ctx, in.KeepClosed))
	var unprotected []string
	out.View, err = p.change(ctx, in.Address, func(v View) (err error) {
		if opening.KeepsClosed(ctx) && in.Level != "none" {
			if unprotected, err = p.foldersOfFirstShare(ctx, v.Account, in.Colleague); err != nil {
				return err
			}
		}
		return p.share(ctx, v.Account, in.Colleague, in.Level)
	})
	out.Opened, out.Result = append(log.Opened(opening.Folder), unprotected...), log.Result()
	return out, err
}

func (p Accounts) revokeAccess(ctx context.Context, in Colleague) (View, error) {
	out, err := p.grantAccess(ctx, AccessRequest{Address: in.Address, Colleague: in.Colleague, Level: "none"})
	return out.View, err
}

// share gives a colleague a level of access to all mail of an account.
func (p Accounts) share(ctx context.Context, a storage.Account, colleague, level string) error {
	op := "share the mail of " + a.Address
	grant, known := mail.GrantAt(level, colleague, 0)
	switch {
	case !known:
		return control.Invalid(op, "the levels are read, edit and send")
	case a.Service:
		return control.Invalid(op, "a program's account has no mail")
	case a.Disabled && grant.Delegate:
		return control.Invalid(op, "nobody can send as a disabled account; enable it, or choose the level edit")
	}

	err := p.Mail.For(a).Share(ctx, grant)
	if errors.Is(err, mail.ErrNoColleague) {
		return errNoColleague(op, colleague)
	}
	if err == nil && grant.Delegate { // it is otherwise made at its first use
		_, err = p.Calendars.For(a).InvitationCalendar(ctx)
	}
	return err
}

// shareFolder gives a colleague access to one folder, and subscribes the colleague to it.
func (p Accounts) shareFolder(ctx context.Context, a storage.Account, in AccessRequest) error {
	op := "share a folder of " + a.Address
	if in.Level != "read" && in.Level != "edit" {
		return control.Invalid(op, "the levels of a folder are read and edit")
	}

	box, err := p.Store.Mailbox(ctx, a.ID, in.Folder)
	if err != nil {
		return err
	}

	grant, _ := mail.GrantAt(in.Level, in.Colleague, box.ID)
	err = p.Mail.For(a).Share(ctx, grant)
	if errors.Is(err, mail.ErrNoColleague) {
		return errNoColleague(op, in.Colleague)
	}
	if err != nil {
		return err
	}

	colleague, err := p.Store.AccountByAddress(ctx, in.Colleague)
	if err != nil {
		return err
	}
	return p.Store.Subscribe(ctx, colleague.ID, storage.OthersPrefix+a.Address+storage.Delimiter+box.Name, true)
}

func errNoColleague(op, colleague string) error {
	return control.Invalid(op, "%q is not another account here; see 'trivet account list'", colleague)
}
