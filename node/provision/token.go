package provision

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/storage"
)

// The operations on tokens.
var (
	AddToken = control.Spec[NewToken, Issued]{Name: "api.token.add", Args: "NAME ROLE...",
		Summary: "Create a token with some of the roles " + strings.Join(roles, ", ")}
	ListTokens = control.Spec[control.Nothing, []storage.APIToken]{Name: "api.token.list",
		Summary: "List the tokens"}
	RemoveToken = control.Spec[control.Named, control.Removed]{Name: "api.token.remove",
		Args: "NAME", Summary: "Revoke a token"}
)

// NewToken is the request of `api token add`.
type NewToken struct {
	Name   string   `json:"name"`
	Roles  []string `json:"roles"`
	Domain string   `json:"domain" help:"the only domain that it may see and change"`
	Days   int64    `json:"days" help:"days until it expires; 0: never"`
}

// Issued is a new token with its secret, which is shown only once.
type Issued struct {
	storage.APIToken
	Secret string `json:"token"`
}

const maxDays = 36_600

// Operations returns the operations on API tokens.
func (a *API) Operations() map[string]control.Operation {
	return control.Merge(AddToken.Bind(a.addToken),
		ListTokens.Bind(control.Listing(a.Store.Identities.Tokens)),
		RemoveToken.Bind(control.Removing(a.Store.Identities.RemoveToken)))
}

func (a *API) addToken(ctx context.Context, in NewToken) (out Issued, err error) {
	const op = "create a token"
	unknown := func(role string) bool { return !slices.Contains(roles, role) }
	if len(in.Roles) == 0 || slices.ContainsFunc(in.Roles, unknown) {
		return out, control.Invalid(op, "choose among the roles %s", strings.Join(roles, ", "))
	}
	if in.Days < 0 || in.Days > maxDays {
		return out, control.Invalid(op, "give 0 to %d days", maxDays)
	}
	out.APIToken = storage.APIToken{Name: in.Name, Roles: in.Roles, Domain: in.Domain}
	if in.Days > 0 {
		out.Expires = a.Now().AddDate(0, 0, int(in.Days))
	}
	out.Secret, err = a.Store.Identities.AddToken(ctx, out.APIToken)
	return out, err
}

// Feature declares the provisioning API.
func (a *API) Feature() feature.Part {
	return feature.Part{
		Name:       "provisioning",
		Operations: a.Operations(),
		Reads:      []string{"api.token.list"},
		Changes:    []string{"api.token.add", "api.token.remove"},
		None:       feature.Findings | feature.Jobs,
	}
}
