package idptest

import "net/http"

// Tenant is the ID of the tenant at [Entra].
const Tenant = "aaaabbbb-0000-cccc-1111-dddd2222eeee"

// Vendor describes how a kind of OpenID provider differs from the others.
type Vendor struct {
	path string // of the issuer
	// userInfo lists the claims of the userinfo endpoint; nil: all.
	userInfo []string
	// codeFirst says that a malformed code is refused before the secret is checked.
	codeFirst          bool
	badSecret, badCode refusal
}

type refusal struct {
	status            int
	code, description string
}

// The vendors.
var (
	Entra = Vendor{path: "/" + Tenant + "/v2.0", userInfo: []string{"sub", "name", "email"},
		codeFirst: true,
		badSecret: refusal{http.StatusUnauthorized, "invalid_client",
			"AADSTS7000222: The provided client secret keys are expired.\r\nTrace ID: 1\r\n"},
		badCode: refusal{http.StatusBadRequest, "invalid_grant", "AADSTS9002313: Invalid request."}}
	Google = Vendor{userInfo: []string{"sub", "name", "email", "email_verified", "hd"},
		badSecret: refusal{http.StatusUnauthorized, "invalid_client", "Unauthorized"},
		badCode:   refusal{http.StatusBadRequest, "invalid_grant", "Malformed auth code."}}
	Keycloak = Vendor{path: "/realms/corp",
		badSecret: refusal{http.StatusUnauthorized, "unauthorized_client",
			"Invalid client or Invalid client credentials"},
		badCode: refusal{http.StatusBadRequest, "invalid_grant", "Code not valid"}}
)
