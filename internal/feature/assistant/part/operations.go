package part

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/auth/oauth"
	"trivet/internal/feature/assistant"
	"trivet/internal/feature/assistant/state"
	"trivet/node/control"
	"trivet/node/sso"
	"trivet/storage"
	"trivet/web"
)

// The operations.
var (
	On = control.Spec[sso.OAuth, Endpoint]{Name: "assistant.on",
		Summary: "Let users connect assistants that read their mail and databases"}
	Off = control.Spec[control.Nothing, Endpoint]{Name: "assistant.off",
		Summary: "Close /mcp, and revoke all assistants"}
	Status = control.Spec[control.Nothing, Endpoint]{Name: "assistant.status",
		Summary: "Show whether assistants are allowed, and their URL"}
	Add = control.Spec[NewToken, Token]{Name: "assistant.add", Args: "ADDRESS NAME",
		Summary: "Make a token for an assistant that does not log in through a browser"}
	List = control.Spec[Account, []assistant.Assistant]{Name: "assistant.list", Args: "ADDRESS",
		Summary: "List the assistants of an account"}
	Show = control.Spec[Ref, Details]{Name: "assistant.show", Args: "ADDRESS ID",
		Summary: "Show an assistant and its recent calls"}
	Remove = control.Spec[Ref, control.Removed]{Name: "assistant.remove", Args: "ADDRESS ID",
		Summary: "Revoke an assistant"}
)

// Inputs and results of the operations.
type (
	Endpoint struct {
		Allowed bool   `json:"allowed"`
		URL     string `json:"url,omitempty"`
	}
	NewToken struct {
		Address   string   `json:"address"`
		Name      string   `json:"name"`
		Mail      bool     `json:"mail" help:"let it read the account's own mail"`
		Databases []string `json:"database" help:"let it read this database"`
	}
	Token struct {
		ID    int64  `json:"id"`
		URL   string `json:"url"`
		Token string `json:"token"`
	}
	Account struct {
		Address string `json:"address"`
	}
	Ref struct {
		Address string `json:"address"`
		ID      string `json:"id"`
	}
	Details struct {
		assistant.Assistant
		Calls []state.Call `json:"calls"`
	}
)

func (a assistants) turnOn(ctx context.Context, in sso.OAuth) (Endpoint, error) {
	issuer, err := a.sso.ChooseIssuer(ctx, "allow assistants", in.Issuer)
	if err != nil {
		return Endpoint{}, err
	}
	return Endpoint{true, issuer + oauth.MCPPath}, a.Store.Assistants.Allow(ctx)
}

func (a assistants) turnOff(ctx context.Context, _ control.Nothing) (Endpoint, error) {
	err := a.Store.Identities.RemoveClient(ctx, oauth.AssistantClient)
	if storage.KindOf(err) == storage.KindNotFound {
		return Endpoint{}, nil
	}
	return Endpoint{}, err
}

func (a assistants) status(ctx context.Context, _ control.Nothing) (Endpoint, error) {
	if allowed, err := assistant.Allowed(ctx, a.Store); !allowed {
		return Endpoint{}, err
	}

	issuer, err := a.sso.Issuer.URL(ctx)
	return Endpoint{true, issuer + oauth.MCPPath}, err
}

func (a assistants) add(ctx context.Context, in NewToken) (Token, error) {
	const op = "add the assistant"
	account, err := a.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return Token{}, err
	}
	readable, err := assistant.Readable(ctx, a.Store, account)
	if err != nil {
		return Token{}, err
	}

	choice := assistant.Choice{Mail: in.Mail}
	for _, name := range in.Databases {
		i := slices.IndexFunc(readable, func(d storage.Database) bool { return d.Name == name })
		if i < 0 {
			return Token{}, control.Invalid(op, "%s can read no database %q; see 'trivet database list', and use --mail for mail", account.Address, name)
		}
		choice.Databases = append(choice.Databases, readable[i].ID)
	}

	if choice.Scope() == "" {
		return Token{}, control.Invalid(op, "choose what it may read, with --mail or --database")
	}
	return a.addToken(ctx, account, in.Name, choice.Scope())
}

func (a assistants) addToken(ctx context.Context, account storage.Account, name, scope string) (out Token, err error) {
	name = strings.TrimSpace(name)
	if name == "" || !oauth.ValidName(name) {
		return out, web.Refusal(storage.KindInvalid, "security.name-wrong")
	}

	out.ID, out.Token, err = a.Store.Assistants.AddToken(ctx, account.ID, name, scope)
	if err != nil {
		return Token{}, err
	}

	endpoint, err := a.status(ctx, control.Nothing{})
	out.URL = endpoint.URL
	return out, err
}

func (a assistants) list(ctx context.Context, in Account) ([]assistant.Assistant, error) {
	account, err := a.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return nil, err
	}
	return assistant.List(ctx, a.Store, account)
}

// find returns an assistant and the ID of its account.
func (a assistants) find(ctx context.Context, in Ref) (found assistant.Assistant, owner int64, _ error) {
	account, err := a.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return found, 0, err
	}
	all, err := assistant.List(ctx, a.Store, account)
	if err != nil {
		return found, 0, err
	}

	i := slices.IndexFunc(all, func(a assistant.Assistant) bool { return strconv.FormatInt(a.ID, 10) == in.ID })
	if i < 0 {
		return found, 0, web.Refusal(storage.KindNotFound, "assistant.gone")
	}
	return all[i], account.ID, nil
}

func (a assistants) show(ctx context.Context, in Ref) (Details, error) {
	found, owner, err := a.find(ctx, in)
	if err != nil {
		return Details{}, err
	}

	calls, err := a.Store.Assistants.Calls(ctx, owner, found.ID)
	return Details{found, calls}, err
}

func (a assistants) remove(ctx context.Context, in Ref) (control.Removed, error) {
	found, owner, err := a.find(ctx, in)
	if err != nil {
		return control.Removed{}, err
	}

	_, err = a.Store.Identities.RevokeDevices(ctx, owner, found.ID)
	return control.Removed{Removed: found.Name}, err
}
