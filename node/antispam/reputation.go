package antispam

import (
	"bytes"
	"context"
	"io"
	"slices"

	"trivet/internal/mail/recorded"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/message"
)

// reputeLedger is a ledger whose training also counts for reputations and weights.
type reputeLedger struct {
	ledger
	service *Service
}

// Train implements [spam.Ledger]. Only lessons within an account's quota count, which bounds what one
// user can do to others' mail.
func (l reputeLedger) Train(ctx context.Context, t spam.Training) error {
	lessons, err := l.store.Lessons(ctx, len(t.Done))
	if err != nil {
		return err
	}

	switch err := l.ledger.Train(ctx, t); {
	case err == nil:
	case storage.KindOf(err) == storage.KindExists: // a previous leader has learned and counted them
		return nil
	default:
		return err
	}

	for _, label := range t.Labels {
		i := slices.IndexFunc(lessons, func(x storage.SpamLesson) bool {
			return x.Account == label.Account && bytes.Equal(x.Hash, label.Hash) && x.Unwanted == label.Unwanted
		})
		if !label.Charged || i < 0 {
			continue
		}
		if err := l.count(ctx, lessons[i]); err != nil && storage.KindOf(err) != storage.KindNotFound {
			l.service.Log.Info("cannot count a training sample for reputations", "message", lessons[i].Message, "error", err)
		}
	}
	return nil
}

// count counts a lesson if this server has received and judged its message: users can write the header of
// what they upload or fetch. A client that marks all of Junk as junk only repeats the filter.
func (l reputeLedger) count(ctx context.Context, lesson storage.SpamLesson) error {
	relabelled := lesson.Before != storage.LearnedNot
	verdict, err := l.store.SpamVerdict(ctx, lesson.Message, lesson.Account)
	if err != nil || lesson.Unwanted && !relabelled && verdict.Action != spam.Accept.String() {
		return err
	}
	m, err := l.service.readRecorded(ctx, lesson.Message)
	if err != nil || !recorded.Direct(m.Header) {
		return err
	}

	m.Recipients = []spam.Recipient{{Account: lesson.Account}}
	return l.service.Senders.guard.Learn(ctx, m, lesson.Unwanted, relabelled && lesson.Shared)
}

// readRecorded returns the beginning of a stored message, with what its header says of its arrival.
func (s *Service) readRecorded(ctx context.Context, id int64) (*spam.Message, error) {
	body, err := s.Store.OpenBody(ctx, id)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	raw, err := io.ReadAll(io.NewSectionReader(body, 0, min(body.Size(), MaxChecked)))
	if err != nil {
		return nil, err
	}
	structure, err := message.ScanParts(bytes.NewReader(raw))
	if err != nil {
		return nil, err
	}
	m := recorded.Read(raw[:structure.HeaderSize])
	m.Structure = structure
	m.Raw = bytes.NewReader(raw)
	return m, nil
}
