package antispam

import (
	"context"
	"time"

	"trivet/node/control"
	"trivet/paging"
	"trivet/storage"
)

// ListRequest selects entries of a listing by name and limits their number.
type ListRequest struct {
	Name  string `json:"name,omitempty"`
	Limit int    `json:"limit"`
}

// ChoiceChange changes an account's challenge and digest options. Nil fields are left unchanged.
type ChoiceChange struct {
	Address   string                 `json:"address"`
	Challenge *storage.ChallengeMode `json:"challenge,omitempty"`
	Digest    *bool                  `json:"digest,omitempty"`
}

// setSpamChoice applies the change, if any, and returns the account's resulting options.
func (s *Service) setSpamChoice(ctx context.Context, in ChoiceChange) (storage.SpamChoice, error) {
	account, err := s.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return storage.SpamChoice{}, err
	}
	choice, err := s.Store.SpamChoiceOf(ctx, account.ID)
	if err != nil {
		return choice, err
	}
	choice.Address = account.Address
	if in.Challenge == nil && in.Digest == nil {
		return choice, nil
	}
	control.Assign(&choice.Challenge, in.Challenge)
	control.Assign(&choice.Digest, in.Digest)
	if choice.Challenge != storage.ChallengeOff || choice.Digest {
		if _, err := s.PageURL(""); err != nil {
			return choice, &storage.Error{
				Op:   "enable challenges or digests for " + account.Address,
				Kind: storage.KindInvalid,
				Err:  err,
				Hint: "give --listen an https= address",
			}
		}
	}
	return choice, s.Store.SetSpamChoice(ctx, choice)
}

// Digested is the result of sending a digest on request.
type Digested struct {
	Address string `json:"address"`
	Listed  int    `json:"listed"` // messages listed; 0 if no digest was sent
}

// digestNow sends a digest immediately, in addition to the daily digests.
func (s *Service) digestNow(ctx context.Context, in control.Named) (Digested, error) {
	account, err := s.Store.AccountByAddress(ctx, in.Name)
	if err != nil {
		return Digested{}, err
	}
	choice, err := s.Store.SpamChoiceOf(ctx, account.ID)
	if err != nil {
		return Digested{}, err
	}
	choice.Address = account.Address
	now := s.Now()
	listed, err := s.sendDigest(ctx, choice, now, now.Format(time.RFC3339Nano))
	return Digested{account.Address, listed}, err
}

// KeptID identifies the stored copy of a challenged message.
type KeptID struct {
	ID int64 `json:"id"`
}

// KeptShown is the stored copy of a challenged message, with the URL of its challenge page.
type KeptShown struct {
	storage.KeptCopy
	Link string `json:"link,omitempty"`
}

// listKept returns the stored copies of challenged messages, with the links given to their senders.
func (s *Service) listKept(ctx context.Context, in ListRequest) ([]KeptShown, error) {
	found, err := s.Store.KeptCopies(ctx, paging.From(ctx).Depth(in.Limit))
	if err != nil {
		return nil, err
	}
	out := make([]KeptShown, 0, len(found))
	for _, k := range found {
		out = append(out, s.withLink(ctx, k))
	}
	return out, nil
}

func (s *Service) showKept(ctx context.Context, in KeptID) (KeptShown, error) {
	k, err := s.Store.KeptCopy(ctx, in.ID)
	if err != nil {
		return KeptShown{}, err
	}
	return s.withLink(ctx, k), nil
}

// withLink adds the URL of the challenge page, if there is one.
func (s *Service) withLink(ctx context.Context, k storage.KeptCopy) KeptShown {
	link, err := s.Senders.challengeLink(ctx, k.ID)
	if err != nil {
		link = ""
	}
	return KeptShown{k, link}
}
