package certs

import (
	"context"
	"crypto/tls"
	"fmt"

	"trivet/format/pemtext"
	"trivet/storage"
)

// settingImported holds the imported certificate with its chain and key as PEM, or is empty. All
// nodes serve it.
const settingImported = "tls.imported"

// Import is a request to import a certificate.
type Import struct {
	Certificate string `json:"certificate"` // PEM, with its chain
	Key         string `json:"key"`         // PEM
}

// importCertificate installs a certificate on all nodes, replacing any previously imported one.
func (m *Manager) importCertificate(ctx context.Context, in Import) (Details, error) {
	pair, err := pemtext.KeyPair([]byte(in.Certificate), []byte(in.Key))
	if err != nil {
		err = fmt.Errorf("%w; use PEM files, the certificate with its chain in one file and its "+
			"key, without a password, in the other", err)
	} else {
		err = checkUsable(pair.Leaf, m.Now())
	}
	if err != nil {
		return Details{}, &storage.Error{
			Op:   "import the certificate",
			Kind: storage.KindInvalid,
			Err:  err,
		}
	}
	both := pemtext.Clean([]byte(in.Certificate + "\n" + in.Key))
	return describe(&pair, SourceImported), m.keepImported(ctx, both)
}

// keepImported replaces the imported certificate, or removes it if both is nil.
func (m *Manager) keepImported(ctx context.Context, both []byte) error {
	if err := m.Store.SetSetting(ctx, settingImported, both); err != nil {
		return err
	}
	m.Keyring.refresh(ctx)
	return nil
}

// refreshImported reloads the imported certificate. The caller must hold k.mu.
func (k *Keyring) refreshImported(ctx context.Context) error {
	value, err := k.store.Setting(ctx, settingImported)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	if string(value) == k.importedPEM {
		return nil
	}
	k.importedPEM = string(value)
	if len(value) == 0 {
		k.imported.Store(nil)
		return nil
	}
	pair, err := tls.X509KeyPair(value, value)
	if err != nil {
		return fmt.Errorf("the imported certificate: %w", err)
	}
	k.imported.Store(&pair)
	return nil
}
