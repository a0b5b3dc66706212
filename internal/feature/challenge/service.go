// Package challenge lists and releases challenged mail. Package spam/sender decides who is asked, and
// [submit.Service.Release] makes the deliveries.
//
// A copy waits for each of its accounts separately. One command stores the deliveries for some of them and
// ends their wait, and is refused if another release has come first. So each account gets the message once.
package challenge

import (
	"context"
	"io"
	"slices"

	"trivet/internal/feature/challenge/state"
	"trivet/internal/mail/mailtrace"
	"trivet/internal/mail/submit"
	"trivet/spam"
	"trivet/spam/sign"
	"trivet/storage"
)

// Service is safe for concurrent use.
type Service struct {
	Store     *storage.Store
	Submitter func() *submit.Service
	Judge     func(context.Context, *spam.Message) []spam.Verdict
	Lists     func(context.Context) *sign.Lists
}

// Waiting returns the messages that wait for an account, the newest first.
func (s *Service) Waiting(ctx context.Context, account int64) (all []storage.KeptCopy, _ error) {
	ids, err := s.Store.Challenged.WaitingFor(ctx, account)
	if err != nil {
		return nil, err
	}

	for _, id := range slices.Backward(ids) {
		switch k, err := s.Store.KeptCopy(ctx, id); {
		case isKind(err, storage.KindNotFound): // it was discarded meanwhile
		case err != nil:
			return nil, err
		default:
			k.Accounts = nil // they may be blind copies
			all = append(all, k)
		}
	}
	return all, nil
}

// WaitingIDs returns the ids of the messages that wait for an account.
func (s *Service) WaitingIDs(ctx context.Context, account int64) ([]int64, error) {
	return s.Store.Challenged.WaitingFor(ctx, account)
}

// Answer releases a copy, and all else that its sender has written to its accounts, the oldest first. A message
// that fails does not hold up the others, and a second call takes what is left.
func (s *Service) Answer(ctx context.Context, id int64, by mailtrace.Releaser) error {
	answered, err := s.Store.Challenged.Copy(ctx, id)
	if err != nil {
		return err
	}
	ids, err := s.Store.Challenged.WaitingLike(ctx, id)
	if err != nil {
		return err
	}

	var first error
	for _, other := range ids {
		err := s.release(ctx, other, slices.Concat(answered.Waiting, answered.Released), by)
		needless := other != id && isKind(err, storage.KindNotFound)
		if first == nil && !needless {
			first = err
		}
	}
	return first
}

// Release delivers a message to one account, unless it has got it. It fails with KindNotFound if the message
// is gone, or is not for that account.
func (s *Service) Release(ctx context.Context, id, account int64) error {
	if _, err := s.Waits(ctx, id, account); err != nil {
		return err
	}
	return s.release(ctx, id, []int64{account}, mailtrace.ByRecipient)
}

// Waits reports whether an account has yet to get a message. It fails like [Service.Release].
func (s *Service) Waits(ctx context.Context, id, account int64) (bool, error) {
	k, err := s.Store.Challenged.Copy(ctx, id)
	waits := slices.Contains(k.Waiting, account)
	if isKind(err, storage.KindNotFound) || err == nil && !waits && !slices.Contains(k.Released, account) {
		return false, ErrGone
	}
	return waits, err
}

// HasCopyFrom reports whether an account has a copy from a sender, released or not.
func (s *Service) HasCopyFrom(ctx context.Context, sender string, account int64) (bool, error) {
	return s.Store.Challenged.HasCopyFrom(ctx, sender, account)
}

// Retry handles a message that its sender's server offers again. If its copy waits, Retry releases that to
// the given accounts, and returns true: the new offer must then not be delivered as well.
func (s *Service) Retry(ctx context.Context, transaction [32]byte, accounts []int64) (bool, error) {
	ids, err := s.Store.Challenged.WaitingOf(ctx, transaction)
	if err != nil || len(ids) == 0 {
		return false, err
	}
	return true, s.release(ctx, ids[0], accounts, mailtrace.ByRetry)
}

// ErrGone does not say whether somebody else has such a message.
var ErrGone = &storage.Error{Op: "release a challenged message", Kind: storage.KindNotFound,
	Hint: "no such message waits for you; it may have expired"}

// release delivers a copy to those of some accounts for which it waits.
func (s *Service) release(ctx context.Context, id int64, accounts []int64, by mailtrace.Releaser) error {
	var overtaken error
	for released := -1; ; {
		k, err := s.Store.Challenged.Copy(ctx, id)
		if err != nil {
			return err
		}

		due := slices.DeleteFunc(slices.Clone(k.Waiting), func(a int64) bool { return !slices.Contains(accounts, a) })
		switch {
		case len(due) == 0:
			return nil
		case len(k.Released) == released: // the refusal had another cause
			return overtaken
		}

		released = len(k.Released)
		if overtaken = s.deliver(ctx, k, due, by); !isKind(overtaken, storage.KindExists) {
			return overtaken
		}
	}
}

// deliver makes one attempt.
func (s *Service) deliver(ctx context.Context, k state.Copy, accounts []int64, by mailtrace.Releaser) error {
	body, err := s.Store.OpenBody(ctx, k.Message)
	if err != nil {
		return err
	}
	defer body.Close()

	others := slices.DeleteFunc(slices.Concat(k.Waiting, k.Released), func(a int64) bool { return slices.Contains(accounts, a) })
	return s.Submitter().Release(ctx, submit.Challenged{
		Release:  mailtrace.Release{Copy: k.ID, Arrived: k.Created, By: by},
		Text:     io.NewSectionReader(body, 0, body.Size()),
		Envelope: k.Envelope,
		Accounts: accounts,
		Others:   others,
		First:    len(k.Released) == 0,
		Judge:    s.Judge,
		Commit: func(ctx context.Context, all []storage.Delivery) error {
			return s.Store.Challenged.Release(ctx, k, accounts, by != mailtrace.ByRetry, all)
		},
	})
}

func isKind(err error, kind storage.Kind) bool { return err != nil && storage.KindOf(err) == kind }
