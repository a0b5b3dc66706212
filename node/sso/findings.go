package sso

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"

	"trivet/node/health"
	"trivet/storage"
	"trivet/storage/identity"
	"trivet/web"
)

// Findings returns at least one finding for each provider. They come from the providers' recorded
// status and, if live is set, from a test by this node.
func (s *Service) Findings(ctx context.Context, live bool) []health.Finding {
	all, err := s.Store.Identities.Sources(ctx)
	if err != nil {
		return []health.Finding{{Check: health.Say("sso"), Status: health.Fail,
			Found: web.Verbatim(err.Error())}}
	}
	found := make([][]health.Finding, len(all))
	var testing sync.WaitGroup
	for i, at := range all {
		testing.Go(func() { found[i] = s.findingsOf(ctx, at, live) })
	}
	testing.Wait()
	return slices.Concat(found...)
}

func (s *Service) findingsOf(
	ctx context.Context, at storage.IdentitySource, live bool,
) []health.Finding {
	st, fine := statusOf(at), health.Say("sso-no-failure")
	if live {
		st.Error, fine = cmp.Or(errorText(s.try(ctx, at)), st.Error), health.Say("sso-works")
	}
	if problems := s.problems(ctx, at, st); len(problems) > 0 {
		return problems
	}
	return []health.Finding{{Check: checkOf(at), Status: health.OK, Found: fine}}
}

func checkOf(at storage.IdentitySource) web.Phrase {
	if at.Kind == kindLDAP {
		return health.Say("sso-ldap", at.Domain)
	}
	return health.Say("sso-oidc", at.Domain)
}

// problems returns what is wrong with a provider of the given status.
func (s *Service) problems(
	ctx context.Context, at storage.IdentitySource, st status,
) (all []health.Finding) {
	add := func(status health.Status, found, advice web.Phrase) {
		all = append(all, health.Finding{ID: health.IDOf(advice, at.Domain), Check: checkOf(at), Status: status,
			Found: found, Advice: advice})
	}
	if failure := cmp.Or(st.Error, st.Refusal); failure != "" && at.Kind == kindLDAP {
		add(health.Fail, web.Verbatim(failure), health.Say("sso-ldap-advice", at.Domain))
	} else if failure != "" {
		add(health.Fail, web.Verbatim(failure), health.Say("sso-oidc-advice", at.Domain))
	}
	if st.Held > 0 {
		add(health.Fail, health.Say("sso-stopped", st.Held, st.Enabled),
			health.Say("sso-stopped-advice", at.Domain, st.Held))
	}
	if st.Hidden > 0 {
		add(health.Warn, health.Say("sso-hidden", st.Hidden), health.Say("sso-hidden-advice"))
	}
	var settings OIDC
	if at.Kind != kindOIDC || json.Unmarshal(at.Settings, &settings) != nil {
		return all
	}
	if slices.Contains(settings.Audiences, "account") {
		add(health.Warn, health.Say("sso-any-client"), health.Say("sso-any-client-advice", at.Domain))
	}
	former, _ := s.formerLinks(ctx, at, settings.Issuer) // the next round reads them again
	former = slices.DeleteFunc(former, func(l identity.Link) bool {
		return uuid.MatchString(idOf(l.Subject)) // these need no decision
	})
	if len(former) > 0 {
		add(health.Warn, health.Say("sso-former-issuer", len(former)),
			health.Say("sso-former-issuer-advice", at.Domain, at.Domain))
	}
	return all
}
