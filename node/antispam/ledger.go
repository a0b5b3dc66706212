package antispam

import (
	"context"
	"errors"
	"time"

	"trivet/node/replica"
	"trivet/spam"
	"trivet/storage"
	spamstate "trivet/storage/spam"
)

// settingSpamKey names the replicated setting that holds the key for hashing features.
const settingSpamKey = "spam.key"

// ledger implements [spam.Ledger] on the replicated state.
type ledger struct{ store *storage.Store }

// Key implements [spam.Ledger]. It returns nil until the first training creates the key.
func (l ledger) Key(ctx context.Context) (*spam.Key, error) {
	value, err := l.store.Setting(ctx, settingSpamKey)
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	key := new(spam.Key)
	copy(key[:], value)
	return key, nil
}

// makeKey returns the key for hashing features, creating it if necessary.
func (l ledger) makeKey(ctx context.Context) (key spam.Key, err error) {
	secret, err := replica.SharedSecret(ctx, l.store, settingSpamKey)
	copy(key[:], secret)
	return key, err
}

// Generation implements [spam.Ledger].
func (l ledger) Generation() uint64 { return l.store.SpamGeneration() }

// Version implements [spam.Ledger].
func (l ledger) Version(ctx context.Context, account int64) (int64, error) {
	return l.store.SpamModelVersion(ctx, account)
}

// Model implements [spam.Ledger].
func (l ledger) Model(ctx context.Context, account int64) (spam.Stored, error) {
	m, err := l.store.SpamModel(ctx, account)
	return spam.Stored(m), err
}

// Lessons implements [spam.Ledger].
func (l ledger) Lessons(ctx context.Context, limit int) ([]spam.Lesson, error) {
	return l.lessons(ctx, limit, func(context.Context, storage.SpamLesson) []spam.Reason { return nil })
}

func (l ledger) lessons(
	ctx context.Context, limit int, reasons func(context.Context, storage.SpamLesson) []spam.Reason,
) ([]spam.Lesson, error) {
	lessons, err := l.store.Lessons(ctx, limit)
	out := make([]spam.Lesson, len(lessons))
	for i, x := range lessons {
		out[i] = spam.Lesson{
			ID:          x.ID,
			Account:     x.Account,
			Message:     x.Message,
			Hash:        x.Hash,
			Unwanted:    x.Unwanted,
			Features:    x.Features,
			Learned:     x.Before != storage.LearnedNot,
			WasUnwanted: x.Before == storage.LearnedSpam,
			Shared:      x.Shared,
			Private:     x.Source == storage.LessonDeleted || x.Source == spamstate.LessonImported,
			Reasons:     reasons(ctx, x),
		}
	}
	return out, err
}

// Message implements [spam.Ledger].
func (l ledger) Message(ctx context.Context, id int64) (spam.Body, error) {
	body, err := l.store.OpenBody(ctx, id)
	if err != nil {
		return nil, err
	}
	return body, nil
}

// Share implements [spam.Ledger].
func (l ledger) Share(ctx context.Context, account int64) (int64, error) {
	return l.store.SpamShareOf(ctx, account)
}

// Train implements [spam.Ledger]. It fails with KindExists if one of the lessons has been learned.
func (l ledger) Train(ctx context.Context, t spam.Training) error {
	// This must happen while the lessons are still queued. Repeating it is harmless.
	if err := l.store.ReleaseAuthors(ctx, t.Done); err != nil {
		return err
	}
	out := storage.Training{Done: t.Done}
	for _, x := range t.Labels {
		out.Labels = append(out.Labels, storage.LearnedItem(x))
	}
	for _, c := range t.Changes {
		out.Change(storage.SpamModel(c.Before), storage.SpamModel(c.After))
	}
	return l.store.Train(ctx, out)
}

var _ spam.Ledger = ledger{}

// keptEvery is how often mailboxes are scanned for implicit lessons: mail that was kept, or deleted
// unread.
const keptEvery = 10 * time.Minute

// Train trains the models until ctx ends. It works only while this node is the leader.
func (s *Service) Train(ctx context.Context) {
	trainer := spam.Trainer{Ledger: reputeLedger{ledger{s.Store}, s}, Leads: s.Leads, Logger: s.Log}
	trainer.Ready = func(ctx context.Context) error {
		_, err := ledger{s.Store}.makeKey(ctx)
		return err
	}
	looked := time.Now()
	trainer.Idle = func(ctx context.Context) {
		if time.Since(looked) < keptEvery {
			return
		}
		looked = time.Now()
		_, deletedErr := s.Store.LearnDeleted(ctx)
		_, keptErr := s.Store.LearnKept(ctx)
		err := errors.Join(deletedErr, keptErr)
		if err != nil && !errors.Is(err, context.Canceled) {
			s.Log.Warn("cannot scan mailboxes for spam training", "error", err)
		}
	}
	trainer.Run(ctx)
}
