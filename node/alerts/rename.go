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
}
