package notify

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"trivet/node/replica"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
)

const (
	mailInterval = 2 * time.Second
	maxArrivals  = 3         // newest messages announced per poll
	maxMailAge   = time.Hour // older messages were imported or moved, not delivered
)

// mailWatcher announces new mail. It polls, so it adds no work to deliveries. Followers track the
// UIDs too, so that a new leader repeats no notification.
type mailWatcher struct {
	replica *replica.Replica
	notify  func(account int64, what Notification)
	next    map[int64]uint32 // UIDNEXT at the last poll, by mailbox
	polled  time.Time
}

func (w *mailWatcher) poll(ctx context.Context) {
	now := w.replica.Now()
	inboxes, err := w.replica.Store.PushInboxes(ctx)
	if err != nil {
		return // the next poll catches up; a damaged state is reported elsewhere
	}
	last, previous := w.next, w.polled
	w.next, w.polled = make(map[int64]uint32, len(inboxes)), now
	for _, inbox := range inboxes {
		w.next[inbox.ID] = inbox.UIDNext
		from, since := last[inbox.ID], now.Add(-maxMailAge)
		if from == 0 { // the account has just subscribed
			from, since = 1, previous.Truncate(time.Second)
		}
		if last != nil && from < inbox.UIDNext && w.replica.Leads() {
			if err := w.announce(ctx, inbox, from, since); err != nil {
				w.next[inbox.ID] = last[inbox.ID]
			}
		}
	}
}

func (w *mailWatcher) announce(
	ctx context.Context, inbox storage.PushInbox, from uint32, since time.Time,
) error {
	from = inbox.UIDNext - min(inbox.UIDNext-from, maxArrivals)
	items, err := w.replica.Store.Items(ctx, inbox.ID,
		[]storage.Range{{First: from, Last: inbox.UIDNext - 1}},
		storage.FieldEnvelope|storage.FieldStructure, maxArrivals)
	for _, it := range items {
		if it.Flags&storage.FlagSeen == 0 && !it.InternalDate.Before(since) {
			w.notify(inbox.Account, arrival(inbox.ID, it))
		}
	}
	return err
}

func arrival(mailbox int64, it storage.Item) Notification {
	path := fmt.Sprintf("/mail/b/%d/%d", mailbox, it.UID)
	n := Notification{Title: web.NewPhrase("push.mail"), Path: path, Tag: path}
	if e, err := message.ReadEnvelope(it.Envelope, it.Structure); err == nil {
		n.Body = web.Verbatim(message.DecodeHeader(e.Subject))
		if len(e.From) > 0 {
			n.Title = web.Verbatim(cmp.Or(message.DecodeHeader(e.From[0].Name), e.From[0].Addr()))
		}
	}
	return n
}
