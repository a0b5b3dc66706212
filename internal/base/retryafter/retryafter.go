// Package retryafter reads the Retry-After field of HTTP responses (RFC 9110 section 10.2.3).
package retryafter

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Delay returns how long a response asks its client to wait, but at most limit. It returns 0 if the
// field is missing, invalid or in the past. A date is measured from the response's Date if there is
// one, so that the two clocks need not agree.
func Delay(header http.Header, now time.Time, limit time.Duration) time.Duration {
	field := strings.TrimSpace(header.Get("Retry-After"))
	seconds, err := strconv.ParseUint(field, 10, 32)
	if err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, limit)
	}
	until, err := http.ParseTime(field)
	if err != nil {
		return 0
	}
	if sent, err := http.ParseTime(header.Get("Date")); err == nil {
		now = sent
	}
	return min(max(until.Sub(now), 0), limit)
}
