package certs

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestAClockThatIsBehindKeepsTheCertificate(t *testing.T) {
	year := func(y int) time.Time { return time.Date(y, 1, 1, 0, 0, 0, 0, time.UTC) }
	leaf := &x509.Certificate{NotBefore: year(2030), NotAfter: year(2032)}
	for now, want := range map[int]bool{1970: false, 2027: true, 2031: false, 2032: true} {
		if got := needsNewDates(leaf, year(now), year(2026)); got != want {
			t.Errorf("in %d: %v", now, got)
		}
	}
}
