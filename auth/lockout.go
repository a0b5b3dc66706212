package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"net"
	"net/netip"
	"slices"
	"time"

	"trivet/storage"
)

// History tells the throttle of earlier logins and passwords. [storage.Store] implements it.
type History interface {
	LoginsFrom(ctx context.Context, network netip.Prefix) ([]int64, error)
	FormerPasswords(ctx context.Context, account int64) ([][]byte, error)
}

func (a *Authenticator) newAttempt(c Channel, cred credential, o offer) attempt {
	password := maphash.Bytes(a.throttle.seed, cred.verifier.StoredKey)
	return attempt{remote: c.Remote, user: cred.user, address: cred.Address, password: password, offer: o}
}

// fingerprint returns a keyed hash of a secret, and of all that decides locally whether it is right. So
// an attempt with the fingerprint of a failed one can teach its sender nothing.
func (a *Authenticator) fingerprint(c Channel, cred credential, secret string) uint64 {
	var h maphash.Hash
	h.SetSeed(a.throttle.seed)

	h.WriteString(string(c.Service))
	maphash.WriteComparable(&h, c.Service.admits(cred.Credentials, true))
	for _, candidate := range cred.candidates(c.Service) {
		h.Write(candidate.Verifier.StoredKey)
	}
	h.WriteString(cred.ImportedHash)
	h.WriteString(secret)

	return h.Sum64() | 1 // never 0
}

// proofOffer returns the offer of a mechanism whose proofs differ each time. It can only recognise the key
// of a former password, or the current key where a second factor now rules that out.
func (e *Exchange) proofOffer(cred credential, current []byte, proves func(key []byte) bool) offer {
	if e.auth.history == nil {
		return offer{}
	}

	return offer{identify: func() uint64 {
		former, err := e.auth.history.FormerPasswords(e.ctx, cred.AccountID)
		if err != nil {
			return 0 // the failure counts
		}

		for _, key := range append(former, current) {
			if proves(key) {
				return e.auth.fingerprint(e.channel, cred, "key "+string(key))
			}
		}
		return 0
	}}
}

// throttled runs check unless the attempt is locked out, and counts the result for the throttle and for
// bans. Every secret that can be guessed passes through it.
func (a *Authenticator) throttled(ctx context.Context, c Channel, account int64, try attempt, check func() error) error {
	wait, mayBorrow := a.throttle.wait(try)
	try.borrowed = wait > 0
	if wait > 0 && !(mayBorrow && a.hasLoggedIn(ctx, try.remote, account)) {
		if !a.throttle.isRepeat(try) {
			a.offend(c.Remote)
		}
		return &ThrottledError{RetryAfter: wait}
	}

	err := check()
	if err != nil && try.identify != nil {
		try.secret = try.identify()
	}

	// An outage counts too: it must not allow unlimited guesses at local passwords.
	repeated := a.throttle.record(try, err == nil)
	if errors.Is(err, ErrCredentials) && !repeated {
		a.offend(c.Remote)
	}

	if err != nil && try.borrowed { // the answer must not tell who logs in from this network
		return &ThrottledError{RetryAfter: wait}
	}
	return err
}

// hasLoggedIn reports whether an account is known to have logged in from a client's network.
func (a *Authenticator) hasLoggedIn(ctx context.Context, remote net.Addr, account int64) bool {
	return slices.Contains(a.loginsFrom(ctx, remote), account)
}

// loginsFrom returns the accounts that are known to have logged in from a client's network.
func (a *Authenticator) loginsFrom(ctx context.Context, remote net.Addr) []int64 {
	ip, ok := addressOf(remote)
	if !ok || a.history == nil {
		return nil
	}

	accounts, err := a.history.LoginsFrom(ctx, storage.Network(ip))
	if err != nil {
		return nil
	}
	return accounts
}

func (a *Authenticator) offend(remote net.Addr) {
	if a.guard != nil {
		a.guard.Offend(remote, OffenceFailedLogin)
	}
}

// welcome exempts the network of a successful login from automatic bans.
func (a *Authenticator) welcome(remote net.Addr, cred credential) {
	if a.guard != nil && !cred.Disabled {
		a.guard.LoggedIn(remote, cred.AccountID)
	}
}

// Lockouts lists the networks whose logins or connections this node refuses for a while, with the causes.
func (a *Authenticator) Lockouts() []storage.Ban {
	all := a.throttle.lockouts()
	if a.guard != nil {
		all = append(all, a.guard.lockouts()...)
	}
	return all
}

// Lift forgets the failures and offences from within a network, and reports whether that ended a lock-out.
func (a *Authenticator) Lift(network netip.Prefix) bool {
	ended := slices.ContainsFunc(a.Lockouts(), func(b storage.Ban) bool { return network.Overlaps(b.Network) })

	a.throttle.lift(network)
	if a.guard != nil {
		a.guard.lift(network)
	}
	return ended
}

func (t *throttle) lockouts() (all []storage.Ban) {
	t.mu.Lock()
	defer t.mu.Unlock()

	now := t.now()
	for key := range t.counts {
		if f := t.find(key); f.until.After(now) && key.network.IsValid() {
			all = append(all, storage.Ban{Network: storage.Network(key.network), Reason: f.cause(), Created: f.last, Expires: f.until})
		}
	}
	return all
}

// cause explains a lock-out. It names no unknown user, since that name may be a mistyped password.
func (f *failures) cause() string {
	who := cmp.Or(f.address, "an unknown user")
	switch {
	case f.second:
		return fmt.Sprintf("%d wrong second factors for %s, from any network", f.n, who)
	case f.key.account == 0:
		return fmt.Sprintf("%d failed logins from this network, the last as %s", f.n, who)
	}
	return fmt.Sprintf("%d failed logins as %s", f.n, who)
}

func (t *throttle) lift(network netip.Prefix) {
	t.mu.Lock()
	defer t.mu.Unlock()

	for key := range t.counts {
		if network.Overlaps(storage.Network(key.network)) {
			t.find(key).reset()
		}
	}
}

func (g *Guard) lockouts() (all []storage.Ban) {
	if g.cfg.Connections <= 0 {
		return nil
	}

	g.mu.Lock()
	defer g.mu.Unlock()

	now := g.cfg.Now()
	for network, element := range g.counts {
		bucket := element.Value.(*conduct).connections
		minutes := bucket.level/float64(g.cfg.Connections) - 1
		drained := bucket.at.Add(time.Duration(minutes * float64(time.Minute)))
		if drained.After(now) {
			all = append(all, storage.Ban{Network: network, Reason: "too many connections in a minute", Created: bucket.at, Expires: drained})
		}
	}
	return all
}

func (g *Guard) lift(network netip.Prefix) {
	g.mu.Lock()
	defer g.mu.Unlock()

	for counted, element := range g.counts {
		if network.Overlaps(counted) {
			element.Value = &conduct{network: counted}
		}
	}
}
