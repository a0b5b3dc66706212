package queue

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// MaxDeliveries bounds the messages that [Store.DeliverAll] stores by one command. Their remote
// recipients are bounded together, by [MaxOutbound].
const MaxDeliveries = 1000

type dispatchAll struct {
	Messages []dispatch `cbor:"1,keyasint"`
}

// Layout implements [engine.Layered]. Layout n holds dispatch commands of up to layout n+1.
func (b dispatchAll) Layout() uint8 {
	layout := uint8(1)
	for _, m := range b.Messages {
		layout = max(layout, m.Layout()-1)
	}
	return layout
}

// DeliverAll delivers the messages of one transaction, such as a copy for each group among its
// recipients. It normally uses one atomic command, whose request ID is derived from all transaction
// IDs. If the messages exceed the limits of a command, it delivers them one by one. An error may
// then leave some delivered; their transaction IDs prevent duplicates on a retry.
func (s *Store) DeliverAll(ctx context.Context, all []Delivery) ([]Delivered, error) {
	all, err := s.decide(ctx, all)
	if err != nil {
		return nil, err
	}

	// Quotas are read only after a refusal, which is rare. A concurrent delivery may use up the
	// free space, hence several attempts.
	const attempts = 5
	done, err := s.deliverAll(ctx, all)
	for n := 1; n < attempts && err != nil && engine.KindOf(err) == engine.KindOverQuota; n++ {
		queued, readErr := s.queueOverflow(ctx, all)
		if queued == nil {
			return done, cmp.Or(readErr, err)
		}
		done, err = s.deliverAll(ctx, queued)
	}
	if err != nil {
		return done, err
	}

	anyNew := slices.ContainsFunc(done, func(d Delivered) bool { return !d.Duplicate })
	if len(done) > 0 && !anyNew {
		done[0].Repeats, err = s.traceRepeat(ctx, all)
	}
	return done, err
}

// deliverAll makes one attempt at [Store.DeliverAll]: with one command if the deliveries fit, and
// otherwise one by one.
func (s *Store) deliverAll(ctx context.Context, all []Delivery) ([]Delivered, error) {
	outbound, inline := 0, 0
	for _, d := range all {
		if d.Outbound != nil {
			outbound += len(d.Outbound.Recipients)
		}
		if d.Content.Size() <= engine.ChunkSize {
			inline += int(d.Content.Size())
		}
	}

	if len(all) == 1 || len(all) > MaxDeliveries || outbound > MaxOutbound || inline > mailbox.MaxAppendBytes {
		return s.deliverEach(ctx, all)
	}

	body, err := s.batch(all)
	if err != nil {
		return nil, err
	}

	var out []dispatched
	repeated, err := s.propose(ctx, kindDispatchAll, requestID(all), body, &out)
	if err != nil {
		return nil, err
	}

	done := make([]Delivered, len(all))
	for i := range done {
		done[i].Duplicate = repeated
		if i < len(out) {
			done[i].MessageID = out[i].MessageID
			done[i].QueueID = out[i].QueueID
		}
	}
	return done, nil
}

// requestID identifies the transaction that consists of some deliveries.
func requestID(all []Delivery) [32]byte {
	var ids []string
	for _, d := range all {
		if !d.Scripted {
			ids = append(ids, string(d.Transaction[:]))
		}
	}

	if len(ids) == 1 {
		return [32]byte([]byte(ids[0]))
	}

	slices.Sort(ids)
	return sha256.Sum256([]byte(strings.Join(ids, "")))
}

// Batch is a set of deliveries encoded for the log. Commands of other packages can embed it.
type Batch = dispatchAll

// Batch encodes deliveries for a command, queueing the copies for full mailboxes where allowed.
func (s *Store) Batch(ctx context.Context, all []Delivery) (Batch, error) {
	all, err := s.decide(ctx, all)
	if err != nil {
		return Batch{}, err
	}

	if len(all) > 0 {
		queued, err := s.queueOverflow(ctx, all)
		if err != nil {
			return Batch{}, err
		}
		if queued != nil {
			all = queued
		}
	}
	return s.batch(all)
}

func (s *Store) batch(all []Delivery) (_ Batch, err error) {
	body := Batch{Messages: make([]dispatch, len(all))}
	for i, d := range all {
		if body.Messages[i], err = s.dispatchOf(d); err != nil {
			return Batch{}, err
		}
	}
	return body, nil
}

// Apply performs the deliveries as part of another package's command.
func (b dispatchAll) Apply(t *engine.Tx) error {
	_, err := applyDispatchAll(t, b)
	return err
}

// deliverEach proposes a command for each delivery. With an error it returns the results of those that
// are already stored.
func (s *Store) deliverEach(ctx context.Context, all []Delivery) ([]Delivered, error) {
	var done []Delivered
	for _, d := range withMarksLast(all) {
		one, err := s.deliver(ctx, d)
		if err != nil {
			return done, err
		}
		done = append(done, one)
	}
	return done, nil
}

// applyDispatchAll delivers all messages or none: an error rolls the command back.
func applyDispatchAll(t *engine.Tx, b dispatchAll) (any, error) {
	if len(b.Messages) > MaxDeliveries {
		return nil, engine.Fail(opDispatch, engine.KindTooLarge,
			fmt.Sprintf("at most %d messages at a time", MaxDeliveries))
	}

	out := make([]dispatched, 0, len(b.Messages))
	for _, m := range b.Messages {
		done, err := applyDispatch(t, m)
		if err != nil {
			return nil, err
		}
		out = append(out, done.(dispatched))
	}
	return out, nil
}

// Carries implements [engine.Carrier].
func (b dispatchAll) Carries() (all []engine.Record) {
	for _, m := range b.Messages {
		all = append(all, m.Content)
	}
	return all
}
