package sqlmail

import (
	"context"
	"slices"
	"strings"

	"trivet/storage"
)

// maxSuppressions limits a list for entries that are added by hand. Others are never refused; the
// account's hourly limit bounds them.
const maxSuppressions = 100_000

func sameList(a, b string) bool { return strings.EqualFold(strings.TrimSpace(a), strings.TrimSpace(b)) }

// Suppressions returns the suppression list of an account.
func (s *Service) Suppressions(ctx context.Context, account int64) ([]Suppression, error) {
	all, err := s.state.Suppressions(ctx, account)
	return append([]Suppression{}, all...), err
}

// SetSuppressed adds an entry to a suppression list, or removes it.
func (s *Service) SetSuppressed(ctx context.Context, entry Suppression, suppressed bool) error {
	parsed, err := parseOne("the address", entry.Address)
	if err == nil {
		err = checkList(entry.List)
	}
	if err != nil {
		return err
	}
	entry.Address = keyOf(parsed)
	present, err := s.state.SuppressionsOf(ctx, entry.Account, entry.Address)
	if err != nil {
		return err
	}
	present = slices.DeleteFunc(present, func(other Suppression) bool { return !sameList(other.List, entry.List) })
	if len(present) > 0 {
		entry.List = present[0].List
	}
	if suppressed {
		return s.suppress(ctx, entry)
	}
	err = s.state.Unsuppress(ctx, entry)
	for i := 1; err == nil && i < len(present); i++ { // earlier releases kept each spelling
		err = s.state.Unsuppress(ctx, present[i])
	}
	return err
}

func (s *Service) suppress(ctx context.Context, entry Suppression) error {
	if entry.Reason == "manual" {
		full, err := s.state.HasSuppressions(ctx, entry.Account, s.maxSuppressions)
		if err != nil {
			return err
		}
		if full {
			return refuse(storage.KindTooLarge, "the suppression list has %d entries; remove some", s.maxSuppressions)
		}
	}
	return s.state.Suppress(ctx, entry)
}

// suppressedFor returns the reason why an address gets no mail of a list, which may be empty, or "".
func (s *Service) suppressedFor(ctx context.Context, account int64, address, list string) (string, error) {
	entries, err := s.state.SuppressionsOf(ctx, account, address)
	for _, entry := range entries {
		if entry.List == "" || sameList(entry.List, list) {
			return "on the suppression list: " + entry.Reason, nil
		}
	}
	return "", err
}
