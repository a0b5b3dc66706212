package sites

import (
	"context"
	"fmt"
	"time"

	"trivet/node/control"
	"trivet/node/journal"
	"trivet/storage"
)

// tokenKey is the context key of the bearer.
type tokenKey struct{}

// bearer describes the site token that a request presented. The zero value means no token.
type bearer struct {
	site, maker int64
	secret      string
}

func bearerOf(ctx context.Context) bearer {
	b, _ := ctx.Value(tokenKey{}).(bearer)
	return b
}

// Actor returns the account making the request. The operator counts as an administrator, and a
// token as the zero account.
func (s *Service) Actor(ctx context.Context) (storage.Account, error) {
	switch name := journal.Actor(ctx); {
	case bearerOf(ctx).site != 0:
		return storage.Account{}, nil
	case name == journal.OperatorName:
		return storage.Account{Admin: true}, nil
	default:
		return s.Store.AccountByAddress(ctx, name)
	}
}

// Authorize returns a site if the caller has at least the given role in it. A caller with no role
// gets a not-found error.
func (s *Service) Authorize(
	ctx context.Context, name string, need storage.SiteRole,
) (*storage.Site, error) {
	all, err := s.Store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}
	actor, err := s.Actor(ctx)
	if err != nil {
		return nil, err
	}
	refusal := &storage.Error{Op: fmt.Sprintf("site %.50q", name), Kind: storage.KindNotFound,
		Hint: "see 'trivet site list'"}
	for _, site := range all.Sites {
		role := site.RoleOf(actor)
		if bearerOf(ctx).site == site.ID {
			role = storage.SiteDeployer
		}
		switch {
		case site.Name != name || role == "":
		case role.Includes(need):
			return site, nil
		default:
			refusal.Kind, refusal.Hint = storage.KindDenied, "this needs the role "+string(need)
		}
	}
	return nil, refusal
}

// mayStillDeploy checks the token and the role again after an upload, which may outlast both.
func (s *Service) mayStillDeploy(ctx context.Context, name string) error {
	if token := bearerOf(ctx); token.site != 0 {
		_, err := s.WithToken(ctx, name, token.secret)
		return err
	}
	_, err := s.Authorize(ctx, name, storage.SiteDeployer)
	return err
}

func (s *Service) requireAdministrator(ctx context.Context, op string) error {
	actor, err := s.Actor(ctx)
	if err == nil && !actor.Admin {
		err = &storage.Error{Op: op, Kind: storage.KindDenied, Hint: "ask an administrator"}
	}
	return err
}

// WithToken validates a token and returns a context that may deploy to its site. A token is valid
// only while its creator may deploy.
func (s *Service) WithToken(ctx context.Context, name, secret string) (context.Context, error) {
	denied := &storage.Error{Op: "check the token", Kind: storage.KindDenied,
		Hint: "create a token with 'trivet site token add'"}
	site, err := s.Store.Sites.ByName(ctx, name)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil, denied
	}
	if err != nil {
		return nil, err
	}
	token, valid := site.Token(secret, s.Now())
	if valid && token.Account != 0 {
		maker, err := s.Store.Account(ctx, token.Account)
		valid = err == nil && site.RoleOf(maker).Includes(storage.SiteDeployer)
	}
	if !valid {
		return nil, denied
	}
	ctx = context.WithValue(ctx, tokenKey{}, bearer{site.ID, token.Account, secret})
	return journal.WithActor(ctx, "token "+token.Name), nil
}

// Grant is a request to give an account a role in a site. An empty role revokes it.
type Grant struct {
	Name    string           `json:"name"`
	Account string           `json:"account"`
	Role    storage.SiteRole `json:"role"`
}

func (s *Service) grant(ctx context.Context, in Grant) (*description, error) {
	site, err := s.Authorize(ctx, in.Name, storage.SiteOwner)
	if err != nil {
		return nil, err
	}

	site, err = s.changed(ctx, in.Name, s.Store.Sites.Grant(ctx, site.ID, in.Account, in.Role))
	if err != nil {
		return nil, err
	}
	return s.describe(ctx, site), nil
}

// Token is the input and output of the operations on a site's deploy tokens.
type Token struct {
	Name   string        `json:"name"` // the site's name
	Label  string        `json:"label"`
	Valid  time.Duration `json:"valid,omitempty"` // lifetime of the token; 0: it never expires
	Secret string        `json:"token,omitempty"` // set only in the response
}

func (s *Service) addToken(ctx context.Context, in Token) (Token, error) {
	site, err := s.Authorize(ctx, in.Name, storage.SiteOwner)
	if err != nil {
		return in, err
	}
	maker, err := s.Actor(ctx)
	if err != nil {
		return in, err
	}
	token := storage.SiteToken{Name: in.Label, Account: maker.ID}
	if in.Valid < 0 {
		return in, control.Invalid("add a token", "the validity period is negative")
	} else if in.Valid > 0 {
		token.Expires = s.Now().Add(in.Valid)
	}
	in.Secret, err = s.Store.Sites.AddToken(ctx, site.ID, token)
	return in, s.Spread(ctx, err)
}

func (s *Service) removeToken(ctx context.Context, in Token) (control.Removed, error) {
	site, err := s.Authorize(ctx, in.Name, storage.SiteOwner)
	if err == nil {
		err = s.Store.Sites.RevokeToken(ctx, site.ID, in.Label)
	}
	return control.Removed{Removed: in.Label}, s.Spread(ctx, err)
}
