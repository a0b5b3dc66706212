package web

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"net"
	"net/http"
	"strings"

	"github.com/go-webauthn/webauthn/protocol"
	"github.com/go-webauthn/webauthn/webauthn"

	"trivet/auth"
	"trivet/storage"
)

// relyingParty returns the WebAuthn relying party for new passkeys (WebAuthn section 4). The client
// controls the request's host, so only the public name is accepted, or "localhost" from a loopback
// address. For any other name it returns nil.
func (s *Shell) relyingParty(r *http.Request) (*webauthn.WebAuthn, error) {
	name := hostname(r.Host)
	own := s.hasHost() && name == hostname(s.host())
	if !own && !(name == "localhost" && remoteIP(r).IsLoopback()) {
		return nil, nil
	}
	return newRelyingParty(r)
}

// loginParty is like relyingParty for a login. It also accepts the names that were public before,
// because a passkey works only under the name for which it was made.
func (s *Shell) loginParty(r *http.Request) (*webauthn.WebAuthn, error) {
	if s.hasHost() && s.names != nil && s.names.HasName(hostname(r.Host)) {
		return newRelyingParty(r)
	}
	return s.relyingParty(r)
}

// newRelyingParty returns the WebAuthn relying party for the request's host, which the caller must have
// checked.
func newRelyingParty(r *http.Request) (*webauthn.WebAuthn, error) {
	name := hostname(r.Host)
	scheme := "https"
	if r.TLS == nil && (name == "localhost" || strings.HasSuffix(name, ".localhost")) {
		scheme = "http" // under any other name, a browser offers passkeys only with TLS
	}
	return webauthn.New(&webauthn.Config{RPID: name, RPDisplayName: "Trivet · " + name, RPOrigins: []string{scheme + "://" + strings.ToLower(r.Host)},
		AuthenticatorSelection: protocol.AuthenticatorSelection{ResidentKey: protocol.ResidentKeyRequirementDiscouraged, UserVerification: protocol.VerificationPreferred}})
}

// hostname returns host in lower case, without the port.
func hostname(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.ToLower(host)
}

// passkeyUser adapts an account to [webauthn.User].
type passkeyUser struct {
	id      int64
	address string
	keys    []webauthn.Credential
}

func (u passkeyUser) WebAuthnID() []byte                         { return binary.BigEndian.AppendUint64(nil, uint64(u.id)) }
func (u passkeyUser) WebAuthnName() string                       { return u.address }
func (u passkeyUser) WebAuthnDisplayName() string                { return u.address }
func (u passkeyUser) WebAuthnCredentials() []webauthn.Credential { return u.keys }

func newPasskeyUser(id int64, address string, have storage.SecondFactor) (passkeyUser, error) {
	u := passkeyUser{id: id, address: address}
	for _, f := range have.Factors {
		if f.Kind != storage.FactorPasskey {
			continue
		}

		var key webauthn.Credential
		if err := json.Unmarshal(f.Secret, &key); err != nil {
			return u, err
		}

		key.Authenticator.SignCount = uint32(f.Counter)
		u.keys = append(u.keys, key)
	}
	return u, nil
}

// passkeyChallenge holds the WebAuthn options for the browser and the session data that verifies
// its response.
type passkeyChallenge struct {
	Name    string               `json:"name,omitempty"` // of a passkey being registered
	Options json.RawMessage      `json:"options"`
	Session webauthn.SessionData `json:"session"`
}

// challengeOptions returns the WebAuthn options of an encoded challenge, or "" if there are none.
func challengeOptions(data []byte) string {
	var a passkeyChallenge
	if len(data) == 0 || json.Unmarshal(data, &a) != nil {
		return ""
	}
	return string(a.Options)
}

// newLoginChallenge returns an encoded login challenge, or nil if the account has no passkey that works
// under this host name.
func (s *Shell) newLoginChallenge(r *http.Request, who auth.Identity, have storage.SecondFactor) ([]byte, error) {
	u, err := newPasskeyUser(who.AccountID, who.Address, have)
	if err != nil || len(u.keys) == 0 {
		return nil, err
	}

	relyingParty, err := s.loginParty(r)
	if err != nil || relyingParty == nil {
		return nil, err
	}

	question, session, err := relyingParty.BeginLogin(u)
	if err != nil {
		return nil, err
	}
	return marshalChallenge("", question.Response, *session)
}

func marshalChallenge(name string, question any, session webauthn.SessionData) ([]byte, error) {
	options, err := json.Marshal(question)
	if err != nil {
		return nil, err
	}
	return json.Marshal(passkeyChallenge{Name: name, Options: options, Session: session})
}

// anyKeyOrder accepts the authenticators that do not sort the keys of their CBOR maps.
var anyKeyOrder = protocol.WithResponsePolicy(protocol.ResponsePolicy{AllowNonCanonicalKeyOrder: true})

// parseNewPasskey parses the browser's response to the challenge of an enrolment.
func parseNewPasskey(answer string) (*protocol.ParsedCredentialCreationData, error) {
	return protocol.ParseCredentialCreationResponseBytes([]byte(answer), anyKeyOrder)
}

// verifyPasskey reports whether one of the account's passkeys signed the challenge in data. If so, it
// sets use.Factor and use.Counter for the caller to store. Any error, or a sign of a cloned key, gives
// false.
func (s *Shell) verifyPasskey(r *http.Request, who auth.Identity, have storage.SecondFactor, data []byte, answer string, use *storage.FactorUse) bool {
	var challenge passkeyChallenge
	if json.Unmarshal(data, &challenge) != nil {
		return false
	}

	relyingParty, err := s.loginParty(r)
	if err != nil || relyingParty == nil {
		return false
	}

	parsed, err := protocol.ParseCredentialRequestResponseBytes([]byte(answer), anyKeyOrder)
	if err != nil {
		return false
	}

	u, err := newPasskeyUser(who.AccountID, who.Address, have)
	if err != nil {
		return false
	}

	key, err := relyingParty.ValidateLogin(u, challenge.Session, parsed)
	if err != nil || key.Authenticator.CloneWarning {
		return false
	}

	for _, f := range have.Factors {
		var stored webauthn.Credential
		if f.Kind == storage.FactorPasskey && json.Unmarshal(f.Secret, &stored) == nil && bytes.Equal(stored.ID, key.ID) {
			use.Factor = f.ID
			use.Counter = int64(key.Authenticator.SignCount)
			return true
		}
	}
	return false
}
