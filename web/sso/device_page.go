package sso

import (
	"net/http"
	"strconv"

	"trivet/internal/auth/oauth"
	"trivet/storage"
	"trivet/storage/identity"
	"trivet/web"
)

const devicesPath = "/account/devices"

// devicesView holds the data of the page that lists a user's devices.
type devicesView struct {
	Devices []identity.Device
	Open    bool // any program may ask for tokens
	Revoked bool // a device was just revoked
}

// Scopes returns the short names of the data that a device may use.
func (devicesView) Scopes(d identity.Device) []string { return oauth.Opens(d.Scope) }

func (p *pages) showDevices(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	devices, err := p.Store.Identities.Devices(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	return p.shell.Render(w, r, v, web.View{Title: "oauth.devices", Page: p.devicesPage,
		Data: devicesView{devices, p.openIssuer(r.Context()) != "", r.URL.Query().Has("done")}})
}

func (p *pages) revokeDevice(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	if err := p.Barrier(r.Context()); err != nil {
		return err
	}
	id, _ := strconv.ParseInt(r.PostFormValue("id"), 10, 64) // no device has the ID 0
	d, err := p.Store.Identities.Device(r.Context(), v.Account.ID, id)
	if err != nil {
		return err
	}
	if d.ID == 0 {
		return web.Refusal(storage.KindNotFound, "oauth.gone")
	}
	if err := web.Ask(r, web.Question{Text: v.T("oauth.revoke-sure", d.Name), Back: devicesPath}); err != nil {
		return err
	}
	if err := p.remove(r, d, "oauth.device.revoke"); err != nil {
		return err
	}
	http.Redirect(w, r, devicesPath+"?done", http.StatusSeeOther)
	return nil
}
