package arc

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"time"

	"trivet/spf/dkim"
)

// ErrSealed means that no set may be added: the chain is marked cv=fail, is full (RFC 8617 sections
// 5.1 and 5.2), or could not be verified because of a DNS failure.
var ErrSealed = errors.New("the chain takes no more sets")

// Sealer adds an ARC set to a forwarded message. Feed it the outgoing message in the same way as a
// [Verifier].
type Sealer struct {
	Key dkim.PrivateKey
	// Results is the value of our Authentication-Results field from when the message arrived,
	// including the authserv-id.
	Results string
	// Chain is the status of the chain when the message arrived.
	Chain Status

	header dkim.Header
	hash   *dkim.BodyHash
}

// Begin receives the header, and requests from bodies the hash to be signed.
func (s *Sealer) Begin(h dkim.Header, bodies *dkim.Bodies) {
	s.header = h
	s.hash = bodies.Want(dkim.Relaxed, dkim.NoLimit)
}

// Fields returns the three ARC fields to prepend to the message. Call it after the whole body is
// written. It fails with [ErrSealed] if no set may be added.
func (s *Sealer) Fields(now time.Time) (string, error) {
	n, err := s.next()
	if err != nil {
		return "", err
	}
	existing := chain(nil)
	cv := "none"
	switch {
	case s.Chain == Pass:
		cv = "pass"
		if existing, err = gather(s.header); err != nil {
			return "", fmt.Errorf("seal: the chain was changed on the way through: %w", err)
		}
	case n > 1:
		cv = "fail"
	}
	added := set{results: dkim.Field(fmt.Sprintf("%s: i=%d; %s\r\n", fieldResults, n, s.Results))}
	own := []string{fmt.Sprint("i=", n)}
	if added.signature, err = dkim.SignField(fieldSignature, own, s.Key, s.header, s.keys(), s.hash.Sum(), now); err != nil {
		return "", err
	}
	if err := s.seal(existing, &added, n, cv, now); err != nil {
		return "", err
	}
	return string(added.seal + added.signature + added.results), nil
}

// keys returns the names of the fields to sign: those that DKIM signs, and the existing DKIM
// signatures (section 4.1.2).
func (s *Sealer) keys() []string {
	keys := dkim.SignedKeys(s.header)
	for range min(len(s.header.All("DKIM-Signature")), dkim.MaxSignatures) {
		keys = append(keys, "DKIM-Signature")
	}
	return keys
}

// next returns the instance number of the new set.
func (s *Sealer) next() (int, error) {
	n := 0
	for _, f := range s.header.All(fieldSeal) {
		tags, err := dkim.ParseTags(f.Value())
		if err == nil && strings.EqualFold(tags.Word("cv"), "fail") {
			return 0, ErrSealed
		}
		if i, err := instance(f); err == nil {
			n = max(n, i)
		}
	}
	for _, name := range []string{fieldSignature, fieldResults} {
		for _, f := range s.header.All(name) {
			if i, err := instance(f); err == nil {
				n = max(n, i)
			}
		}
	}
	if n >= MaxSets || s.Chain == TempError {
		return 0, ErrSealed // an unverified chain must not be marked cv=fail
	}
	return n + 1, nil
}

// seal signs the existing sets and the added one. For a broken chain, existing is empty (section
// 5.1.2).
func (s *Sealer) seal(existing chain, added *set, n int, cv string, now time.Time) error {
	algorithm, err := s.Key.Algorithm()
	if err != nil {
		return err
	}
	text := func(signature string) dkim.Field {
		return dkim.Fold(fieldSeal, []string{fmt.Sprint("i=", n), "a=" + string(algorithm), fmt.Sprint("t=", now.Unix()), "cv=" + cv,
			"d=" + s.Key.Domain, "s=" + s.Key.Selector, "b=" + signature})
	}
	added.seal = text("")
	if added.tags, err = dkim.ParseTags(added.seal.Value()); err != nil {
		return err
	}
	whole := append(append(chain{}, existing...), *added)
	signature, err := s.Key.Sign(whole.sealed())
	if err != nil {
		return err
	}
	added.seal = text(base64.StdEncoding.EncodeToString(signature))
	return nil
}
