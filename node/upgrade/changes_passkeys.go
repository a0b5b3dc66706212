package upgrade

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/go-webauthn/webauthn/protocol/webauthncose"
	"github.com/go-webauthn/webauthn/webauthn"

	"trivet/storage"
)

// weakPasskeys names the passkeys whose public key is refused, such as one of RSA with 1,024 bits.
func (t *trial) weakPasskeys(ctx context.Context) error {
	accounts, err := t.store.Accounts(ctx)
	if err != nil {
		return err
	}

	var weak []string
	for _, account := range accounts {
		have, err := t.store.SecondFactor(ctx, account.ID)
		if err != nil {
			return err
		}

		for _, f := range have.Factors {
			if f.Kind == storage.FactorPasskey && isWeakPasskey(f.Secret) {
				weak = append(weak, fmt.Sprintf("%q of %s", f.Name, account.Address))
			}
		}
	}

	t.name("passkeys with a weak key will no longer log in: %s; their owners should add another second factor and "+
		"remove these, or else need a recovery code or 'trivet account 2fa remove'", weak)
	return nil
}

func isWeakPasskey(record []byte) bool {
	var key webauthn.Credential
	if json.Unmarshal(record, &key) != nil {
		return false // it has never logged in
	}

	_, err := webauthncose.ParsePublicKey(key.PublicKey)
	return err != nil
}
