package certs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"trivet/format/pemtext"
	"trivet/node/control"
	"trivet/storage"
)

// ACMEChange is a change to the [ACMESettings]. Nil fields are left unchanged.
type ACMEChange struct {
	Agreed    *bool     `json:"agreed"`
	Directory *string   `json:"directory"`
	Email     *string   `json:"email"`
	Challenge *string   `json:"challenge"`
	Names     *[]string `json:"names"`
	Profile   *string   `json:"profile,omitempty"`
	Roots     *string   `json:"roots"`
}

// Check validates the change.
func (change ACMEChange) Check() error {
	if change.Challenge != nil && !slices.Contains(Challenges[:], *change.Challenge) {
		return fmt.Errorf("--challenge is one of %s", strings.Join(Challenges[:], ", "))
	}
	if change.Directory != nil {
		if u, err := url.Parse(*change.Directory); err != nil || u.Scheme != "https" ||
			u.Host == "" {
			return fmt.Errorf("--directory: %q is not an https URL", *change.Directory)
		}
	}
	if change.Email != nil && *change.Email != "" && !strings.Contains(*change.Email, "@") {
		return fmt.Errorf("--email: invalid address %q", *change.Email)
	}
	if change.Names != nil {
		for _, name := range *change.Names {
			if _, err := canonicalName(name); err != nil {
				return fmt.Errorf("--name: %w", err)
			}
		}
	}
	odd := func(r rune) bool { return r <= ' ' || r > '~' }
	if change.Profile != nil && strings.ContainsFunc(*change.Profile, odd) {
		return fmt.Errorf("--profile: invalid profile name %q", *change.Profile)
	}
	if change.Roots != nil && *change.Roots != "" && len(PublicPEM([]byte(*change.Roots))) == 0 {
		return errors.New("--root: the file has no PEM certificate")
	}
	return nil
}

// changeACME applies the change and returns the resulting settings.
func (m *Manager) changeACME(ctx context.Context, change ACMEChange) (ACMESettings, error) {
	if err := change.Check(); err != nil {
		return ACMESettings{}, &storage.Error{
			Op:   "change the ACME settings",
			Kind: storage.KindInvalid,
			Err:  err,
		}
	}
	s, err := m.acmeSettings(ctx)
	if err != nil || change == (ACMEChange{}) {
		return s, err
	}
	control.Assign(&s.Agreed, change.Agreed)
	control.Assign(&s.Directory, change.Directory)
	control.Assign(&s.Email, change.Email)
	control.Assign(&s.Challenge, change.Challenge)
	control.Assign(&s.Profile, change.Profile)
	if change.Roots != nil {
		s.Roots = string(pemtext.Clean([]byte(*change.Roots)))
	}
	if change.Names != nil {
		s.Names = []string{}
		for _, name := range *change.Names {
			canonical, err := canonicalName(name)
			if err != nil {
				return s, err
			}
			s.Names = append(s.Names, canonical)
		}
	}
	value, err := json.Marshal(s)
	if err != nil {
		return s, err
	}
	if err := m.Store.SetSetting(ctx, SettingACME, value); err != nil {
		return s, err
	}
	return m.acmeSettings(ctx)
}
