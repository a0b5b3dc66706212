package fetch

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/imap/migrate"
	"trivet/internal/auth/remoteauth"
	"trivet/storage"
)

// CallbackPath is the page to which a provider sends the user after a sign-in.
const CallbackPath = "/mail/fetching/signed-in"

const (
	settingClients = "fetch.clients" // OAuth clients by IMAP host, in JSON
	signInTime     = 30 * time.Minute
)

func (s *Service) clients(ctx context.Context) (map[string]remoteauth.Credentials, error) {
	all := map[string]remoteauth.Credentials{}
	text, err := s.cfg.Store.Setting(ctx, settingClients)
	if err == nil {
		err = json.Unmarshal(text, &all)
	} else if storage.KindOf(err) == storage.KindNotFound {
		err = nil
	}
	return all, err
}

// SignInHosts returns the IMAP hosts at which users can sign in with OAuth.
func (s *Service) SignInHosts(ctx context.Context) ([]string, error) {
	all, err := s.clients(ctx)
	return slices.Sorted(maps.Keys(all)), err
}

// SetClient sets the OAuth client by which users sign in at a server; nil removes it.
func (s *Service) SetClient(ctx context.Context, server string, c *remoteauth.Credentials) error {
	at, err := migrate.ParseServer(strings.ToLower(server))
	if err != nil {
		return invalid(err)
	}
	all, err := s.clients(ctx)
	switch _, known := all[at.Host]; {
	case err != nil:
		return err
	case c == nil && !known:
		return &storage.Error{Op: "remove the OAuth client for " + at.Host, Kind: storage.KindNotFound,
			Hint: "see 'trivet fetch client list'"}
	case c == nil:
		delete(all, at.Host)
	case c.UserConfig("").Endpoint.AuthURL == "" || c.PrivateKey != "" || c.RefreshToken != "":
		return invalid(errors.New(`a client for users needs "tenant" or "auth_uri", ` +
			`and neither "private_key" nor "refresh_token"`))
	default:
		all[at.Host] = *c
	}
	text, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return s.cfg.Store.SetSetting(ctx, settingClients, text)
}

// clientFor returns the client for a server. Its tokens must go to no other.
func (s *Service) clientFor(ctx context.Context, server string) (*remoteauth.Client, error) {
	at, err := migrate.ParseServer(strings.ToLower(server))
	if err != nil {
		return nil, &Failure{ProblemServer, err}
	}
	all, err := s.clients(ctx)
	c, known := all[at.Host]
	if err == nil && !known {
		err = &Failure{ProblemPassword, fmt.Errorf("no OAuth client is registered for %s", at.Host)}
	}
	return &remoteauth.Client{Credentials: c, Transport: s.cfg.Transport}, err
}

// Request holds a user's input to add a source or to start an import, without any secret.
type Request struct {
	Server, User string
	Mailbox      string `json:",omitempty"` // for an import, the one to import below
	Minutes      int64  `json:",omitempty"`
	Delete       bool   `json:",omitempty"`
	NewOnly      bool   `json:",omitempty"`
	Import       bool   `json:",omitempty"`
	Again        bool   `json:",omitempty"` // the import also takes what was deleted here
}

// Source returns the requested source, without credentials.
func (r Request) Source(account int64) Source {
	return Source{Ref: Ref{Account: account}, Server: r.Server, User: r.User, Mailbox: r.Mailbox,
		Minutes: r.Minutes, Delete: r.Delete}
}

// signIn is a sign-in in progress. It travels signed in OAuth's state parameter, so that any node can
// complete it.
type signIn struct {
	Request
	Expires int64
	Nonce   string
}

// derive returns the signature of a state and its PKCE verifier. Both are valid for one account only.
func (s *Service) derive(ctx context.Context, account int64, payload string) (mac, verifier string, _ error) {
	key, err := s.cfg.Key(ctx)
	sum := func(purpose string) string {
		h := hmac.New(sha256.New, key)
		fmt.Fprintln(h, purpose, account, payload)
		return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
	}
	return sum("state"), sum("verifier"), err
}

// BeginSignIn returns the provider's page on which the user allows the request.
func (s *Service) BeginSignIn(ctx context.Context, account int64, r Request) (string, error) {
	client, err := s.clientFor(ctx, r.Server)
	if err != nil {
		return "", err
	}
	callback, err := s.cfg.PageURL(CallbackPath)
	if err != nil {
		return "", err
	}
	text, err := json.Marshal(signIn{r, s.cfg.Now().Add(signInTime).Unix(), rand.Text()})
	if err != nil {
		return "", err
	}
	payload := base64.RawURLEncoding.EncodeToString(text)
	mac, verifier, err := s.derive(ctx, account, payload)
	if err != nil {
		return "", err
	}
	return client.SignInURL(callback, payload+"."+mac, verifier, r.User), nil
}

// FinishSignIn redeems the provider's code, and returns the request and the value for [Source.OAuth].
func (s *Service) FinishSignIn(ctx context.Context, account int64, state, code string) (Request, string, error) {
	payload, given, _ := strings.Cut(state, ".")
	mac, verifier, err := s.derive(ctx, account, payload)
	if err != nil {
		return Request{}, "", err
	}
	var begun signIn
	text, _ := base64.RawURLEncoding.DecodeString(payload) // what is signed is valid
	if !hmac.Equal([]byte(mac), []byte(given)) || json.Unmarshal(text, &begun) != nil ||
		s.cfg.Now().Unix() > begun.Expires {
		return Request{}, "", &Failure{ProblemSignIn, errors.New("the sign-in has expired, or is another account's")}
	}
	credentials, err := s.redeem(ctx, begun.Server, code, verifier)
	if err != nil {
		err = &Failure{ProblemSignIn, err}
	}
	return begun.Request, credentials, err
}

func (s *Service) redeem(ctx context.Context, server, code, verifier string) (string, error) {
	if code == "" {
		return "", remoteauth.ErrDenied
	}
	client, err := s.clientFor(ctx, server)
	if err != nil {
		return "", err
	}
	callback, err := s.cfg.PageURL(CallbackPath)
	if err == nil {
		err = client.Redeem(ctx, callback, code, verifier)
	}
	return remoteauth.Credentials{RefreshToken: client.RefreshToken}.JSON(), err
}
