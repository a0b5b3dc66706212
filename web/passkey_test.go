package web

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"trivet/auth"
	"trivet/storage"
)

// unsortedAuthenticator has one passkey for mail.example.org, and does not sort the keys of its CBOR maps.
type unsortedAuthenticator struct{ key ed25519.PrivateKey }

const passkeyID = "0123456789abcdef"

// data returns authenticator data with the flag "user present", further flags, a counter of zero, and the rest.
func (unsortedAuthenticator) data(flags byte, rest ...[]byte) []byte {
	party := sha256.Sum256([]byte("mail.example.org"))
	return slices.Concat(party[:], []byte{0x01 | flags, 0, 0, 0, 0}, slices.Concat(rest...))
}

func (a unsortedAuthenticator) create(challenge string) string {
	const hasCredential = 0x40
	public := slices.Concat([]byte("\xa4\x21\x58\x20"), a.key.Public().(ed25519.PublicKey), // {x: …,
		[]byte("\x20\x06\x03\x27\x01\x01")) // crv: Ed25519, alg: EdDSA, kty: OKP}
	data := a.data(hasCredential, make([]byte, 16), []byte("\x00\x10"+passkeyID), public)

	object := slices.Concat([]byte("\xa3\x68authData\x58"), []byte{byte(len(data))}, data, []byte("\x63fmt\x64none\x67attStmt\xa0"))
	return passkeyAnswer(map[string][]byte{"clientDataJSON": clientData("create", challenge), "attestationObject": object})
}

func (a unsortedAuthenticator) get(challenge string) string {
	const hasExtensions = 0x80
	data, client := a.data(hasExtensions, []byte("\xa2\x61b\xf5\x61a\xf5")), clientData("get", challenge)

	hash := sha256.Sum256(client)
	return passkeyAnswer(map[string][]byte{"clientDataJSON": client, "authenticatorData": data,
		"signature": ed25519.Sign(a.key, slices.Concat(data, hash[:]))})
}

func clientData(ceremony, challenge string) []byte {
	return fmt.Appendf(nil, `{"type":"webauthn.%s","challenge":%q,"origin":"https://mail.example.org"}`, ceremony, challenge)
}

// passkeyAnswer returns what the browser posts.
func passkeyAnswer(fields map[string][]byte) string {
	encode := base64.RawURLEncoding.EncodeToString
	response := map[string]string{}
	for name, value := range fields {
		response[name] = encode(value)
	}

	id := encode([]byte(passkeyID))
	answer, _ := json.Marshal(map[string]any{"id": id, "rawId": id, "type": "public-key", "response": response})
	return string(answer)
}

func TestPasskeyWithUnsortedKeysEnrolsAndLogsIn(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	s, r := &Shell{host: renamed{}.ServiceName}, &http.Request{Host: "mail.example.org"}
	who := auth.Identity{AccountID: 1, Address: "ann@example.org"}
	user := passkeyUser{id: who.AccountID, address: who.Address}
	device := unsortedAuthenticator{ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}

	party, err := s.relyingParty(r)
	must(err)
	_, session, err := party.BeginRegistration(user)
	must(err)
	parsed, err := parseNewPasskey(device.create(session.Challenge))
	must(err)
	key, err := party.CreateCredential(user, *session, parsed)
	must(err)
	record, err := json.Marshal(key)
	must(err)

	have := storage.SecondFactor{Factors: []storage.Factor{{ID: 7, Kind: storage.FactorPasskey, Secret: record}}}
	pending, err := s.newLoginChallenge(r, who, have)
	must(err)
	var challenge passkeyChallenge
	must(json.Unmarshal(pending, &challenge))

	var use storage.FactorUse
	if !s.verifyPasskey(r, who, have, pending, device.get(challenge.Session.Challenge), &use) || use.Factor != 7 {
		t.Errorf("the login is refused, or used factor %d, want 7", use.Factor)
	}
}
