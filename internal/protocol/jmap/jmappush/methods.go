package jmappush

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmappush/subscription"
)

const (
	idPrefix         = "W"
	maxLifetime      = 30 * 24 * time.Hour
	creationsPerHour = 30 // for each account on each node
	maxText          = 2048
)

func record(sub subscription.Subscription) jmap.Record {
	r := jmap.Record{"id": jmap.FormatID(idPrefix, sub.ID), "deviceClientId": sub.Device,
		"verificationCode": nil, "expires": jmap.UTCDate{Time: time.Unix(sub.Expires, 0)},
		"types": slices.DeleteFunc(parseTypes(sub.Types), func(s string) bool { return s == "" })}
	if sub.Verified {
		r["verificationCode"] = sub.Code
	}
	return r
}

func (s *Service) own(ctx context.Context, u *jmap.User) ([]subscription.Subscription, error) {
	return s.Store.JMAPPush.Of(ctx, u.Account.ID, u.Identity.Reference())
}

func (s *Service) get(ctx context.Context, c *jmap.Call) (any, error) {
	var in struct {
		AccountID  string   `json:"accountId"` // meaningless, but libraries add it to every call
		IDs        []string `json:"ids"`
		Properties []string `json:"properties"`
	}
	if err := c.Decode(&in); err != nil {
		return nil, err
	}
	if slices.Contains(in.Properties, "url") || slices.Contains(in.Properties, "keys") {
		return nil, jmap.Errorf("forbidden", "the URL and the keys of a subscription cannot be read")
	}
	args := jmap.GetArgs{IDs: in.IDs, Properties: in.Properties}
	all, err := s.own(ctx, c.User)
	if err := cmp.Or(err, args.Normalize(c),
		args.Allow("deviceClientId", "verificationCode", "expires", "types")); err != nil {
		return nil, err
	}
	var records []jmap.Record
	for _, sub := range all {
		records = append(records, record(sub))
	}
	return args.Respond("", records)
}

func (s *Service) set(ctx context.Context, c *jmap.Call) (any, error) {
	var in struct {
		AccountID string                 `json:"accountId"` // as in get
		Create    map[string]jmap.Object `json:"create"`
		Update    map[string]jmap.Object `json:"update"`
		Destroy   []string               `json:"destroy"`
	}
	err := c.Decode(&in)
	args := &jmap.SetArgs{Create: in.Create, Update: in.Update, Destroy: in.Destroy}
	if err := cmp.Or(err, args.Normalize()); err != nil {
		return nil, err
	}
	e := editor{s, ctx, c.User}
	r, err := c.Set(args, jmap.Setter{State: func() (string, error) { return "", nil },
		Create: e.create, Update: e.update, Destroy: e.destroy})
	if err != nil {
		return nil, err
	}
	return jmap.Record{"created": r.Created, "updated": r.Updated, "destroyed": r.Destroyed,
		"notCreated": r.NotCreated, "notUpdated": r.NotUpdated, "notDestroyed": r.NotDestroyed}, nil
}

// editor changes the subscriptions of one credential during a call.
type editor struct {
	*Service
	ctx  context.Context
	user *jmap.User
}

// create refuses a subscription whose verification cannot be delivered, since it could never work.
func (e editor) create(o jmap.Object) (jmap.Record, error) {
	sub, err := e.parse(o)
	if err != nil {
		return nil, err
	}
	if !e.creations.allow(sub.Account, e.Now()) {
		return nil, jmap.Errorf("rateLimit", "at most %d subscriptions can be created in an hour", creationsPerHour)
	}
	if sub.ID, err = e.Store.JMAPPush.Create(e.ctx, sub); err != nil {
		return nil, err
	}
	created := record(sub)
	err = e.post(e.ctx, sub, jmap.Record{"@type": "PushVerification",
		"pushSubscriptionId": created["id"], "verificationCode": sub.Code})
	if err != nil {
		return nil, cmp.Or(e.Store.JMAPPush.Remove(context.WithoutCancel(e.ctx), sub.ID),
			error(jmap.InvalidProperties("the verification was not delivered: "+err.Error(), "url")))
	}
	if sub.PublicKey == "" {
		created["keys"] = nil
	}
	return created, nil
}

