package auth

import (
	"cmp"
	"container/list"
	"hash/maphash"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"trivet/internal/base/work"
)

// Throttle configures the slowing of password guessing. Failures are counted per account and
// network, and per network across all accounts. A network is an IPv4 address or an IPv6 /64. After
// the free failures, each further one doubles the lock-out, from BaseDelay up to MaxDelay. A
// success clears the account's count for that network. Successful logins are never counted. Zero
// fields use the defaults below.
//
// A wrong password counts once, however often it is repeated. While a network is locked out, the accounts
// that have logged in from there and have no failures may borrow its next guess: a success costs nothing,
// and a failure adds its lock-out to the running one. To keep that guess in reserve, the first two lock-outs of
// a network run as one, and borrowing begins after BaseDelay.
type Throttle struct {
	Off             bool
	ExemptLoopback  bool          // do not count failures of 127.0.0.0/8 and ::1
	AccountFailures int           // free failures for an account from a network
	NetworkFailures int           // free failures of a network
	BaseDelay       time.Duration // after the first failure that is not free
	MaxDelay        time.Duration // the longest lock-out
	Forget          time.Duration // failures are forgotten after this long without another
	Entries         int           // most failure counters kept; the one with the oldest failure is evicted
}

// The defaults of [Throttle].
const (
	DefaultAccountFailures = 5
	DefaultNetworkFailures = 50
	DefaultBaseDelay       = time.Second
	DefaultMaxDelay        = 15 * time.Minute
	DefaultForget          = time.Hour
	DefaultThrottleEntries = 65536 // about 20 MiB when full
)

// ipv6Network is the prefix length that identifies an IPv6 network. A site has at least a /64.
const ipv6Network = 64

func (t Throttle) withDefaults() Throttle {
	t.AccountFailures = cmp.Or(max(t.AccountFailures, 0), DefaultAccountFailures)
	t.NetworkFailures = cmp.Or(max(t.NetworkFailures, 0), DefaultNetworkFailures)
	t.Entries = cmp.Or(max(t.Entries, 0), DefaultThrottleEntries)
	t.BaseDelay = cmp.Or(max(t.BaseDelay, 0), DefaultBaseDelay)
	t.MaxDelay = cmp.Or(max(t.MaxDelay, 0), DefaultMaxDelay)
	t.Forget = cmp.Or(max(t.Forget, 0), DefaultForget)
	return t
}

// throttle counts failures in bounded memory.
type throttle struct {
	Throttle
	now   func() time.Time
	seed  maphash.Seed
	lends bool // a network's next guess can be borrowed

	mu     sync.Mutex
	counts map[throttleKey]*list.Element // of *failures
	recent *list.List                    // most recently failed in front
}

// throttleKey holds a hash of the account name, so that long names use no extra memory. The random
// seed prevents deliberate collisions.
type throttleKey struct {
	network netip.Addr
	account uint64 // 0: the whole network
}

type failures struct {
	key   throttleKey
	n     int
	last  time.Time // in the future while no guess can be borrowed
	until time.Time // end of the lock-out

	address  string   // of the account that failed last; empty if it does not exist
	second   bool     // the failures are those of a second factor
	password uint64   // as in attempt
	wrong    []uint64 // the last wrong secrets for an account
}

// maxWrong limits the remembered wrong secrets for an account from a network.
const maxWrong = 16

// attempt describes a login to the throttle.
type attempt struct {
	remote   net.Addr
	user     string
	address  string // of the account; empty if it does not exist
	second   bool   // it offers a second factor
	password uint64 // a hash of the account's verifier, which changes with its password
	borrowed bool   // its network is locked out
	offer
}

// offer identifies the secret of an attempt, as far as its mechanism allows.
type offer struct {
	secret uint64 // its fingerprint; 0: unknown
	// identify, if set, finds the fingerprint after a failure. During a lock-out, its duration would
	// tell whether a guess is right.
	identify func() uint64
}

func newThrottle(settings Throttle, now func() time.Time) *throttle {
	return &throttle{
		Throttle: settings.withDefaults(),
		now:      now,
		seed:     maphash.MakeSeed(),
		counts:   make(map[throttleKey]*list.Element),
		recent:   list.New(),
	}
}

