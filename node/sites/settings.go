package sites

import (
	"cmp"
	"context"
	"strings"

	"trivet/egress"
	"trivet/hosting"
	"trivet/node/control"
	"trivet/storage"
)

// Settings holds the server-wide web settings. In a change, nil fields stay unchanged.
type Settings struct {
	WebmailNames   []string `json:"webmail_names"`
	TrustedProxies []string `json:"trusted_proxies"`
	LoginNames     []string `json:"login_names"`
}

func (s *Service) changeSettings(ctx context.Context, in Settings) (Settings, error) {
	if err := s.checkSettings(ctx, in); err != nil {
		return in, err
	}
	for name, list := range map[string][]string{hosting.SettingWebmailNames: in.WebmailNames,
		hosting.SettingTrustedProxies: in.TrustedProxies, hosting.SettingLoginNames: in.LoginNames} {
		if list == nil {
			continue
		}
		if err := s.Store.Sites.SetSetting(ctx, name, strings.Join(list, ",")); err != nil {
			return in, err
		}
	}
	if err := s.Spread(ctx, nil); err != nil {
		return in, err
	}
	return s.showSettings(ctx, control.Nothing{})
}

func (s *Service) showSettings(ctx context.Context, _ control.Nothing) (Settings, error) {
	all, err := s.Store.Sites.Catalogue(ctx)
	if err := cmp.Or(err, s.requireAdministrator(ctx, "set up the web server")); err != nil {
		return Settings{}, err
	}
	return Settings{hosting.List(all, hosting.SettingWebmailNames),
		hosting.List(all, hosting.SettingTrustedProxies), hosting.List(all, hosting.SettingLoginNames)}, nil
}

func (s *Service) checkSettings(ctx context.Context, in Settings) (err error) {
	if err := s.requireAdministrator(ctx, "set up the web server"); err != nil {
		return err
	}
	for i, name := range in.WebmailNames {
		if in.WebmailNames[i], err = storage.CanonicalDomain(name); err != nil {
			return err
		}
		if s.Server.IsSite(ctx, in.WebmailNames[i]) {
			return control.Invalid("host name "+name, "a site uses it; see 'trivet site list'")
		}
	}
	if err := new(egress.Networks).Set(strings.Join(in.TrustedProxies, ",")); err != nil {
		return control.Invalid("trusted proxies", "%w", err)
	}
	return s.checkHosts(ctx, in.LoginNames)
}
