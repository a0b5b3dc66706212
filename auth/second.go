package auth

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net"
)

// SecondFactor runs check, which must not do I/O, to verify a second factor after a correct
// password. Failures are throttled per account regardless of the client's address and separately
// from password failures, so that an attacker with many addresses gets no extra guesses.
func (a *Authenticator) SecondFactor(ctx context.Context, c Channel, who Identity, check func() bool) error {
	err := a.second(ctx, c.Remote, who, check)
	if err != nil && a.guard != nil {
		a.guard.Offend(c.Remote, OffenceFailedLogin)
	}
	a.observe(outcome(err))
	a.attempts(Attempt{Remote: c.Remote, Service: c.Service, Account: who.AccountID, Address: who.Address, Outcome: outcome(err)})
	return err
}

// second runs check while holding a slot, which limits how many concurrent guesses pass the
// throttle.
func (a *Authenticator) second(ctx context.Context, remote net.Addr, who Identity, check func() bool) error {
	select {
	case a.slots <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
	}
	defer func() { <-a.slots }()
	from, name := secondRemote(remote, who.Address), who.Address+" second"
	if wait := a.throttle.wait(from, name); wait > 0 {
		return &ThrottledError{RetryAfter: wait}
	}
	ok := check()
	a.throttle.record(from, name, ok)
	if !ok {
		return ErrCredentials
	}
	return nil
}

// secondRemote returns the address under which second-factor guesses are throttled: a unique local
// network (RFC 4193 section 3.2) derived from the account. A loopback address is kept, since it may
// be exempt.
func secondRemote(remote net.Addr, address string) net.Addr {
	if Loopback(remote) {
		return remote
	}
	sum := sha256.Sum256([]byte(address))
	return &net.TCPAddr{IP: append(append(net.IP{0xfd}, sum[:7]...), make([]byte, 8)...)}
}
