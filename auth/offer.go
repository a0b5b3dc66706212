package auth

import (
	"context"
	"net/netip"
	"slices"

	"trivet/storage"
)

// Mechanisms returns the SASL mechanisms to advertise on a channel, best first. Clients such as curl and
// mbsync choose the best one and try no other, so none is listed where it cannot work.
func (a *Authenticator) Mechanisms(ctx context.Context, c Channel) (offered []string) {
	if a.offersSCRAM(ctx, c) {
		if c.bound() && !c.BindingUnlisted {
			offered = append(offered, MechanismSCRAMPlus)
		}
		offered = append(offered, MechanismSCRAM)
	}
	if a.offersCRAM(ctx, c) {
		offered = append(offered, MechanismCRAM)
	}
	if !c.Secure {
		return offered
	}

	offered = append(offered, MechanismPlain, MechanismLogin)
	if _, tokens := a.offers(ctx); tokens {
		offered = append(offered, MechanismOAuthBearer, MechanismXOAuth2)
	}
	return offered
}

// offersSCRAM reports whether SCRAM is listed. LDAP and imported hashes need the password itself.
func (a *Authenticator) offersSCRAM(ctx context.Context, c Channel) bool {
	switch {
	case !c.Secure:
		return len(a.exempt(ctx, c)) > 0
	case c.Service == ServiceSQL:
		return !a.isFamiliar(ctx, c) || !a.hasOnlyHash(ctx, c) // a stranger must not learn who has a hash
	}

	ldap, _ := a.offers(ctx)
	return !ldap && !a.hidesSCRAM(ctx)
}

// isFamiliar reports whether a client is on this machine, or in a network from which somebody has logged in.
func (a *Authenticator) isFamiliar(ctx context.Context, c Channel) bool {
	return Loopback(c.Remote) || len(a.loginsFrom(ctx, c.Remote)) > 0
}

// offersCRAM reports whether CRAM-MD5 is listed. A client that is set to it can use it unlisted over TLS.
func (a *Authenticator) offersCRAM(ctx context.Context, c Channel) bool {
	near := a.cramHoldersAt(ctx, c)
	if len(near) == 0 {
		return false
	}
	if !c.Secure || slices.ContainsFunc(near, func(h storage.CRAMHolder) bool { return len(h.Networks) > 0 }) {
		return true
	}

	// Nobody has named this network, and other accounts could log in here, so only experience counts.
	visitors := a.loginsFrom(ctx, c.Remote)
	lacksCRAM := func(account int64) bool {
		return !slices.ContainsFunc(near, func(h storage.CRAMHolder) bool { return h.AccountID == account })
	}
	return len(visitors) > 0 && !slices.ContainsFunc(visitors, lacksCRAM)
}

// cramHoldersAt returns the accounts with CRAM-MD5 whose networks contain a client. An account that has none
// has those of [Policy.CRAMNetworks], or else the private ones and those of its recent logins.
func (a *Authenticator) cramHoldersAt(ctx context.Context, c Channel) (near []storage.CRAMHolder) {
	ip, ok := addressOf(c.Remote)
	holders, err := a.directory.CRAMHolders(ctx)
	if !ok || err != nil {
		return nil
	}

	for _, h := range holders {
		if len(h.Networks) == 0 {
			h.Networks = a.policy().CRAMNetworks
		}

		named := slices.ContainsFunc(h.Networks, func(n netip.Prefix) bool { return n.Contains(ip) })
		if named || len(h.Networks) == 0 && (ip.IsPrivate() || a.hasLoggedIn(ctx, c.Remote, h.AccountID)) {
			near = append(near, h)
		}
	}
	return near
}
