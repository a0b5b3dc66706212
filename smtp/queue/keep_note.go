package queue

import (
	"cmp"
	"context"
	"crypto/sha256"
	"slices"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/keeper"
	mailroute "trivet/internal/mail/route"
	"trivet/storage"
)

// keepers returns the address that has passed the message on, and its keepers.
func (f *failure) keepers(ctx context.Context) (by mailroute.Step, _ []storage.Account, err error) {
	if by, err = f.queue.forwarder(ctx, f.message.Custody); err != nil {
		return by, nil, err
	}

	keepers, err := f.queue.cfg.Store.Keepers(ctx, by.Address)
	return by, keepers, err
}

// notes returns what the keepers of an address are told of the message. So is the postmaster, if only an
// administrator can help: with an alias, a disabled account or a full one.
func (f *failure) notes(ctx context.Context, by mailroute.Step, keepers []storage.Account, fate keeper.Fate) (all []keeper.Note, _ error) {
	items, err := f.items(ctx, by, fate)
	if err != nil {
		return nil, err
	}

	told := map[int64]bool{}
	add := func(reader, mailbox storage.Account) {
		for _, n := range items {
			n.Account = reader.ID
			if fate != keeper.Failed {
				n.Mailbox = mailbox.Address
			}
			if reader.ID != mailbox.ID && by.Kind == mailroute.Account {
				n.Target = "" // it may be private
			}
			all = append(all, n)
		}
		told[reader.ID] = true
	}

	for _, a := range keepers {
		add(a, a)
	}

	i := slices.IndexFunc(keepers, func(a storage.Account) bool {
		return by.Kind == mailroute.Alias || a.Disabled || fate != keeper.Failed && a.Over(f.message.Size)
	})
	if i < 0 {
		return all, nil
	}

	postmasters, err := f.queue.cfg.Store.Keepers(ctx, "@"+textutil.DomainOf(by.Address))
	for _, a := range postmasters {
		if !told[a.ID] {
			add(a, keepers[i])
		}
	}
	return all, err
}

// items returns a note for each failed recipient, without its reader.
func (f *failure) items(ctx context.Context, by mailroute.Step, fate keeper.Fate) (all []keeper.Note, _ error) {
	c := f.message.Custody
	for _, r := range f.recipients {
		n := keeper.Note{Fate: fate, Trace: c.Trace, For: f.shownForwarder(by), Target: r.Address, Status: keeper.StatusOf(r.Reply)}
		switch {
		case c.For == "": // relayed to an address that the sender has chosen
			n.Target = ""
		case c.Bounce: // r has refused the report, not the message
			n.Target, n.Status = c.Target, ""
		case c.Target == "": // a user's own message, who must not learn the target of a colleague's forward
			written, err := f.writtenAddress(ctx, f.message, r)
			if err != nil {
				return nil, err
			}
			n.Target = cmp.Or(written, r.Address)
		}
		all = append(all, n)
	}
	return all, nil
}

// shownForwarder returns the name of the address that has passed the message on, as far as it is known and no
// sender has chosen it.
func (f *failure) shownForwarder(by mailroute.Step) string {
	switch {
	case f.message.Custody.Returns != "" && !mayBounce(f.message, f.recipients[0]): // its return address names only the keeper
		return ""
	case by.Kind == mailroute.Account, by.Kind == mailroute.Alias, by.Kind == mailroute.Group:
		return by.Address
	}
	return "*@" + textutil.DomainOf(by.Address)
}

// tell adds notes to the keepers' next notices, and settles some reports.
func (f *failure) tell(ctx context.Context, notes []keeper.Note, reports []storage.QueueReport) error {
	return f.queue.cfg.Store.NoteForKeepers(ctx, sha256.Sum256(append(f.id[:], "noted"...)), notes, reports)
}
