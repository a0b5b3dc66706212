package sso

import (
	"trivet/internal/base/work"
	"trivet/internal/feature"
)

// Feature declares single sign-on.
func (s *Service) Feature() feature.Part {
	return feature.Part{
		Name:       "single sign-on",
		Operations: s.Operations(),
		Reads:      []string{"sso.client.list", "sso.list"},
		Changes: []string{
			"sso.client.add", "sso.client.remove", "sso.confirm", "sso.ldap", "sso.oauth.off",
			"sso.oauth.on", "sso.oidc", "sso.relink", "sso.remove", "sso.rotate", "sso.sync",
			"sso.unlink",
		},
		Once: []string{"sso.confirm", "sso.relink", "sso.sync"},
		Effects: map[string]work.Effect{
			"sso.ldap": work.Requested,
			"sso.oidc": work.Requested,
		},
		Jobs: feature.Loop("check identity providers", work.External, s.Run),
		Data: accountData,
		None: feature.Findings,
	}
}

var accountData = feature.Declare(
	feature.Data{
		Kind:      "sign-on-link",
		Tables:    "identity_link",
		Lock:      feature.Harmless,
		Removal:   feature.Undoable,
		Departure: feature.Stays,
		List:      feature.Select("SELECT kind FROM identity_link WHERE account_id = ?"),
		Restore:   feature.OmitAccess,
	},
)
