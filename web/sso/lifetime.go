package sso

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"trivet/storage/identity"
)

// federatedLife is how long a device lasts if its account is linked to an OpenID provider, which
// does not report people who have left.
const federatedLife = 30 * 24 * time.Hour

// checkAge revokes a device whose user must log in at their provider again, and then fails.
func (p *pages) checkAge(r *http.Request, d identity.Device) error {
	if p.Now().Sub(d.Created) <= federatedLife {
		return nil
	}
	owner, err := p.Store.Account(r.Context(), d.Account)
	if err != nil || !p.Providers.Linked(r.Context(), owner.Address) {
		return err
	}
	if !p.Store.MayExpire() {
		return errGrant // the device works again if the clock was wrong
	}
	return cmp.Or(p.remove(r, d, "oauth.device.expire"), error(errGrant))
}

// abandoned reports whether a device's first access token has expired without a refresh. A program
// that ignores refresh tokens leaves one such device at each login. A device without a client is an
// assistant's token, which never expires.
func (p *pages) abandoned(d identity.Device) bool {
	return d.Client != "" && d.Used.Equal(d.Created) && p.Now().Sub(d.Created) > time.Hour
}

// makeRoom revokes the oldest abandoned device of an account that has reached its limit.
func (p *pages) makeRoom(r *http.Request, account int64) error {
	devices, err := p.Store.Identities.Devices(r.Context(), account)
	if i := slices.IndexFunc(devices, p.abandoned); i >= 0 && len(devices) >= identity.MaxDevices {
		return p.remove(r, devices[i], "oauth.device.expire")
	}
	return err
}

// remove revokes a device, and records that in the journal.
func (p *pages) remove(r *http.Request, d identity.Device, operation string) error {
	_, err := p.Store.Identities.RevokeDevices(r.Context(), d.Account, d.ID)
	if err == nil {
		p.note(r, d, operation)
	}
	return err
}
