package submit

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"trivet/spf/arc"
	"trivet/spf/dkim"
	"trivet/storage"
)

// signer adds DKIM signatures and ARC seals with the keys of the hosted domains.
type signer struct {
	store    Store
	hostname string
	log      *slog.Logger
}

// SigningKeys returns those keys of a domain that are active.
func SigningKeys(known []storage.DKIMKey) (keys []dkim.PrivateKey) {
	for _, k := range known {
		if k.State == storage.DKIMActive {
			keys = append(keys, dkim.PrivateKey{Domain: k.Domain, Selector: k.Selector, Key: k.Private})
		}
	}
	return keys
}

// keys returns the active keys of a domain, or none if the domain is not hosted here.
func (s signer) keys(ctx context.Context, domain string) ([]dkim.PrivateKey, error) {
	known, err := s.store.DKIMKeys(ctx, domain)
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}
	return SigningKeys(known), err
}

// signCopy returns the DKIM and ARC fields for a copy in the transaction id.
func (s signer) signCopy(
	ctx context.Context, id string, m *Message, c *messageCopy,
) (fields string, err error) {
	content := func() io.Reader { return io.MultiReader(bytes.NewReader(c.fields), c.content(m)) }
	// RSA is most of the cost of a submission, and local recipients do not need a signature.
	if c.leavesSystem() {
		if fields, err = s.sign(ctx, c.signers, content(), m.received); err != nil {
			return "", err
		}
	}

	if c.sealer == "" || m.Authentication == nil {
		return fields, nil
	}

	seal, err := s.seal(ctx, id, c.sealer, content(), m)
	return fields + seal, err
}

// sign returns a DKIM-Signature field (RFC 6376) for each active key of the domains.
func (s signer) sign(
	ctx context.Context, domains []string, content io.Reader, now time.Time,
) (string, error) {
	var keys []dkim.PrivateKey
	for _, domain := range domains {
		active, err := s.keys(ctx, domain)
		if err != nil {
			return "", err
		}
		keys = append(keys, active...)
	}

	if len(keys) == 0 {
		return "", nil
	}

	signatures, err := dkim.NewSigner(keys, 0)
	if err != nil {
		return "", err
	}
	if _, err := io.Copy(signatures, content); err != nil {
		return "", err
	}
	return signatures.Fields(now)
}

// seal returns the ARC set (RFC 8617 section 5.1) by which a forwarding domain attests the
// authentication results that the message had on arrival.
func (s signer) seal(
	ctx context.Context, id, domain string, content io.Reader, m *Message,
) (string, error) {
	keys, err := s.keys(ctx, domain)
	if len(keys) == 0 || err != nil {
		return "", err
	}

	key := keys[0]
	for _, k := range keys { // prefer RSA, which every receiver supports
		if algorithm, err := k.Algorithm(); err == nil && algorithm == dkim.RSA {
			key = k
		}
	}

	results := strings.Join(append([]string{s.hostname}, m.Authentication.Results...), ";\r\n\t")
	sealer := &arc.Sealer{Key: key, Chain: m.Authentication.ARC, Results: results}
	var bodies dkim.Bodies
	split := dkim.Splitter{
		Begin: func(h dkim.Header) { sealer.Begin(h, &bodies) },
		Body:  func(b []byte) { bodies.Write(b) },
	}

	if _, err := io.Copy(&split, content); err != nil {
		return "", fmt.Errorf("seal: %w", err)
	}
	if err := split.Close(); err != nil {
		return "", fmt.Errorf("seal: %w", err)
	}

	fields, err := sealer.Fields(m.received)
	if err != nil {
		// The chain is full or the fields cannot be signed. Forward the message without a seal.
		s.log.LogAttrs(ctx, slog.LevelInfo, "message not sealed",
			slog.String("id", id), slog.Any("error", err))
		return "", nil
	}
	return fields, nil
}