// wait returns the remaining lock-out for an attempt, or 0. mayBorrow means that only the failures of
// others stand in its way, and that nobody has borrowed the network's next guess.
func (t *throttle) wait(try attempt) (_ time.Duration, mayBorrow bool) {
	account, network, counted := t.keys(try.remote, try.user)
	if !counted {
		return 0, false
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	own := t.find(account)
	if own.password != try.password {
		own.reset()
	}

	now := t.now()
	shared := t.find(network)
	blameless := own.n == 0 || now.Sub(own.last) > t.Forget && !own.until.After(now)
	return max(0, own.until.Sub(now), shared.until.Sub(now)), blameless && !shared.last.After(now)
}

// find returns a counter, or an empty one that is not stored. t.mu is held.
func (t *throttle) find(key throttleKey) *failures {
	if element, ok := t.counts[key]; ok {
		return element.Value.(*failures)
	}
	return &failures{key: key}
}

// reset ends the lock-out. It keeps the wrong secrets, which an outdated device will send again.
func (f *failures) reset() {
	f.n = 0
	f.until = time.Time{}
}

// isRepeat reports whether the secret of an attempt has failed before.
func (t *throttle) isRepeat(try attempt) bool {
	account, _, _ := t.keys(try.remote, try.user)

	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Contains(t.find(account).wrong, try.secret)
}

// record counts the outcome of an attempt, and reports whether it repeated a wrong secret.
func (t *throttle) record(try attempt, success bool) (repeated bool) {
	account, network, counted := t.keys(try.remote, try.user)
	if !counted {
		return false
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	own := t.find(account)
	if success {
		// Keep the network's count, or an attacker with an account could reset it at will.
		own.reset()
		return false
	}
	if slices.Contains(own.wrong, try.secret) {
		return true
	}
	if try.secret != 0 {
		own.wrong = append(own.wrong, try.secret)
		own.wrong = own.wrong[max(0, len(own.wrong)-maxWrong):]
	}

	at := t.now()
	t.fail(own, try, t.AccountFailures, at)

	shared := t.find(network)
	if try.borrowed && shared.until.After(at) {
		at = shared.until
	}
	t.fail(shared, try, t.NetworkFailures, at)
	if t.lends {
		t.reserveGuess(shared)
	}
	return false
}

// reserveGuess extends a network's new lock-out, so that it stays one guess behind and a borrower gains
// no time. t.mu is held.
func (t *throttle) reserveGuess(f *failures) {
	over := f.n - t.NetworkFailures
	if over <= 0 {
		return
	}

	if over == 1 { // no guess is in reserve until the first delay has passed
		f.last = f.until
	}
	f.until = f.last.Add(t.delay(over + 1))
}

// fail counts a failure, and stores the counter. t.mu is held.
func (t *throttle) fail(f *failures, try attempt, free int, at time.Time) {
	if at.Sub(f.last) > t.Forget {
		f.n = 0
	}
	f.n++
	f.last = at
	f.until = at.Add(t.delay(f.n - free))

	f.address = try.address
	f.second = try.second
	f.password = try.password

	t.forget(f.key)
	t.counts[f.key] = t.recent.PushFront(f)
	t.shrink()
}

// delay returns the lock-out after over failures beyond the free ones.
func (t *throttle) delay(over int) time.Duration {
	if over <= 0 {
		return 0
	}
	delay := work.Backoff{First: t.BaseDelay, Max: t.MaxDelay}.After(over)
	return min(delay, t.MaxDelay)
}

func (t *throttle) shrink() {
	for t.recent.Len() > t.Entries {
		t.forget(t.recent.Back().Value.(*failures).key)
	}
}

func (t *throttle) forget(key throttleKey) {
	if element, ok := t.counts[key]; ok {
		t.recent.Remove(element)
		delete(t.counts, key)
	}
}

// keys returns the two counters for a guess. counted is false if the guess is exempt.
func (t *throttle) keys(remote net.Addr, user string) (account, network throttleKey, counted bool) {
	ip, _ := addressOf(remote) // clients without an IP address share the zero value
	if t.Off || t.ExemptLoopback && ip.IsLoopback() {
		return account, network, false
	}
	if ip.Is6() {
		ip = netip.PrefixFrom(ip, ipv6Network).Masked().Addr()
	}
	network = throttleKey{network: ip}
	account = throttleKey{network: ip, account: maphash.String(t.seed, user) | 1} // never 0
	return account, network, true
}

// addressOf returns the IP address of addr, unmapped and without a zone.
func addressOf(addr net.Addr) (netip.Addr, bool) {
	if tcp, ok := addr.(*net.TCPAddr); ok {
		ip, ok := netip.AddrFromSlice(tcp.IP)
		return ip.Unmap(), ok
	}
	if addr == nil {
		return netip.Addr{}, false
	}
	ap, err := netip.ParseAddrPort(addr.String())
	return ap.Addr().Unmap().WithZone(""), err == nil
}
