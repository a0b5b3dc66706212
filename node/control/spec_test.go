package control

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// stuck is a node that breaks off after an hour of silence.
type stuck struct{}

func (stuck) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-r.Context().Done():
		return nil, r.Context().Err()
	case <-time.After(time.Hour):
		return nil, http.ErrServerClosed
	}
}

func TestOnlyLongOperationsOutlastTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := (&Client{client: &http.Client{Transport: stuck{}}}).OfAnyRelease()
		for long, want := range map[bool]time.Duration{false: Timeout, true: time.Hour} {
			began := time.Now()
			_, err := Spec[Nothing, Nothing]{Long: long}.Ask(t.Context(), c, Nothing{})
			if took := time.Since(began); err == nil || took != want {
				t.Errorf("long %t: %v after %v", long, err, took)
			}
		}
	})
}
