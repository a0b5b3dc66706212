package queue

import (
	"context"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/keeper"
	"trivet/storage"
	storedqueue "trivet/storage/queue"
)

// isForwardedNotice reports whether r is a target to which a keeper's notice of a failure is forwarded.
func isForwardedNotice(m storage.QueueMessage, r storage.QueueRecipient) bool {
	return m.Custody.Notice.For != "" && !r.Mailbox()
}

// tellOfRefusedNotice tells the postmaster that the targets of an account's forwards have refused the notice of a
// failure too. Its owner may read mail only there, and so never hear of it. The last target decides: if Ann
// forwards to two servers and one takes the notice, she knows.
func (f *failure) tellOfRefusedNotice(ctx context.Context) error {
	if notice := f.message.Custody.Notice; notice.Taken || notice.Open > len(f.recipients) {
		return f.tell(ctx, nil, f.reports)
	}

	var all []keeper.Note
	for _, r := range f.recipients {
		notes, err := f.notesOfRefusal(ctx, r)
		if err != nil {
			return err
		}
		all = append(all, notes...)
	}
	return f.tell(ctx, all, f.reports)
}

// notesOfRefusal returns a note for each postmaster. A target here, such as a closed group, causes none, because
// nobody reads mail there in place of their own mailbox.
func (f *failure) notesOfRefusal(ctx context.Context, r storage.QueueRecipient) (notes []keeper.Note, _ error) {
	target, err := f.cfg.Store.Resolve(ctx, r.Address)
	if err != nil && !refusesReport(err) {
		return nil, err
	}
	if target.Local {
		return nil, nil
	}

	addressee := f.message.Custody.Notice.For
	by, err := f.queue.forwarder(ctx, storedqueue.Custody{For: addressee, Target: r.Address})
	if err != nil {
		return nil, err
	}
	postmasters, err := f.queue.cfg.Store.Keepers(ctx, "@"+textutil.DomainOf(by.Address))
	if err != nil {
		return nil, err
	}

	for _, a := range postmasters {
		if a.Address != addressee {
			notes = append(notes, keeper.Note{Account: a.ID, Fate: keeper.Unreachable, Trace: f.message.TraceID,
				For: by.Address, Status: keeper.StatusOf(r.Reply)})
		}
	}
	return notes, nil
}
