package jmappush

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/internal/protocol/jmap/jmappush/subscription"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/testkit/await"
	"trivet/webpush"
)

func create(c *jmaptest.Client, properties string) jmaptest.Reply {
	return c.Call(`PushSubscription/set {"create": {"a": {"deviceClientId": "d", ` + properties + `}}}`)
}

func update(c *jmaptest.Client, patch string) jmaptest.Reply {
	return c.Call(`PushSubscription/set {"update": {"{{id}}": ` + patch + `}}`)
}

// subscribe creates a subscription, and sets {{id}} and {{code}}.
func (f *fixture) subscribe(c *jmaptest.Client, path string) {
	delete(f.Vars, "id")
	delete(f.Vars, "code")
	create(c, `"url": "{{push}}`+path+`"`).
		Want(`{"created": {"a": {"id": "{{id}}", "verificationCode": null}}, "accountId": "-", "newState": "-"}`)
	f.match((<-f.posts).body, `{"@type": "PushVerification", "pushSubscriptionId": "{{id}}", "verificationCode": "{{code}}"}`)
}

const verification = `{"verificationCode": "{{code}}"}`

// 8620 7.2, 7.2.1, 7.2.2; 9749 3, 4
func TestSubscription(t *testing.T) {
	f := newFixture(t)
	f.subscribe(f.Ann, "/unverified")
	update(f.Ann, `{"verificationCode": "guess"}`).Want(`{"notUpdated": {"{{id}}": {"type": "invalidProperties"}}}`)
	f.subscribe(f.Ann, "/other-type")
	update(f.Ann, `{"verificationCode": "{{code}}", "types": ["Fixed"]}`).Want(`{"updated": {"{{id}}": null}}`)
	phone, _ := f.phone()
	f.subscribe(phone, "/phone")
	update(f.Ann, verification).Want(`{"notUpdated": {"{{id}}": {"type": "notFound"}}}`)
	update(phone, `{"url": "https://example.org"}`).Want(`{"notUpdated": {"{{id}}": {"properties": ["url"]}}}`)
	update(phone, `{"expires": "2099-01-01T00:00:00Z"}`).Want(`{"updated": {"{{id}}": {"expires": "{{expires}}"}}}`)
	update(phone, verification)
	phone.Call(`PushSubscription/get {}`).Want(`{"accountId": "-", "state": "-", "list": [{"id": "{{id}}",
		"deviceClientId": "d", "verificationCode": "{{code}}", "expires": "{{expires}}", "types": null, "*": "-"}]}`)
	phone.Call(`PushSubscription/get {"properties": ["url"]}`).Want(`{"type": "forbidden"}`)
	phone.Session().Want(`{"capabilities": {"urn:ietf:params:jmap:webpush-vapid": {"applicationServerKey": "{{key}}"}}}`)
	if !strings.HasPrefix(f.Vars["expires"], "2026-12-22") || len(f.Vars["code"]) < 26 {
		t.Errorf("expiry or code: %v", f.Vars)
	}
	for range 2 {
		f.deliver()
		p := <-f.posts
		if p.URL.Path != "/phone" || p.Header.Get("TTL") == "" || p.Header.Get("Content-Type") != "application/json" ||
			!strings.HasSuffix(p.Header.Get("Authorization"), "k="+f.Vars["key"]) {
			t.Fatalf("%s: %v", p.URL, p.Header)
		}
		f.match(p.body, f.counted())
	}
}

// 8620 7.2, 8.6, 8.7
func TestCreation(t *testing.T) {
	f := newFixture(t)
	for property, text := range map[string]string{"url": `"url": "http://example.org"`,
		"keys":             `"url": "{{push}}", "keys": {"p256dh": "AA", "auth": "AA"}`,
		"expires":          `"url": "{{push}}", "expires": "2001-01-01T00:00:00Z"`,
		"verificationCode": `"url": "{{push}}", "verificationCode": "mine"`} {
		create(f.Ann, text).Want(`{"notCreated": {"a": {"properties": ["` + property + `"]}}}`)
	}
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	f.Must(err)
	for _, encoding := range []*base64.Encoding{base64.URLEncoding, base64.RawURLEncoding} {
		create(f.Bob, fmt.Sprintf(`"url": "{{push}}", "keys": {"p256dh": %q, "auth": %q}`,
			encoding.EncodeToString(key.PublicKey().Bytes()), encoding.EncodeToString(make([]byte, 16)))).Want(`{"created": "*"}`)
		if p := <-f.posts; p.Header.Get("Content-Encoding") != "aes128gcm" || strings.Contains(string(p.body), "Push") {
			t.Errorf("not encrypted: %q", p.body)
		}
	}
	f.status.Store(500)
	create(f.Ann, `"url": "{{push}}"`).Want(`{"notCreated": {"a": {"properties": ["url"]}}}`)
	f.status.Store(200)
	for i := 1; i <= creationsPerHour; i++ {
		reply := create(f.Ann, `"url": "{{push}}"`)
		switch {
		case i <= subscription.MaxPerAccount:
			reply.Want(`{"created": "*"}`)
		case i < creationsPerHour:
			reply.Want(`{"notCreated": {"a": {"type": "overQuota"}}}`)
		default:
			reply.Want(`{"notCreated": {"a": {"type": "rateLimit"}}}`)
		}
	}
}

// 8620 7.2
func TestSubscriptionsEnd(t *testing.T) {
	for _, cause := range []string{"revoked", "expired", "gone", "destroyed", "restored"} {
		t.Run(cause, func(t *testing.T) {
			f := newFixture(t)
			phone, revoke := f.phone()
			f.follows.Store(true) // so that no reading is under way when the subscription ends
			f.subscribe(phone, "")
			update(phone, verification)
			map[string]func(){
				"revoked":   revoke,
				"expired":   func() { f.Clock.Advance(maxLifetime) },
				"gone":      func() { f.status.Store(410) },
				"destroyed": func() { phone.Call(`PushSubscription/set {"destroy": ["{{id}}"]}`) },
				"restored":  func() { _, _ = f.StandAlone(t.Context()) },
			}[cause]()
			f.deliver()
			f.follows.Store(false)
			await.True(t, "the removal", func() bool { return f.Count("SELECT count(*) FROM jmap_subscription") == 0 })
			if pushed := len(f.posts) > 0; pushed != (cause == "gone") {
				t.Errorf("pushed: %v", pushed)
			}
		})
	}
}

// 8620 7.2
func TestThrottledPushIsRepeatedLater(t *testing.T) {
	f := newFixture(t)
	f.subscribe(f.Ann, "")
	update(f.Ann, verification)
	f.status.Store(429)
	f.deliver()
	<-f.posts
	f.match((<-f.posts).body, f.counted())
	if retryPause(3, webpush.ErrUnavailable) != 8*time.Second ||
		retryPause(1, &webpush.RetryError{After: time.Hour}) != time.Hour {
		t.Error("the pause does not grow")
	}
}

func TestSubscriptionOutlastsADoubtfulClock(t *testing.T) {
	f := newFixture(t)
	f.Store.MayExpire = func() bool { return false }
	phone, _ := f.phone()
	f.follows.Store(true)
	f.subscribe(phone, "")
	update(phone, verification)
	f.Clock.Advance(2 * maxLifetime)
	f.deliver()
	f.follows.Store(false)
	await.True(t, "a push", func() bool { return len(f.posts) > 0 })
}
