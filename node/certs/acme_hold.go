package certs

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	acmeprotocol "github.com/mholt/acmez/v3/acme"

	"trivet/node/internal/dnsprovider"
)

const (
	// holdFolder has a file of holds for each CA. They are replicated, so that they outlast a
	// restart and a change of leader.
	holdFolder = "holds/"
	// maxHold limits a Retry-After. It is the longest period of Let's Encrypt's rate limits.
	maxHold = 7 * 24 * time.Hour
)

// hold is a CA's request to send no orders for a while. Without Name and Domain it covers all.
type hold struct {
	Name string `json:"name,omitempty"`
	// Domain is a registered domain that has too many certificates. Renewals are exempt from that
	// limit, so of the names in it the hold covers only those without a certificate, and Name.
	Domain string    `json:"domain,omitempty"`
	Until  time.Time `json:"until"`
	Reason string    `json:"reason"`
}

func (h hold) Error() string {
	return fmt.Sprintf("the authority asks to wait until %s UTC: %s",
		h.Until.UTC().Format(time.DateTime), h.Reason)
}

func (h hold) covers(name string, renewal bool) bool {
	return h.Name == "" || h.Name == name ||
		h.Domain != "" && !renewal && dnsprovider.Within(name, h.Domain)
}

// The wording of Let's Encrypt's rate limits. ACME itself does not say what a limit applies to.
var (
	domainLimit = regexp.MustCompile(`already issued for "([^"]+)"`)
	nameLimit   = regexp.MustCompile(`exact set|failed authorizations|prevented from requesting`)
)

// hold returns the hold that the CA asked for when the attempt failed with err, if any.
func (o *attempt) hold(err error) (h hold, asked bool) {
	problem, _ := errors.AsType[acmeprotocol.Problem](err)
	limited := problem.Type == acmeprotocol.ProblemTypeRateLimited
	if err == nil || !limited && o.retryAfter == 0 {
		return hold{}, false
	}
	h = hold{
		Until:  o.acme.manager.Now().Add(cmp.Or(o.retryAfter, acmeBackoff.First)),
		Reason: fmt.Sprintf("%.300s", cmp.Or(problem.Detail, http.StatusText(o.status))),
	}
	general := limited || o.status == http.StatusTooManyRequests ||
		o.status >= http.StatusInternalServerError
	if domain := domainLimit.FindStringSubmatch(problem.Detail); domain != nil {
		h.Name, h.Domain = o.name, domain[1]
	} else if !general || nameLimit.MatchString(problem.Detail) ||
		strings.Contains(problem.Detail, o.name) {
		h.Name = o.name
	}
	return h, true
}

type holds []hold

// on returns the longest hold on an order for name.
func (all holds) on(name string, renewal bool) (longest hold, held bool) {
	for _, h := range all {
		if h.covers(name, renewal) && h.Until.After(longest.Until) {
			longest, held = h, true
		}
	}
	return longest, held
}

// holds returns the holds of the current CA that have not ended.
func (a *ACME) holds(ctx context.Context, c *acmeClient) (all holds) {
	if value, err := a.manager.Store.CertificateFile(ctx, holdFolder+c.issuer.IssuerKey()); err == nil {
		_ = json.Unmarshal(value, &all) // ignore a format of a later release
	}
	now := a.manager.Now()
	return slices.DeleteFunc(all, func(h hold) bool { return !mustWait(now, h.Until) })
}

func (a *ACME) keepHold(ctx context.Context, c *acmeClient, h hold) error {
	value, err := json.Marshal(append(a.holds(ctx, c), h))
	if err != nil {
		return err
	}
	return a.manager.Store.PutCertificateFile(ctx, holdFolder+c.issuer.IssuerKey(), value, nil)
}

// mustWait reports whether a stored pause still lasts. One that ends later than any pause can was
// stored by a clock that was ahead.
func mustWait(now, until time.Time) bool { return until.After(now) && until.Sub(now) <= 2*maxHold }
