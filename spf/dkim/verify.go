package dkim

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"trivet/internal/base/textutil"
)

// MaxSignatures is the number of signatures verified per message, from the top. Each costs a DNS
// lookup.
const MaxSignatures = 8

// Status is the result of verifying a signature, with the values of RFC 8601 section 2.7.1.
type Status string

const (
	Pass      Status = "pass"
	Fail      Status = "fail"      // the signature does not match the message
	Policy    Status = "policy"    // the signature is not accepted, whether or not it matches
	TempError Status = "temperror" // a DNS lookup failed
	PermError Status = "permerror" // the signature or its key is invalid or missing
)

// Result describes a signature and the outcome of its verification.
type Result struct {
	Status    Status
	Reason    string // explains a status other than Pass
	Domain    string // d=, in lower case
	Selector  string
	Identity  string // i=
	Algorithm Algorithm
	KeyBits   int
	Testing   bool   // the domain is testing DKIM (t=y)
	Signature string // the start of b=, which identifies the signature (RFC 6008)
}

// Verifier verifies the DKIM signatures of a message. Pass the header to Begin, write the body to
// the [Bodies], and then call Verify.
type Verifier struct {
	Clock func() time.Time // nil means time.Now

	header     Header
	signatures []candidate
	ignored    int
}

// candidate is a signature with any error found before looking up its key.
type candidate struct {
	*Signature
	problem error
}

// Begin receives the header, and requests from bodies the hashes that its signatures need.
func (v *Verifier) Begin(h Header, bodies *Bodies) {
	v.header = h
	for _, f := range h.All("DKIM-Signature") {
		if len(v.signatures) == MaxSignatures {
			v.ignored++
			continue
		}
		c := candidate{}
		c.Signature, c.problem = ParseSignature(f)
		if c.problem == nil {
			c.problem = v.check(c.Signature)
		}
		if c.problem == nil {
			c.Want(bodies)
		}
		v.signatures = append(v.signatures, c)
	}
}

// check validates the DKIM-specific tags v= and i=, and the expiry.
func (v *Verifier) check(s *Signature) error {
	if version, _ := s.Tags.Get("v"); version != "1" {
		return errors.New("v= is not 1")
	}
	if _, domain := identity(s); domain != s.Domain && !strings.HasSuffix(domain, "."+s.Domain) {
		return errors.New("i= is outside of d=")
	}
	now := time.Now
	if v.Clock != nil {
		now = v.Clock
	}
	if !s.Expires.IsZero() && now().After(s.Expires) {
		return errors.New("the signature has expired")
	}
	return nil
}

// identity returns i= and its domain.
func identity(s *Signature) (whole, domain string) {
	whole = s.Tags.Word("i")
	if whole == "" {
		return "@" + s.Domain, s.Domain
	}
	return whole, domainText(textutil.DomainOf(whole))
}

// Verify returns a result for each signature, from the top. Call it after the whole body is
// written. It looks up the keys concurrently.
func (v *Verifier) Verify(ctx context.Context, r Resolver) []Result {
	results := make([]Result, len(v.signatures))
	var all sync.WaitGroup
	for i, c := range v.signatures {
		results[i] = c.describe()
		if err := c.bodyProblem(); err != nil { // skip the lookup if the signature cannot pass
			results[i].fail(err)
			continue
		}
		if i == len(v.signatures)-1 { // the last needs no goroutine of its own
			v.verify(ctx, r, c.Signature, &results[i])
			break
		}
		all.Go(func() { v.verify(ctx, r, c.Signature, &results[i]) })
	}
	all.Wait()
	if v.ignored > 0 {
		results = append(results, Result{Status: Policy,
			Reason: fmt.Sprintf("%d more signatures were not verified: there are more than %d", v.ignored, MaxSignatures)})
	}
	return results
}

// describe returns a Result with the signature's identifying fields and any parse error.
func (c candidate) describe() Result {
	result := Result{Domain: c.Domain, Selector: c.Selector, Algorithm: c.Algorithm}
	result.Identity, _ = identity(c.Signature)
	result.Signature = c.Tags.Word("b")
	result.Signature = result.Signature[:min(len(result.Signature), 8)]
	if c.problem != nil {
		result.Status, result.Reason = PermError, c.problem.Error()
	}
	return result
}

// bodyProblem returns the signature's parse error, or else the result of the body check.
func (c candidate) bodyProblem() error {
	if c.problem != nil {
		return c.problem
	}
	return c.CheckBody()
}

// fail records a body hash error, unless r already has a status.
func (r *Result) fail(err error) {
	if r.Status != "" {
		return
	}
	r.Status, r.Reason = Fail, err.Error()
	if errors.Is(err, errUnsignedText) {
		r.Status = Policy
	}
}

func (v *Verifier) verify(ctx context.Context, r Resolver, s *Signature, result *Result) {
	key, err := s.Key(ctx, r)
	var keyErr *KeyError
	if errors.As(err, &keyErr) {
		result.Status, result.Reason = PermError, keyErr.Reason
		if keyErr.Temporary {
			result.Status = TempError
		}
		return
	}
	result.KeyBits, result.Testing = key.Bits, key.Testing
	if _, domain := identity(s); key.Strict && domain != s.Domain { // section 3.6.1, t=s
		result.Status, result.Reason = PermError, "i= is a subdomain of d=, which the key forbids"
		return
	}
	result.Status = Pass
	if err := s.CheckHeader(v.header, key); err != nil {
		result.Status, result.Reason = Fail, err.Error()
	}
}
