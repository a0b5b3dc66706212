package issuer

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"sync/atomic"
	"time"

	"trivet/storage"
)

const (
	settingURL = "openid.issuer"
	settingKey = "openid.key" // storage/identity watches it
)

// Issuer is safe for concurrent use. Until [Issuer.SetURL] it fails with KindNotFound.
type Issuer struct {
	store  *storage.Store
	now    func() time.Time
	parsed atomic.Pointer[keyring]
}

// New returns the issuer of a state.
func New(store *storage.Store, now func() time.Time) *Issuer {
	return &Issuer{store: store, now: now}
}

// URL identifies the issuer; its endpoints are below it.
func (i *Issuer) URL(ctx context.Context) (string, error) {
	url, err := i.store.Setting(ctx, settingURL)
	return string(url), err
}

// SetURL also makes the key, the first time.
func (i *Issuer) SetURL(ctx context.Context, url string) error {
	_, err := i.keyring(ctx)
	if storage.KindOf(err) == storage.KindNotFound {
		var key *rsa.PrivateKey
		if key, err = rsa.GenerateKey(rand.Reader, keyBits); err == nil {
			err = i.store.InitSetting(ctx, settingKey, x509.MarshalPKCS1PrivateKey(key))
		}
	}
	if err != nil {
		return err
	}
	return i.store.SetSetting(ctx, settingURL, []byte(url))
}
