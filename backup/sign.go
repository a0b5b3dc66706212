package backup

import (
	"crypto/ed25519"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
)

var errForged = errors.New("select another backup, and check who can write to the destination")

// signerOf returns the public half of a key, or "" for none.
func signerOf(key ed25519.PrivateKey) string {
	if key == nil {
		return ""
	}
	return hex.EncodeToString(key.Public().(ed25519.PublicKey))
}

// signedText returns the canonical form of a manifest without its signature. It includes the fields
// that this release does not know.
func signedText(manifest []byte) ([]byte, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(manifest, &fields); err != nil {
		return nil, err
	}
	delete(fields, "signature")
	return json.Marshal(fields)
}

// sign signs the manifest, and thereby the hashes of the index and of all blobs. key may be nil.
func (b *Backup) sign(key ed25519.PrivateKey) error {
	if key == nil {
		return nil
	}
	b.Signer = signerOf(key)
	manifest, err := json.Marshal(b)
	if err != nil {
		return err
	}
	text, err := signedText(manifest)
	b.Signature = ed25519.Sign(key, text)
	return err
}

// checkSignature returns an error if the manifest of b was changed after it was signed.
func (b Backup) checkSignature(manifest []byte) error {
	if b.Signer == "" {
		return nil
	}
	key, keyErr := hex.DecodeString(b.Signer)
	text, err := signedText(manifest)
	if keyErr != nil || err != nil || len(key) != ed25519.PublicKeySize || !ed25519.Verify(key, text, b.Signature) {
		return fmt.Errorf("backup %s does not match its signature; %w", b.ID, errForged)
	}
	return nil
}

// markStrangers marks the backups that lack the signer of the first signed one of their lineage.
func markStrangers(backups []Backup) {
	signers := map[string]string{}
	for i, b := range backups {
		if signers[b.Lineage] == "" && b.altered == nil {
			signers[b.Lineage] = b.Signer
		} else if signers[b.Lineage] != b.Signer {
			backups[i].stranger = fmt.Errorf("backup %s is not signed with the key of the backups before it; %w",
				b.ID, errForged)
		}
	}
}

// WithSigner returns a copy of r that refuses to read backups that signer has not signed. An empty
// signer accepts the first one of each lineage, and "any" accepts all.
func (r *Repository) WithSigner(signer string) *Repository {
	pinned := *r
	pinned.signer = signer
	return &pinned
}

// checkOrigin returns an error if b, whose index is x, is not what its signer wrote.
func (r *Repository) checkOrigin(b Backup, x *index) error {
	switch {
	case b.altered != nil:
		return b.altered
	case x.Signer != b.Signer:
		return fmt.Errorf("the signature of backup %s was removed or replaced; %w", b.ID, errForged)
	case r.signer == "":
		return b.stranger
	case r.signer != "any" && b.Signer != r.signer:
		return fmt.Errorf("backup %s is not signed by %s; %w", b.ID, r.signer, errForged)
	}
	return nil
}
