package webpush

import (
	"bytes"
	"context"
	"crypto/ecdh"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Errors of [Sender.Send].
var (
	ErrGone        = errors.New("the subscription has ended")
	ErrUnavailable = errors.New("the push service is unavailable") // retrying may help
)

const (
	maxEndpoint = 2048
	minTTL      = time.Second         // Microsoft's service refuses 0
	maxTTL      = 28 * 24 * time.Hour // the most that Google's service keeps a message
)

// Subscription is a push subscription from a browser's PushManager.
type Subscription struct {
	Endpoint  string
	PublicKey []byte // p256dh
	Secret    []byte // auth
}

// Check validates the subscription's endpoint and keys.
func (s Subscription) Check() error {
	u, err := url.Parse(s.Endpoint)
	if err != nil || u.Scheme != "https" || u.Host == "" || len(s.Endpoint) > maxEndpoint {
		return errors.New("the endpoint is not an https URL of at most 2,048 bytes")
	}
	if _, err := ecdh.P256().NewPublicKey(s.PublicKey); err != nil || len(s.Secret) != secretSize {
		return errors.New("the keys are not a P-256 point and a secret of 16 bytes")
	}
	return nil
}

// Sender sends push messages on behalf of one server.
type Sender struct {
	Transport http.RoundTripper
	Key       Key
	Contact   string // of the operator, as a mailto: or https: URL
	Now       func() time.Time
}

// Send passes a payload to the push service, which keeps it for ttl while the browser is offline.
// Errors omit the endpoint's path, which is a secret.
func (s Sender) Send(
	ctx context.Context, to Subscription, payload []byte, ttl time.Duration,
) error {
	body, err := seal(to, payload)
	if err != nil {
		return err
	}
	return s.post(ctx, to.Endpoint, body, ttl,
		http.Header{"Content-Type": {"application/octet-stream"}, "Content-Encoding": {"aes128gcm"}})
}

// SendJSON is like [Sender.Send] for JMAP, whose subscriptions need not have keys (RFC 8620 section
// 7.2).
func (s Sender) SendJSON(ctx context.Context, to Subscription, payload []byte, ttl time.Duration) (err error) {
	header := http.Header{"Content-Type": {"application/json"}}
	if len(to.PublicKey) > 0 {
		header.Set("Content-Encoding", "aes128gcm")
		if payload, err = seal(to, payload); err != nil {
			return err
		}
	}
	return s.post(ctx, to.Endpoint, payload, ttl, header)
}

// seal encrypts a payload with a new key and salt.
func seal(to Subscription, payload []byte) ([]byte, error) {
	if len(payload) > MaxPayload {
		return nil, fmt.Errorf("a push message may have at most %d bytes", MaxPayload)
	}
	ephemeral, err := ecdh.P256().GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	salt := make([]byte, saltSize)
	rand.Read(salt) // never fails, see crypto/rand
	return encrypt(to, payload, ephemeral, salt)
}

func (s Sender) post(
	ctx context.Context, endpoint string, body []byte, ttl time.Duration, header http.Header,
) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, bytes.NewReader(body))
	if err != nil {
		return errors.New("invalid endpoint")
	}
	authorization, err := s.Key.authorization(r.URL, s.Contact, s.Now())
	if err != nil {
		return err
	}
	r.Header = header
	header.Set("Authorization", authorization)
	header.Set("Urgency", "high") // otherwise a sleeping phone delays the message
	header.Set("TTL", strconv.Itoa(int(min(max(ttl, minTTL), maxTTL).Seconds())))
	response, err := s.Transport.RoundTrip(r)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	defer response.Body.Close()
	return responseError(response, r.URL, s.Now())
}
