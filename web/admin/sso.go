package admin

import (
	"fmt"
	"slices"
	"strings"

	"trivet/storage"
)

// ssoActions are the forms for external identity providers, and for clients of Trivet's OpenID
// provider.
var ssoActions = map[string]action{
	"sso-oidc":      {op: "sso.oidc", subject: by("domain"), input: providerInput("oidc")},
	"sso-ldap":      {op: "sso.ldap", subject: by("domain"), input: providerInput("ldap")},
	"sso-sync":      {op: "sso.sync", input: texts()},
	"oauth-on":      {op: "sso.oauth.on", input: texts("issuer")},
	"oauth-off":     {op: "sso.oauth.off", subject: by("issuer"), input: texts(), sure: "oauth.off-sure"},
	"sso-unlink":    {op: "sso.unlink", subject: by("name"), input: named("name")},
	"client-remove": {op: "sso.client.remove", sure: "admin.sure", subject: by("name"), input: named("name")},
	"sso-remove": {op: "sso.remove", subject: by("domain"), input: texts("domain", "kind"),
		sure: "sso.sure-remove"},
	"sso-relink": {op: "sso.relink", subject: by("domain"), input: named("domain"),
		sure: "sso.sure-relink"},
	"sso-confirm": {op: "sso.confirm", subject: by("domain"), sure: "sso.sure-confirm",
		input: func(_ *call, f form) (any, error) {
			count, err := f.whole("count")
			return object{"domain": f.text("domain"), "count": count}, err
		}},
	"sso-rotate": {op: "sso.rotate", input: func(_ *call, f form) (any, error) {
		return object{"revoke": f.on("revoke")}, nil
	}},
	"source-set": {op: "fetch.client.set", subject: by("host"),
		input: func(_ *call, f form) (any, error) {
			return object{"name": f.text("host"), "file": []byte(f.Get("credentials"))}, nil
		}},
	"source-remove": {op: "fetch.client.remove", sure: "admin.sure", subject: by("host"), input: named("host")},
	"client-add": {op: "sso.client.add", subject: by("name"), show: true,
		input: func(_ *call, f form) (any, error) {
			return object{"name": f.text("name"), "redirect_uris": strings.Fields(f.Get("uris")),
				"public": f.on("public"), "mail": f.on("mail"), "issuer": f.text("issuer")}, nil
		}},
}

// providerField is a setting of a provider. Type is required, text, secret, lines, pem or check.
type providerField struct{ Key, Type, Example string }

var providerFields = map[string][]providerField{
	"oidc": {
		{"domain", "required", "example.org"}, {"issuer", "required", "https://id.example.org"},
		{"client_id", "required", "trivet"}, {"client_secret", "secret", ""},
		{"create", "check", ""}, {"right", "lines", "it=domain-admin"},
		{"scope", "lines", "groups"}, {"audience", "lines", ""}, {"address_claim", "text", ""},
		{"groups_claim", "text", "groups"}, {"nested_groups", "check", ""},
		{"hosted_domain", "lines", ""}, {"ca", "pem", ""},
	},
	"ldap": {
		{"domain", "required", "example.org"}, {"url", "required", "ldaps://ldap.example.org"},
		{"base", "required", "dc=example,dc=org"}, {"bind_dn", "text", ""},
		{"bind_password", "secret", ""}, {"create", "check", ""},
		{"right", "lines", "it=domain-admin"}, {"filter", "text", "(mail={address})"},
		{"group_filter", "text", "(member={dn})"}, {"nested_groups", "check", ""}, {"ca", "pem", ""},
	},
}

func providerInput(kind string) func(*call, form) (any, error) {
	return func(_ *call, f form) (any, error) { return providerSettings(kind, f), nil }
}

func providerSettings(kind string, f form) object {
	in := object{}
	for _, field := range providerFields[kind] {
		key := field.Key
		switch field.Type {
		case "check":
			in[key] = f.on(key)
		case "secret": // an empty field keeps the stored secret
			f.overlay(in, object{key: f.Get(key)})
		case "lines":
			lines := []any{}
			for line := range strings.Lines(f.Get(key)) {
				if line = strings.TrimSpace(line); line != "" {
					lines = append(lines, line)
				}
			}
			in[key] = lines
		default:
			in[key] = f.text(key)
		}
	}
	return in
}

// providerForm edits a provider, or adds one if Domain is empty.
type providerForm struct {
	Kind, Domain string
	Values       object
	Open         bool
}

// Fields returns the settings of the provider's kind.
func (p providerForm) Fields() []providerField { return providerFields[p.Kind] }

type ssoPage struct {
	OIDC, LDAP []object
	Providers  []providerForm
	Host       string
	Issuer     string
	OAuth      bool
	Clients    []storage.OAuthClient
	Problems   findings
	Stopped    []struct {
		Domain string
		Count  int
	}
	// Sources are the IMAP hosts at which users can sign in to import or fetch mail.
	Sources struct {
		Hosts       []string
		RedirectURI string `json:"redirect_uri"`
	}
}

func loadSSO(c *call) (any, error) {
	p := ssoPage{Host: c.PublicHost()}
	err := c.askAll([]question{{"sso.list", object{}, &p}, {"sso.client.list", object{}, &p},
		{"fetch.client.list", object{}, &p.Sources}})
	add := func(kind string, all []object) {
		for _, values := range all {
			p.Providers = append(p.Providers,
				providerForm{Kind: kind, Domain: fmt.Sprint(values["domain"]), Values: values})
		}
	}
	add("oidc", p.OIDC)
	add("ldap", p.LDAP)
	p.Providers = append(p.Providers, providerForm{Kind: "oidc"}, providerForm{Kind: "ldap"})
	refused := slices.IndexFunc(p.Providers, func(f providerForm) bool {
		return c.Form.Get("do") == "sso-"+f.Kind &&
			(f.Domain == "" || f.Domain == c.Form.Get("domain"))
	})
	if refused >= 0 {
		f := &p.Providers[refused]
		f.Open, f.Values = true, providerSettings(f.Kind, form{Values: c.Form})
	}
	return p, err
}
