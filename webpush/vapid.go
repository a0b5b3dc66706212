package webpush

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net/url"
	"time"
)

// tokenLife is half the lifetime that RFC 8292 allows, to tolerate clock skew.
const tokenLife = 12 * time.Hour

var encode = base64.RawURLEncoding.EncodeToString

// Key identifies a server to push services. A subscription is bound to it.
type Key struct {
	Public  string // the key that browsers subscribe with, in base64url
	private *ecdsa.PrivateKey
}

// NewKey derives a Key from a secret of 32 random bytes.
func NewKey(secret []byte) (Key, error) {
	private, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), secret)
	if err != nil {
		return Key{}, err
	}
	public, err := private.PublicKey.Bytes()
	return Key{Public: encode(public), private: private}, err
}

// authorization returns the Authorization header for a push service: a signed JWT and the public
// key.
func (k Key) authorization(service *url.URL, contact string, now time.Time) (string, error) {
	claims, err := json.Marshal(map[string]any{
		"aud": service.Scheme + "://" + service.Host,
		"exp": now.Add(tokenLife).Unix(),
		"sub": contact,
	})
	if err != nil {
		return "", err
	}
	token := encode([]byte(`{"typ":"JWT","alg":"ES256"}`)) + "." + encode(claims)
	hash := sha256.Sum256([]byte(token))
	r, s, err := ecdsa.Sign(rand.Reader, k.private, hash[:])
	if err != nil {
		return "", err
	}
	signature := append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)
	return "vapid t=" + token + "." + encode(signature) + ", k=" + k.Public, nil
}
