package pgwire

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"trivet/storage"
)

// fakeLeaseStore gives one answer to all renewals.
type fakeLeaseStore struct {
	*storage.Store // nil
	answer         error
	renewals       atomic.Int64
	released       bool
}

func (l *fakeLeaseStore) ExtendCertificateLock(
	context.Context, storage.CertificateLock, time.Duration,
) error {
	l.renewals.Add(1)
	return l.answer
}

func (l *fakeLeaseStore) UnlockCertificates(context.Context, storage.CertificateLock) error {
	l.released = true
	return nil
}

// TestLease checks that a session renews its lease until it releases the lock, and is terminated before the
// lease can expire.
func TestLease(t *testing.T) {
	lost := newFixture(t).store.ExtendCertificateLock(t.Context(),
		storage.CertificateLock{Name: "absent", Token: 1}, leaseLife)
	for _, test := range []struct {
		answer error
		after  time.Duration
		ends   bool
	}{
		{nil, 10 * leaseLife, false},
		{io.EOF, leaseLife / 2, false},
		{io.EOF, leaseLife - time.Second, true},
		{lost, leaseRenew + time.Second, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &session{}
			store := &fakeLeaseStore{answer: test.answer}
			statement, _ := s.markBusy()
			release := s.renewLease(store, storage.CertificateLock{}, time.Now())
			time.Sleep(test.after)
			synctest.Wait()
			release()
			time.Sleep(2 * leaseLife)

			_, why := s.markBusy()
			if (why != "") != test.ends || (statement.Err() != nil) != test.ends {
				t.Errorf("%v: %q, %v, want a reason and a cancellation exactly if the session ends", test, why, statement.Err())
			}

			got := store.renewals.Load()
			if got != int64(test.after/leaseRenew) || !store.released {
				t.Errorf("%v: %d renewals, released: %t, want one renewal per interval, and a release", test, got, store.released)
			}
		})
	}
}
