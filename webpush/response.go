package webpush

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/retryafter"
)

const (
	maxRetryAfter = 24 * time.Hour
	maxErrorBody  = 1024 // bytes read
)

// RetryError is an [ErrUnavailable] for which the push service has said when to retry.
type RetryError struct {
	After   time.Duration
	Service bool // the whole service is unavailable, not just one subscription
	err     error
}

func (e *RetryError) Error() string { return fmt.Sprintf("%v; retry after %v", e.err, e.After) }
func (e *RetryError) Unwrap() error { return e.err }

// keyMismatches are the words with which the services of Apple, Google and Mozilla say that a
// subscription was made with another key. Such a subscription never works again.
var keyMismatches = []string{"VapidPkHashMismatch", "do not correspond", "public key mismatch"}

// responseError returns the error that a push service's response stands for, or nil.
func responseError(response *http.Response, endpoint *url.URL, now time.Time) error {
	status := response.StatusCode
	switch {
	case status < http.StatusMultipleChoices:
		return nil
	case status == http.StatusNotFound, status == http.StatusGone:
		return ErrGone
	case status >= http.StatusInternalServerError, status == http.StatusRequestTimeout,
		status == http.StatusTooManyRequests,
		status == http.StatusNotAcceptable: // Microsoft's status for throttling
		err := fmt.Errorf("%w: %s answers %d", ErrUnavailable, endpoint.Host, status)
		if after := retryafter.Delay(response.Header, now, maxRetryAfter); after > 0 {
			return &RetryError{after, status >= http.StatusInternalServerError, err}
		}
		return err
	}
	reason := reasonOf(response, endpoint)
	if slices.ContainsFunc(keyMismatches, func(s string) bool { return strings.Contains(reason, s) }) {
		return fmt.Errorf("%w: it was made with another key", ErrGone)
	}
	return fmt.Errorf("%s refuses the message with %d %.200q", endpoint.Host, status, reason)
}

// reasonOf returns the explanation of a refusal, without the secret parts of the endpoint. Apple
// and Mozilla give it in JSON, Microsoft in a header field, and Google as plain text.
func reasonOf(response *http.Response, endpoint *url.URL) string {
	body, _ := io.ReadAll(io.LimitReader(response.Body, maxErrorBody)) // the status says enough
	var fields struct{ Reason, Message string }
	_ = json.Unmarshal(body, &fields) // the body may be plain text
	reason := cmp.Or(fields.Reason, fields.Message, response.Header.Get("X-WNS-Error-Description"),
		strings.TrimSpace(string(body)), http.StatusText(response.StatusCode))
	const leastSecret = 16
	separator := func(r rune) bool { return strings.ContainsRune("/?&=", r) }
	for part := range strings.FieldsFuncSeq(endpoint.RequestURI(), separator) {
		if len(part) >= leastSecret {
			reason = strings.ReplaceAll(reason, part, "…")
		}
	}
	return reason
}
