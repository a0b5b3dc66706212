package alerts

import (
	"context"
	"slices"
	"strings"

	"trivet/storage"
)

// FollowRename updates the alert recipients when an account is renamed, and removes an erased
// account's address.
func (m *Monitor) FollowRename(ctx context.Context, r storage.Renamed) error {
	return m.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		s, err := m.settings(ctx)
		var renamed []string
		for _, address := range s.Mail {
			if lower := strings.ToLower(address); r.Of(lower) != lower {
				address = r.Of(lower)
			}
			if address != "" && !slices.Contains(renamed, address) {
				renamed = append(renamed, address)
			}
		}
		if err != nil || slices.Equal(renamed, s.Mail) {
			return err
		}
		s.Mail = renamed
		return m.SaveSetting(ctx, settingName, s)
	})
}

// HasRecipient reports whether alerts are mailed to an address.
func (m *Monitor) HasRecipient(ctx context.Context, address string) (bool, error) {
	s, err := m.settings(ctx)
	return slices.ContainsFunc(s.Mail, func(a string) bool { return strings.EqualFold(a, address) }), err
}

// AddRecipient adds an address to those that alerts are mailed to.
func (m *Monitor) AddRecipient(ctx context.Context, address string) error {
	return m.Dispatcher.Edit(ctx, func(ctx context.Context) error {
		s, err := m.settings(ctx)
		if err != nil || slices.Contains(s.Mail, address) {
			return err
		}
		s.Mail = append(s.Mail, address)
		return m.SaveSetting(ctx, settingName, s)
	})
}