func (e editor) parse(o jmap.Object) (subscription.Subscription, error) {
	sub := subscription.Subscription{Account: e.user.Account.ID, Credential: e.user.Identity.Reference(),
		Code: rand.Text()}
	var keys map[string]string
	var code *string
	var types []string
	var expires jmap.UTCDate
	if err := o.Decode(jmap.Record{"deviceClientId": &sub.Device, "url": &sub.URL, "keys": &keys,
		"verificationCode": &code, "expires": &expires, "types": &types}); err != nil {
		return sub, err
	}
	sub.PublicKey, sub.Secret = strings.TrimRight(keys["p256dh"], "="), strings.TrimRight(keys["auth"], "=")
	switch u, err := url.Parse(sub.URL); {
	case sub.Device == "" || len(sub.Device) > maxText:
		return sub, jmap.InvalidProperties("it must have 1 to 2,048 bytes", "deviceClientId")
	case err != nil || u.Scheme != "https" || u.Host == "" || len(sub.URL) > maxText:
		return sub, jmap.InvalidProperties("it must be an https URL of at most 2,048 bytes", "url")
	case keys != nil && (len(sub.PublicKey+sub.Secret) > maxText || endpoint(sub).Check() != nil):
		return sub, jmap.InvalidProperties("p256dh must be a P-256 point and auth 16 bytes, in base64url", "keys")
	case code != nil:
		return sub, jmap.InvalidProperties("the server sends the code to the URL", "verificationCode")
	}
	err := e.configure(&sub, types, expires.Time)
	return sub, err
}

func (e editor) configure(sub *subscription.Subscription, types []string, expires time.Time) error {
	if latest := e.Now().Add(maxLifetime); expires.IsZero() || expires.After(latest) {
		expires = latest
	}
	sub.Expires, sub.Types = expires.Unix(), strings.Join(types, ",")
	switch {
	case !expires.After(e.Now()):
		return jmap.InvalidProperties("the time has passed", "expires")
	case len(types) > maxTypes || slices.ContainsFunc(types, func(s string) bool { return !jmap.ValidID(s) }):
		return jmap.InvalidProperties("it must be null or a list of type names", "types")
	case types == nil:
		sub.Types = "*"
	}
	return nil
}

func (e editor) find(id string) (subscription.Subscription, error) {
	all, err := e.own(e.ctx, e.user)
	for _, sub := range all {
		if sub.ID == jmap.ParseID(idPrefix, id) {
			return sub, nil
		}
	}
	return subscription.Subscription{}, cmp.Or(err, error(jmap.ErrNotFound))
}

func (e editor) update(id string, patch jmap.Object) (corrected jmap.Record, err error) {
	sub, err := e.find(id)
	if err != nil {
		return nil, err
	}
	current := record(sub)
	code, types, expires := "", current["types"].([]string), current["expires"].(jmap.UTCDate)
	changed, err := jmap.Patch(current, patch)
	err = cmp.Or(err, changed.Decode(jmap.Record{"verificationCode": &code, "types": &types, "expires": &expires}))
	if err == nil {
		err = e.configure(&sub, types, expires.Time)
	}
	if err == nil && changed["verificationCode"] != nil {
		err = e.verify(&sub, code)
	}
	if err != nil {
		return nil, err
	}
	if !time.Unix(sub.Expires, 0).Equal(expires.Time) {
		corrected = jmap.Record{"expires": record(sub)["expires"]}
	}
	return corrected, e.Store.JMAPPush.Update(e.ctx, sub)
}

func (e editor) verify(sub *subscription.Subscription, code string) (err error) {
	if sub.Verified = subtle.ConstantTimeCompare([]byte(code), []byte(sub.Code)) == 1; !sub.Verified {
		return jmap.InvalidProperties("this is not the code that was sent to the URL", "verificationCode")
	}
	sub.Baseline, err = orNow(e.ctx, e.user, parseTypes(sub.Types), "")
	return err
}

func (e editor) destroy(id string) error {
	sub, err := e.find(id)
	if err != nil {
		return err
	}
	return e.Store.JMAPPush.Remove(e.ctx, sub.ID)
}

// hourlyLimit counts each account's creations in the current hour.
type hourlyLimit struct {
	mu     sync.Mutex
	start  time.Time
	counts map[int64]int
}

func (l *hourlyLimit) allow(account int64, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.start).Abs() >= time.Hour {
		l.start, l.counts = now, map[int64]int{}
	}
	l.counts[account]++
	return l.counts[account] <= creationsPerHour
}
