package sso

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"net"
	"net/http"
	"net/url"

	"trivet/internal/auth/oauth"
	"trivet/storage"
	"trivet/web"
)

// thunderbirdAddOn serves an add-on without code. Thunderbird neither discovers providers nor
// registers itself, so its manifest names the endpoints and a client ID.
func (p *pages) thunderbirdAddOn(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
	self := p.openIssuer(r.Context())
	if self == "" {
		return web.Refusal(storage.KindNotFound, "oauth.is-off")
	}
	names, err := p.Host.Names(r.Context())
	if err != nil {
		return err
	}
	manifest, err := thunderbirdManifest(self, names)
	if err != nil {
		return err
	}
	var addOn bytes.Buffer
	archive := zip.NewWriter(&addOn)
	file, err := archive.Create("manifest.json")
	if err == nil {
		err = cmp.Or(json.NewEncoder(file).Encode(manifest), archive.Close())
	}
	if err != nil {
		return err
	}
	// Firefox would try to install a file of the type application/x-xpinstall itself.
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", `attachment; filename="thunderbird-oauth.xpi"`)
	_, _ = addOn.WriteTo(w) // fails only when the client has gone away
	return nil
}

func thunderbirdManifest(issuer string, names []string) (any, error) {
	type object = map[string]any
	const redirect = "http://127.0.0.1"
	u, err := url.Parse(issuer)
	if err != nil {
		return nil, err
	}
	var hosts []string
	for _, name := range names {
		hosts = append(hosts, name)
		if u.Port() != "" { // the search for address books includes the port
			hosts = append(hosts, net.JoinHostPort(name, u.Port()))
		}
	}
	id, err := oauth.Registration{Name: "Thunderbird", Redirects: []string{redirect}}.ClientID()
	return object{
		"manifest_version": 2,
		"name":             "OAuth for " + u.Hostname(),
		"version":          "1.0",
		"browser_specific_settings": object{
			"gecko": object{"id": "trivet-oauth@" + u.Hostname(), "strict_min_version": "140.0"}},
		"oauth_provider": object{
			"issuer":                u.Hostname(),
			"issuerIdentifier":      issuer,
			"clientId":              id,
			"authorizationEndpoint": issuer + oauth.AuthorizePath,
			"tokenEndpoint":         issuer + oauth.TokenPath,
			"redirectionEndpoint":   redirect,
			"usePKCE":               true,
			"useExternalBrowser":    true,
			"hostnames":             hosts,
			"scopes":                oauth.AllData,
		},
	}, err
}
