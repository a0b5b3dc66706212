package arc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/spf/dkim"
)

// Status is the state of a chain (RFC 8617 section 4.4).
type Status string

const (
	None      Status = "none"
	Pass      Status = "pass"
	Fail      Status = "fail"
	TempError Status = "temperror" // a DNS lookup failed
)

// Verdict is the result of verifying a chain.
type Verdict struct {
	Status  Status
	Reason  string   // explains a status other than Pass
	Domains []string // the sealing domains, oldest first; trustworthy only with Pass
	Results []string // each sealer's authentication results without i=, oldest first
}

// Verifier verifies a message's ARC chain. It is fed in the same way as [dkim.Verifier].
type Verifier struct {
	header    dkim.Header
	chain     chain
	problem   error
	signature *dkim.Signature // message signature of the newest ARC set
}

// Begin receives the header, and requests from bodies the hash that the chain needs.
func (v *Verifier) Begin(h dkim.Header, bodies *dkim.Bodies) {
	v.header = h
	if v.chain, v.problem = gather(h); v.problem != nil || len(v.chain) == 0 {
		return
	}
	v.signature, v.problem = dkim.ParseSignature(v.chain[len(v.chain)-1].signature)
	if v.problem != nil {
		return
	}
	if slices.ContainsFunc(v.signature.HeaderKeys, func(k string) bool { return strings.EqualFold(k, fieldSeal) }) {
		v.problem = errors.New("ARC-Message-Signature must not cover ARC-Seal") // section 4.1.2
		return
	}
	v.signature.Want(bodies)
}

// Sealed reports whether the message has any ARC fields.
func (v *Verifier) Sealed() bool { return v.problem != nil || len(v.chain) > 0 }

// Verify verifies the chain. Call it after the whole body is written.
func (v *Verifier) Verify(ctx context.Context, r dkim.Resolver) Verdict {
	out := Verdict{Status: Fail}
	if v.problem != nil {
		out.Reason = v.problem.Error()
		return out
	}
	if len(v.chain) == 0 {
		return Verdict{Status: None, Reason: "nobody has sealed the message"}
	}
	for _, s := range v.chain {
		_, results, _ := strings.Cut(s.results.Value(), ";")
		out.Results = append(out.Results, strings.TrimSpace(results))
		out.Domains = append(out.Domains, strings.ToLower(s.tags.Word("d")))
	}
	err := v.check(ctx, r)
	var keyErr *dkim.KeyError
	switch {
	case err == nil:
		out.Status = Pass
		return out
	case errors.As(err, &keyErr) && keyErr.Temporary:
		out.Status = TempError
	}
	out.Reason = err.Error()
	return out
}

// check performs steps 4 and 6 of section 5.2: it verifies the newest message signature, and then
// all seals, newest first.
func (v *Verifier) check(ctx context.Context, r dkim.Resolver) error {
	if err := v.signature.CheckBody(); err != nil {
		return fmt.Errorf("signature %d: %w", len(v.chain), err)
	}
	key, err := v.signature.Key(ctx, r)
	if err == nil {
		err = v.signature.CheckHeader(v.header, key)
	}
	if err != nil {
		return fmt.Errorf("signature %d: %w", len(v.chain), err)
	}
	for n := len(v.chain); n > 0; n-- {
		if err := v.chain[:n].checkSeal(ctx, r); err != nil {
			return fmt.Errorf("seal %d: %w", n, err)
		}
	}
	return nil
}

// checkSeal checks the seal of the newest set of c.
func (c chain) checkSeal(ctx context.Context, r dkim.Resolver) error {
	tags := c[len(c)-1].tags
	algorithm := dkim.Algorithm(tags.Word("a"))
	signature, err := tags.Bytes("b")
	if err != nil {
		return err
	}
	if tags.Word("d") == "" || tags.Word("s") == "" {
		return errors.New("no d= or s=")
	}
	key, err := dkim.LookupKey(ctx, r, tags.Word("d"), tags.Word("s"))
	if err != nil {
		return err
	}
	if err := key.Usable(algorithm); err != nil {
		return err
	}
	if key.Verify(c.sealed(), signature) != nil {
		return errors.New("verification failed: an ARC set was changed")
	}
	return nil
}
