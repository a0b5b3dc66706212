package antispam

import (
	"context"
	"sync"
	"time"

	senders "trivet/spam/sender"
	"trivet/spam/threat"
)

const (
	// signaturesEvery is how often clamd is asked for the date of its signatures, for metrics.
	signaturesEvery = time.Minute
	// scannerTimeout limits the wait for clamd's answer.
	scannerTimeout = time.Second
)

// signatures caches the date of clamd's newest virus signatures.
type signatures struct {
	mu    sync.Mutex
	asked time.Time
	made  time.Time // zero if unknown
}

// timestamp returns the date of the signatures as Unix time, or 0 if clamd is not configured or
// does not answer.
func (s *signatures) timestamp(settings func(context.Context) (senders.Settings, error)) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.asked) > signaturesEvery || s.asked.IsZero() {
		ctx, cancel := context.WithTimeout(context.Background(), scannerTimeout)
		defer cancel()
		s.asked, s.made = time.Now(), time.Time{}
		if in, err := settings(ctx); err == nil && in.Clamd != "" {
			if clamd, err := threat.ParseClamd(in.Clamd); err == nil {
				s.made, _ = clamd.Signatures(ctx) // trivet doctor reports failures
			}
		}
	}
	if s.made.IsZero() {
		return 0
	}
	return float64(s.made.Unix())
}

// SignatureTime returns the date of clamd's newest signatures as Unix time, or 0 if it is unknown.
func (s *Service) SignatureTime() float64 {
	if s.Gate.CheckConnect() != nil {
		return 0
	}
	return s.signatures.timestamp(s.Senders.Settings)
}
