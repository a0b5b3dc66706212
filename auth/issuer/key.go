package issuer

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"

	"trivet/storage"
)

const keyBits = 2048

// keyring is the key that signs, and the public halves of its predecessors. Until the first
// rotation the setting is a bare key in PKCS #1; afterwards it is this, in JSON.
type keyring struct {
	Current jose.JSONWebKey
	Retired []retiredKey
	setting []byte
}

type retiredKey struct {
	Key   jose.JSONWebKey
	Until time.Time // when its last token expires
}

func webKey(private *rsa.PrivateKey) jose.JSONWebKey {
	id := sha256.Sum256(private.N.Bytes())
	return jose.JSONWebKey{Key: private, KeyID: hex.EncodeToString(id[:8]),
		Algorithm: string(jose.RS256), Use: "sig"}
}

// keyring returns the current keys, which the caller must not modify. It reads the setting on each
// call, because any node may rotate them.
func (i *Issuer) keyring(ctx context.Context) (*keyring, error) {
	setting, err := i.store.Setting(ctx, settingKey)
	if err != nil {
		return nil, err
	}
	if known := i.parsed.Load(); known != nil && bytes.Equal(known.setting, setting) {
		return known, nil
	}
	ring := &keyring{setting: setting}
	if first, err := x509.ParsePKCS1PrivateKey(setting); err == nil {
		ring.Current = webKey(first)
	} else if err := json.Unmarshal(setting, ring); err != nil {
		return nil, err
	}
	i.parsed.Store(ring)
	return ring, nil
}

func (r *keyring) unexpired(now time.Time) []retiredKey {
	return slices.DeleteFunc(slices.Clone(r.Retired),
		func(k retiredKey) bool { return now.After(k.Until) })
}

// Keys returns the public keys whose tokens are accepted, starting with the current key.
func (i *Issuer) Keys(ctx context.Context) (set jose.JSONWebKeySet, err error) {
	ring, err := i.keyring(ctx)
	if err != nil {
		return set, err
	}
	set.Keys = []jose.JSONWebKey{ring.Current.Public()}
	for _, retired := range ring.unexpired(i.now()) {
		set.Keys = append(set.Keys, retired.Key)
	}
	return set, nil
}

// Rotate switches to a new signing key and returns its ID. Tokens signed with earlier keys stay
// valid unless revoke is set.
func (i *Issuer) Rotate(ctx context.Context, revoke bool) (keyID string, err error) {
	const op = "rotate the signing key"
	private, err := rsa.GenerateKey(rand.Reader, keyBits)
	if err != nil {
		return "", err
	}
	old, err := i.keyring(ctx)
	if storage.KindOf(err) == storage.KindNotFound {
		err = &storage.Error{Op: op, Kind: storage.KindNotFound,
			Hint: "the first 'trivet sso client add' creates it"}
	}
	if err != nil {
		return "", err
	}
	ring := keyring{Current: webKey(private)}
	now := i.now()
	if !revoke {
		ring.Retired = append(old.unexpired(now),
			retiredKey{old.Current.Public(), now.Add(lives[Refresh])})
	}
	setting, err := json.Marshal(ring)
	if err != nil {
		return "", err
	}
	return ring.Current.KeyID, i.store.SetSetting(ctx, settingKey, setting)
}
