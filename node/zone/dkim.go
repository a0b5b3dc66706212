package zone

import (
	"context"
	"crypto"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"slices"
	"strings"
	"time"

	"trivet/internal/node/publicdns"
	"trivet/node/control"
	"trivet/storage"
)

// rsaBits is the size of a new RSA key. Verifiers must support it (RFC 8301 section 3.2), and its
// record fits in one UDP answer.
const rsaBits = 2048

// DKIMKey describes a DKIM key for display. It never includes the private key.
type DKIMKey struct {
	storage.DKIMKey
	Algorithm string `json:"algorithm"`
	Name      string `json:"name"`   // DNS name of the key's record
	Record    string `json:"record"` // TXT
}

func shownKey(k storage.DKIMKey) DKIMKey {
	return DKIMKey{k, k.Algorithm(), k.Name(), k.Record()}
}

// DKIMChange is the request of the DKIM key commands.
type DKIMChange struct {
	Domain   string `json:"domain"`
	Selector string `json:"selector,omitempty"`
	Ed25519  bool   `json:"ed25519,omitempty"`
	Force    bool   `json:"force,omitempty"`
}

// QuotedText formats a TXT value for a zone file, as quoted strings of at most 255 bytes (RFC 1035
// section 3.3).
func QuotedText(text string) string {
	var pieces []string
	for piece := range slices.Chunk([]byte(text), 255) {
		pieces = append(pieces, `"`+string(piece)+`"`)
	}
	return strings.Join(pieces, " ")
}

// retiredFor is how long mail signed with a retired key may still be in transit: the usual queue
// lifetime plus a margin.
const retiredFor = 7 * 24 * time.Hour

// activateDKIMKey starts signing with a key. Unless forced, it requires the key to be published,
// because signatures would otherwise fail.
func (z *Zones) activateDKIMKey(ctx context.Context, in DKIMChange) (DKIMKey, error) {
	key, err := z.dkimKey(ctx, in.Domain, in.Selector)
	if err != nil {
		return key, err
	}
	if !in.Force {
		if err := z.keyIsPublished(ctx, key); err != nil {
			return DKIMKey{}, err
		}
	}
	if err := z.Store.ActivateDKIMKey(ctx, in.Domain, in.Selector); err != nil {
		return DKIMKey{}, err
	}
	return z.dkimKey(ctx, in.Domain, in.Selector)
}

// keyIsPublished returns an error unless the key's record is in DNS. It bypasses the node's cache.
func (z *Zones) keyIsPublished(ctx context.Context, key DKIMKey) error {
	refuse := func(why string) error {
		return &storage.Error{
			Op:   "sign with " + key.Selector,
			Kind: storage.KindInvalid,
			Err:  errors.New(why),
			Hint: "publish the record that 'trivet domain dns " + key.Domain +
				"' shows, and wait until it is visible; or use --force",
		}
	}
	resolver, err := z.NewResolver()
	if err != nil {
		return refuse(err.Error())
	}
	found, err := publicdns.New(z.Replica, resolver).LookupTXT(ctx, key.Name)
	switch {
	case err != nil:
		return refuse("the DNS has no record " + key.Name + ": " + err.Error())
	case len(found) > 1:
		return refuse("the DNS has several records " + key.Name)
	case keyOf(found[0]) != keyOf(key.Record):
		return refuse("the DNS has another key at " + key.Name)
	}
	return nil
}

// inTransit reports whether mail signed with a retired key may still be in transit.
func (k DKIMKey) inTransit(now time.Time) bool {
	return k.State == storage.DKIMRetired && now.Before(k.Changed.Add(retiredFor))
}

// removeDKIMKey deletes a key. Unless forced, it refuses while mail signed with the key may be in
// transit.
func (z *Zones) removeDKIMKey(ctx context.Context, in DKIMChange) (control.Removed, error) {
	key, err := z.dkimKey(ctx, in.Domain, in.Selector)
	if err != nil {
		return control.Removed{}, err
	}
	if !in.Force && key.inTransit(z.Now()) {
		return control.Removed{}, &storage.Error{
			Op:   "remove key " + in.Selector,
			Kind: storage.KindInvalid,
			Err:  errors.New("mail signed with this key may still be in transit"),
			Hint: "keep the key and its record until " +
				key.Changed.Add(retiredFor).Format(time.DateOnly) + "; or use --force",
		}
	}
	return control.Removed{Removed: in.Selector}, z.Store.RemoveDKIMKey(ctx, in.Domain, in.Selector)
}

func (z *Zones) dkimOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"dkim.list": control.Op(func(ctx context.Context, in DKIMChange) ([]DKIMKey, error) {
			keys, err := z.Store.DKIMKeys(ctx, in.Domain)
			shown := make([]DKIMKey, len(keys))
			for i, k := range keys {
				shown[i] = shownKey(k)
			}
			return shown, err
		}),
		"dkim.rotate": control.Op(func(ctx context.Context, in DKIMChange) (DKIMKey, error) {
			return z.addDKIMKey(ctx, in.Domain, in.Ed25519, storage.DKIMNext)
		}),
		"dkim.activate": control.Op(z.activateDKIMKey),
		"dkim.remove":   control.Op(z.removeDKIMKey),
	}
}

func (z *Zones) dkimKey(ctx context.Context, domain, selector string) (DKIMKey, error) {
	keys, err := z.Store.DKIMKeys(ctx, domain)
	if err != nil {
		return DKIMKey{}, err
	}
	i := slices.IndexFunc(keys, func(k storage.DKIMKey) bool { return k.Selector == selector })
	if i < 0 {
		return DKIMKey{}, &storage.Error{
			Op:   "find key " + selector,
			Kind: storage.KindNotFound,
			Hint: "see 'trivet domain dkim list " + domain + "'",
		}
	}
	return shownKey(keys[i]), nil
}

// addDKIMKey generates a key. Its selector contains the date, followed by a letter if that selector
// is taken, so that the order of keys is visible in DNS.
func (z *Zones) addDKIMKey(
	ctx context.Context, domain string, ed bool, state storage.DKIMState,
) (DKIMKey, error) {
	key, prefix, err := newDKIMKey(ed)
	if err != nil {
		return DKIMKey{}, err
	}
	for i := range storage.MaxDKIMKeys + 1 {
		selector := prefix + z.Now().UTC().Format("20060102")
		if i > 0 {
			selector += string(rune('a' + i - 1))
		}
		err = z.Store.AddDKIMKey(ctx, domain, selector, key, state)
		if storage.KindOf(err) == storage.KindExists {
			continue
		}
		if err != nil {
			return DKIMKey{}, err
		}
		return z.dkimKey(ctx, domain, selector)
	}
	return DKIMKey{}, err
}

func newDKIMKey(ed bool) (key crypto.Signer, prefix string, err error) {
	if ed {
		_, private, err := ed25519.GenerateKey(rand.Reader)
		return private, "e", err
	}
	key, err = rsa.GenerateKey(rand.Reader, rsaBits)
	return key, "r", err
}

// EnsureDKIMKey creates an active key for a domain that has none. The key need not be published
// first, because a new domain has not sent mail yet.
func (z *Zones) EnsureDKIMKey(ctx context.Context, domain string) error {
	keys, err := z.Store.DKIMKeys(ctx, domain)
	if err != nil || len(keys) > 0 {
		return err
	}
	_, err = z.addDKIMKey(ctx, domain, false, storage.DKIMActive)
	return err
}
