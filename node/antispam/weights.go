package antispam

import (
	"context"

	"trivet/spam"
	senders "trivet/spam/sender"
	"trivet/storage"
	spamstate "trivet/storage/spam"
)

// Lessons implements [spam.Ledger]. It adds each message's reasons.
func (l reputeLedger) Lessons(ctx context.Context, limit int) ([]spam.Lesson, error) {
	return l.lessons(ctx, limit, l.service.reasonsToWeigh)
}

// reasonsToWeigh returns the reasons whose weights a lesson trains. A deleted message trains none,
// because its label was inferred from these very reasons.
func (s *Service) reasonsToWeigh(ctx context.Context, lesson storage.SpamLesson) []spam.Reason {
	if lesson.Source == storage.LessonDeleted {
		return nil
	}
	find := s.storedReasons
	if lesson.Source == spamstate.LessonImported {
		find = s.checkImported
	}
	reasons, err := find(ctx, lesson)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		s.Log.Info("cannot find the reasons for a training sample", "message", lesson.Message, "error", err)
	}
	return reasons
}

// storedReasons returns the reasons with which a lesson's message was delivered to its account. It
// returns none for a keyword that repeats the verdict, because clients set those by themselves.
func (s *Service) storedReasons(ctx context.Context, lesson storage.SpamLesson) (out []spam.Reason, err error) {
	verdict, err := s.Store.SpamVerdict(ctx, lesson.Message, lesson.Account)
	repeats := lesson.Before == storage.LearnedNot && lesson.Unwanted == (verdict.Action != spam.Accept.String())
	if lesson.Source == storage.LessonKeyword && repeats {
		return nil, err
	}
	for _, r := range verdict.Reasons {
		out = append(out, spam.Reason(r))
	}
	return out, err
}

// checkImported returns the reasons that an imported message would get, without block lists. It trusts
// the header, which is safe because such a lesson trains only the user's own model.
func (s *Service) checkImported(ctx context.Context, lesson storage.SpamLesson) ([]spam.Reason, error) {
	m, err := s.readRecorded(ctx, lesson.Message)
	if err != nil {
		return nil, err
	}
	m.Trial = true
	offline := senders.Guard{Host: s.Senders.guard.Host, Store: s.Senders, Rates: &senders.Rates{}}
	offline.Host.Settings = func(ctx context.Context) (senders.Settings, error) {
		settings, err := s.Senders.Settings(ctx)
		settings.Lists = nil
		return settings, err
	}
	return offline.Check(ctx, m)
}
