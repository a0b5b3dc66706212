package certs

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"net/http"
	"path"
	"time"

	"github.com/caddyserver/certmagic"
	acmeprotocol "github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"trivet/internal/base/retryafter"
	"trivet/storage"
)

// order obtains a certificate for name, or renews the existing one if it is due or force is set. A
// concurrent order for the same name on another node waits and shares the result. If the CA has
// asked to wait, order returns that [hold] and sends nothing.
//
// A renewal names the certificate that it replaces, which exempts it from Let's Encrypt's rate limits. A
// new --email makes a new account, whose first orders are not exempt.
func (a *ACME) order(ctx context.Context, name string, how validation, force bool) error {
	client, err := a.current(ctx)
	if err != nil {
		return err
	}
	if !client.settings.Agreed {
		return &storage.Error{Op: "order a certificate for " + name, Kind: storage.KindDenied,
			Hint: "agree to the terms of the authority first: trivet certificate acme --agree"}
	}
	before, err := a.storedLeaf(ctx, client, name)
	if err != nil {
		return err
	}
	if before != nil && !force &&
		!a.manager.Now().After(renewAt(before, a.renewal(ctx, client, name, before))) {
		return nil
	}
	if h, held := a.holds(ctx, client).on(name, before != nil); held {
		return h
	}
	o := &attempt{acme: a, client: client, name: name, how: how, before: before, force: force}
	o.replaces = before != nil && a.ownsCertificate(ctx, client, name)
	if err = o.run(ctx); o.replaces && o.orderRefused(err) {
		// The CA may have forgotten the certificate, or count it as replaced already.
		o.replaces = false
		err = o.run(ctx)
	}
	if h, asked := o.hold(err); asked {
		return errors.Join(errors.New(h.Error()), a.keepHold(ctx, client, h))
	}
	return err
}

// ownsCertificate reports whether the current account ordered the stored certificate of name. A CA
// refuses an order that replaces the certificate of another account (RFC 9773 section 5).
func (a *ACME) ownsCertificate(ctx context.Context, c *acmeClient, name string) bool {
	record, err := a.renewalRecord(ctx, c, name)
	if err != nil {
		return false
	}
	safe := certmagic.StorageKeys.Safe
	folder := path.Join("acme", safe(c.issuer.IssuerKey()), "users", safe(c.settings.Email))
	files, _ := a.storage.List(ctx, folder, false) // none: the account is yet to be made
	for _, file := range files {
		var account acmeprotocol.Account
		if value, err := a.storage.Load(ctx, file); err == nil && path.Ext(file) == ".json" &&
			json.Unmarshal(value, &account) == nil {
			return account.Location == record.order.Account
		}
	}
	return false
}

// attempt is one order at the CA.
type attempt struct {
	acme     *ACME
	client   *acmeClient
	name     string
	how      validation
	before   *x509.Certificate // the certificate to renew, or nil
	force    bool
	replaces bool // name the certificate in the order, which exempts it from rate limits

	// The last error response that had a Retry-After.
	status     int
	retryAfter time.Duration
}

func (o *attempt) run(ctx context.Context) error {
	if limit := o.how.timeout(); limit > 0 {
		bounded, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		ctx = bounded
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	issuer := *o.client.issuer // shares the connections
	issuer.Logger = zap.New(responseWatcher{zapcore.NewNopCore(), func(r response) {
		if o.noteRetryAfter(r) && r.status >= http.StatusInternalServerError {
			cancel() // acmez would repeat the request at once
		}
	}})
	switch o.how {
	case byProvider:
		issuer.DNS01Solver = &providerSolver{manager: o.acme.manager, name: o.name}
	case byHand:
		issuer.DNS01Solver = manualSolver{o.acme}
	}
	config := *o.client.config
	config.Issuers = []certmagic.Issuer{&issuer}
	if !o.replaces {
		// certmagic names the old certificate only to an issuer of its own type.
		config.Issuers[0] = struct{ *certmagic.ACMEIssuer }{&issuer}
	}
	if o.before == nil {
		return config.ObtainCertSync(ctx, o.name)
	}
	// Unless forced, certmagic checks again whether the renewal is due once it holds the lock.
	return config.RenewCertSync(ctx, o.name, o.force)
}

// noteRetryAfter records an error response that asks to wait, and reports whether r is one. It
// ignores requests for renewal information, whose failure does not affect the order.
func (o *attempt) noteRetryAfter(r response) bool {
	delay := retryafter.Delay(r.header, o.acme.manager.Now(), maxHold)
	if r.status < http.StatusBadRequest || delay == 0 ||
		r.method == http.MethodGet && r.url != o.client.settings.Directory {
		return false
	}
	o.status, o.retryAfter = r.status, delay
	return true
}

// orderRefused reports whether err is the CA's refusal of the order itself, rather than a failed
// challenge or a request to wait.
func (o *attempt) orderRefused(err error) bool {
	problem, ok := errors.AsType[acmeprotocol.Problem](err)
	_, ofChallenge := problem.Resource.(acmeprotocol.Authorization)
	_, asked := o.hold(err)
	return ok && !ofChallenge && !asked
}

// response describes a response of the CA.
type response struct {
	method, url string // of the request
	status      int
	header      http.Header
}

// responseWatcher is a log that passes on the CA's responses. certmagic hides its HTTP client and
// its errors lack Retry-After, but acmez logs every response.
type responseWatcher struct {
	zapcore.Core
	see func(response)
}

func (w responseWatcher) Enabled(zapcore.Level) bool        { return true }
func (w responseWatcher) With([]zapcore.Field) zapcore.Core { return w }

func (w responseWatcher) Check(e zapcore.Entry, to *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	return to.AddCore(e, w)
}

func (w responseWatcher) Write(_ zapcore.Entry, fields []zapcore.Field) error {
	var r response
	for _, f := range fields {
		switch f.Key {
		case "method":
			r.method = f.String
		case "url":
			r.url = f.String
		case "status_code":
			r.status = int(f.Integer)
		case "response_headers":
			r.header, _ = f.Interface.(http.Header)
		}
	}
	if r.header != nil {
		w.see(r)
	}
	return nil
}
