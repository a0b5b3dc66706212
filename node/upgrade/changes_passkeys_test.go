package upgrade

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/json"
	"strings"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestTrialNamesWeakPasskeys(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org")
	for name, bits := range map[string]int{"old": 1024, "new": 2048} {
		key, err := rsa.GenerateKey(rand.Reader, bits)
		f.Must(err)

		const keyType, algorithm, modulus, exponent, typeRSA, rs256 = 1, 3, -1, -2, 3, -257 // of COSE
		public, err := cbor.Marshal(map[int]any{keyType: typeRSA, algorithm: rs256, modulus: key.N.Bytes(), exponent: []byte{1, 0, 1}})
		f.Must(err)
		record, err := json.Marshal(map[string][]byte{"id": []byte(name), "publicKey": public})
		f.Must(err)

		passkey := storage.Factor{Account: ann.ID, Kind: storage.FactorPasskey, Name: name, Secret: record}
		f.Must(f.AddFactor(ctx, passkey, [][sha256.Size]byte{{1}}))
	}

	const want = `log in: "old" of ann@example.org; `
	if got, err := tryStored(ctx, f.Store, 19); err != nil || len(got) != 1 || !strings.Contains(got[0], want) {
		t.Errorf("got %q (%v), want one line with %q", got, err, want)
	}
}
