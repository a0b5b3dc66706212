package certs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/caddyserver/certmagic"
	acmeprotocol "github.com/mholt/acmez/v3/acme"
)

// Bounds on the CA's Retry-After for renewal information (ARI, RFC 9773 section 4.3).
const (
	leastRenewalPoll = time.Minute
	usualRenewalPoll = 6 * time.Hour // if the CA gives no Retry-After
	mostRenewalPoll  = 24 * time.Hour
	// renewalRetry is the delay after a failed query, and renewalTimeout limits one query.
	renewalRetry   = time.Hour
	renewalTimeout = 30 * time.Second
)

// renewAt returns when to renew a certificate: at the time that the CA suggests, or else when a
// third of its lifetime remains. It is never later than when a twentieth remains.
func renewAt(leaf *x509.Certificate, info acmeprotocol.RenewalInfo) time.Time {
	life := leaf.NotAfter.Sub(leaf.NotBefore)
	if info.SelectedTime.IsZero() {
		return leaf.NotAfter.Add(-life / 3)
	}
	if latest := leaf.NotAfter.Add(-life / 20); info.SelectedTime.After(latest) {
		return latest
	}
	return info.SelectedTime
}

// renewalRecord is certmagic's metadata for a certificate, including the CA's renewal information.
type renewalRecord struct {
	resource certmagic.CertificateResource
	order    acmeprotocol.Certificate
}

// renewalRecord loads the metadata of the certificate for name.
func (a *ACME) renewalRecord(
	ctx context.Context, c *acmeClient, name string,
) (r renewalRecord, err error) {
	value, err := a.storage.Load(ctx, certmagic.StorageKeys.SiteMeta(c.issuer.IssuerKey(), name))
	if err == nil {
		err = json.Unmarshal(value, &r.resource)
	}
	if err == nil {
		err = json.Unmarshal(r.resource.IssuerData, &r.order)
	}
	return r, err
}

// renewal returns the stored renewal information for leaf, or the zero value.
func (r renewalRecord) renewal(leaf *x509.Certificate) (info acmeprotocol.RenewalInfo) {
	id, err := acmeprotocol.ARIUniqueIdentifier(leaf)
	if known := r.order.RenewalInfo; err == nil && known != nil && known.UniqueIdentifier == id {
		return *known
	}
	return info
}

// renewal returns the stored renewal information for a name's certificate, or the zero value.
func (a *ACME) renewal(
	ctx context.Context, c *acmeClient, name string, leaf *x509.Certificate,
) acmeprotocol.RenewalInfo {
	r, err := a.renewalRecord(ctx, c, name)
	if err != nil {
		return acmeprotocol.RenewalInfo{} // renewAt then uses the lifetime
	}
	return r.renewal(leaf)
}

// askRenewal refreshes a certificate's renewal information if that is due. CAs move the renewal
// time forward before they revoke a certificate. The answer is stored in certmagic's metadata.
func (a *ACME) askRenewal(
	ctx context.Context, c *acmeClient, name string, leaf *x509.Certificate,
) error {
	r, err := a.renewalRecord(ctx, c, name)
	if err != nil {
		return err
	}
	known, now := r.renewal(leaf), a.manager.Now()
	// An expired certificate must not be asked about (RFC 9773 section 4.3).
	if now.After(leaf.NotAfter) || known.RetryAfter != nil && mustWait(now, *known.RetryAfter) ||
		!a.mayAsk(name, now) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, renewalTimeout)
	defer cancel()
	about := certmagic.Certificate{Certificate: tls.Certificate{Leaf: leaf}}
	info, err := c.issuer.GetRenewalInfo(ctx, about)
	if errors.Is(err, acmeprotocol.ErrUnsupported) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("ask when to renew the certificate of %s: %w", name, err)
	}
	next := now.Add(renewalPoll(info.RetryAfter))
	info.RetryAfter = &next
	if info.SameWindow(known) { // keep the time already chosen at random within the window
		info.SelectedTime = known.SelectedTime
	} else {
		a.manager.Log.Info("the certificate authority suggested a renewal time",
			"name", name, "at", info.SelectedTime, "why", info.ExplanationURL)
	}
	return a.keepRenewal(ctx, c, name, r, info)
}

// mayAsk reports whether the CA may be queried about name now, and if so records the attempt.
func (a *ACME) mayAsk(name string, now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now.Before(a.asked[name]) {
		return false
	}
	a.asked[name] = now.Add(renewalRetry)
	return true
}

// renewalPoll returns the delay until the next query for renewal information.
func renewalPoll(after *time.Time) time.Duration {
	if after == nil {
		return usualRenewalPoll
	}
	return min(max(time.Until(*after), leastRenewalPoll), mostRenewalPoll)
}

func (a *ACME) keepRenewal(
	ctx context.Context, c *acmeClient, name string, r renewalRecord, info acmeprotocol.RenewalInfo,
) error {
	r.order.RenewalInfo = &info
	order, err := json.Marshal(r.order)
	if err != nil {
		return err
	}
	r.resource.IssuerData = order
	value, err := json.Marshal(r.resource)
	if err != nil {
		return err
	}
	a.mu.Lock()
	delete(a.asked, name)
	a.mu.Unlock()
	return a.storage.Store(ctx, certmagic.StorageKeys.SiteMeta(c.issuer.IssuerKey(), name), value)
}
