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
	err := a.second(ctx, c, who, check)
	a.observe(outcome(err))
	a.attempts(Attempt{Remote: c.Remote, Service: c.Service, Account: who.AccountID, Address: who.Address, Outcome: outcome(err)})
	return err
}

// second runs check while holding a slot, which limits how many concurrent guesses pass the
// throttle.
func (a *Authenticator) second(ctx context.Context, c Channel, who Identity, check func() bool) error {
	select {
	case a.slots <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
	}
	defer func() { <-a.slots }()

	try := attempt{remote: secondRemote(c.Remote, who.Address), user: who.Address + " second", address: who.Address, second: true}
	return a.throttled(ctx, c, who.AccountID, try, func() error {
		if !check() {
			return ErrCredentials
		}
		return nil
	})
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
