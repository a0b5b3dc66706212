package webpush

import (
	"context"
	"crypto/ecdh"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"math/big"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func decode(text string) []byte { return must(base64.RawURLEncoding.DecodeString(text)) }

// The keys of RFC 8291 appendix A.
var (
	serverSecret = decode("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw")
	browser      = Subscription{
		PublicKey: decode("BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcx" +
			"aOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4"),
		Secret: decode("BTBZMqHH6r4Tts7J_aSIgg"),
	}
)

func TestExampleOfRFC8291(t *testing.T) {
	const want = "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27ml" +
		"mlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPT" +
		"pK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
	got, err := encrypt(browser, []byte("When I grow up, I want to be a watermelon"),
		must(ecdh.P256().NewPrivateKey(serverSecret)), decode("DGv6ra1nlYgDCS1FRnbzlw"))
	if err != nil || encode(got) != want {
		t.Errorf("got %s, %v", encode(got), err)
	}
}

func TestAuthorization(t *testing.T) {
	field := must(must(NewKey(serverSecret)).authorization(
		must(url.Parse("https://push.example/a/b")), "mailto:a@example.org", time.Unix(0, 0)))
	parts := regexp.MustCompile(`^vapid t=(.+\.(.+))\.(.+), k=(.+)$`).FindStringSubmatch(field)
	const claims = `{"aud":"https://push.example","exp":43200,"sub":"mailto:a@example.org"}`
	if parts == nil || string(decode(parts[2])) != claims {
		t.Fatalf("got %s", field)
	}
	hash, signature := sha256.Sum256([]byte(parts[1])), decode(parts[3])
	key := must(ecdsa.ParseUncompressedPublicKey(elliptic.P256(), decode(parts[4])))
	r, s := new(big.Int).SetBytes(signature[:32]), new(big.Int).SetBytes(signature[32:])
	if !ecdsa.Verify(key, hash[:], r, s) {
		t.Error("the signature does not verify")
	}
}

func TestStatuses(t *testing.T) {
	mock := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength != recordSize || r.Header.Get("TTL") != "60" {
			t.Errorf("%d bytes with %v", r.ContentLength, r.Header)
		}
		w.WriteHeader(must(strconv.Atoi(r.URL.Path[1:])))
	}))
	defer mock.Close()
	s := Sender{Transport: mock.Client().Transport, Key: must(NewKey(serverSecret)), Now: time.Now}
	for status, want := range map[string]error{
		"201": nil, "404": ErrGone, "410": ErrGone, "429": ErrUnavailable, "503": ErrUnavailable,
	} {
		to := browser
		to.Endpoint = mock.URL + "/" + status
		err := s.Send(t.Context(), to, make([]byte, MaxPayload), time.Minute)
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", status, err, want)
		}
	}
}

// Apple allows a new token at most once an hour, also from a server that restarts or has several
// nodes, and refuses one that expires more than a day ahead.
func TestTokenIsReused(t *testing.T) {
	start := time.Date(2026, 3, 1, 7, 40, 0, 0, time.UTC)
	var last string
	var changed time.Time
	for now := start; now.Before(start.Add(48 * time.Hour)); now = now.Add(20 * time.Minute) {
		endpoint := must(url.Parse("https://Push.example:443/" + strconv.Itoa(now.Minute())))
		field := must(must(NewKey(serverSecret)).authorization(endpoint, "mailto:a@example.org", now))
		if field != last && last != "" {
			if now.Sub(changed) < time.Hour {
				t.Fatalf("new tokens at %v and %v", changed, now)
			}
			changed = now
		}
		last = field
		var claims struct {
			Aud string
			Exp int64
		}
		if err := json.Unmarshal(decode(strings.Split(field, ".")[1]), &claims); err != nil {
			t.Fatal(err)
		}
		left := time.Unix(claims.Exp, 0).Sub(now)
		if left < time.Hour || left > 23*time.Hour || claims.Aud != "https://push.example" {
			t.Fatalf("at %v: %+v", now, claims)
		}
	}
}

// roundTripper is a push service in memory.
type roundTripper func(*http.Request) *http.Response

func (f roundTripper) RoundTrip(r *http.Request) (*http.Response, error) { return f(r), nil }

const secretPath = "XYZ0123456789abcdef" // no escape of %q ends in its first letter

func sendTo(service roundTripper, ttl time.Duration) error {
	to := browser
	to.Endpoint = "https://push.example/send/" + secretPath
	s := Sender{Transport: service, Key: must(NewKey(serverSecret)), Now: time.Now}
	return s.Send(context.Background(), to, nil, ttl)
}

func answering(status int, field, body string) roundTripper {
	return func(*http.Request) *http.Response {
		r := &http.Response{StatusCode: status, Header: http.Header{},
			Body: io.NopCloser(strings.NewReader(body))}
		if name, value, ok := strings.Cut(field, ": "); ok {
			r.Header.Set(name, value)
		}
		return r
	}
}

func TestRefusalsOfServices(t *testing.T) {
	for _, test := range []struct {
		status      int
		field, body string
		kind        error // nil: neither retried nor unsubscribed
		text        string
	}{
		{406, "Retry-After: 900", "", ErrUnavailable, "retry after 15m"},
		{429, "Retry-After: 60", `{"reason":"TooManyRequests"}`, ErrUnavailable, "retry after 1m"},
		{400, "", `{"reason":"VapidPkHashMismatch"}`, ErrGone, "another key"},
		{403, "", "the VAPID credentials do not correspond to those of the subscription", ErrGone, ""},
		{401, "", `{"errno":109,"message":"VAPID public key mismatch"}`, ErrGone, ""},
		{403, "", `{"reason":"BadJwtToken"}`, nil, `403 "BadJwtToken"`},
		{400, "X-WNS-ERROR-DESCRIPTION: Ttl value conflicts", "", nil, "Ttl value conflicts"},
		{413, "", "", nil, "Too Large"},
		{400, "", "no /send/" + secretPath + "\x1b", nil, `"no /send/…\x1b"`},
	} {
		err := sendTo(answering(test.status, test.field, test.body), time.Hour)
		if err == nil || !strings.Contains(err.Error(), test.text) ||
			errors.Is(err, ErrGone) != (test.kind == ErrGone) ||
			errors.Is(err, ErrUnavailable) != (test.kind == ErrUnavailable) {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}

func TestTTLIsAcceptedByAllServices(t *testing.T) {
	for ttl, want := range map[time.Duration]string{0: "1", 365 * 24 * time.Hour: "2419200"} {
		err := sendTo(func(r *http.Request) *http.Response {
			if got := r.Header.Get("TTL"); got != want {
				t.Errorf("%v: got %s, want %s", ttl, got, want)
			}
			return answering(http.StatusCreated, "", "")(r)
		}, ttl)
		if err != nil {
			t.Error(err)
		}
	}
}

func FuzzRefusal(f *testing.F) {
	f.Add(`{"reason":"` + secretPath + `"}`)
	f.Fuzz(func(t *testing.T, body string) {
		err := sendTo(answering(http.StatusForbidden, "", body), time.Hour)
		if err == nil || strings.Contains(err.Error(), secretPath) {
			t.Errorf("got %v", err)
		}
	})
}
