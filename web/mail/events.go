package mail

import (
	"context"
	"slices"
	"time"

	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/web"
)

// maxArrivals is how many new messages are announced at a time.
const maxArrivals = 5

// arrivalEvent announces a new message in the inbox.
type arrivalEvent struct {
	From    string `json:"from"`
	Subject string `json:"subject"`
	Path    string `json:"path"`
}

// watch wakes a page's event stream when the visitor's mail changes.
func (m *backend) watch(v *web.Visit) (<-chan struct{}, func()) {
	ctx, stop := context.WithCancel(context.Background())
	changed := m.user(v).Watch(ctx)
	if m.challenged == nil {
		return changed, stop
	}

	wake := make(chan struct{}, 1)
	go m.pollChallenged(ctx, v, changed, wake)
	return wake, stop
}

// challengePoll is how often a stream looks for challenged mail, whose arrival changes no mailbox.
const challengePoll = 10 * time.Second

// pollChallenged passes each change on to wake, and adds those of the visitor's challenged mail.
func (m *backend) pollChallenged(ctx context.Context, v *web.Visit, changed <-chan struct{}, wake chan<- struct{}) {
	tick := time.NewTicker(challengePoll)
	defer tick.Stop()

	var known []int64
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-tick.C:
			waiting, err := m.challenged.WaitingIDs(ctx, v.Account.ID)
			if err != nil || slices.Equal(waiting, known) {
				continue
			}
			known = waiting
		}

		select {
		case wake <- struct{}{}:
		default:
		}
	}
}

// eventSender returns the function that sends a stream the changes since its last call.
func (m *backend) eventSender(v *web.Visit) func(context.Context, *web.Stream) error {
	state, nextUID := "", uint32(0)
	return func(ctx context.Context, s *web.Stream) error {
		p, err := m.commonParts(ctx, v)
		if err != nil || p.State() == state {
			return err
		}
		inbox := p.Folders.inbox()
		if state == "" {
			nextUID = inbox.UIDNext
		}
		state = p.State()
		if err := s.Send("state", state); err != nil {
			return err
		}
		arrived := service.Selection{Mailbox: inbox.ID}
		nextUID = max(nextUID, inbox.UIDNext-min(inbox.UIDNext, maxArrivals))
		for ; nextUID < inbox.UIDNext; nextUID++ {
			arrived.UIDs = append(arrived.UIDs, nextUID)
		}
		return m.sendArrivals(ctx, v, s, arrived)
	}
}

func (m *backend) sendArrivals(
	ctx context.Context, v *web.Visit, s *web.Stream, arrived service.Selection,
) error {
	messages, err := m.user(v).Messages(ctx, arrived.Refs())
	for _, msg := range messages {
		if msg.Has(storage.FlagSeen) {
			continue
		}
		e := msg.ParseEnvelope()
		event := arrivalEvent{authorOf(e).Shown(), subjectOf(e), messagePath(msg.Ref())}
		if err := s.Send("mail", event); err != nil {
			return err
		}
	}
	return err
}
