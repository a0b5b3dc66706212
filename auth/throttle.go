package auth

import (
	"cmp"
	"container/list"
	"hash/maphash"
	"net"
	"net/netip"
	"sync"
	"time"

	"trivet/internal/base/work"
)

// Throttle configures the slowing of password guessing. Failures are counted per account and
// network, and per network across all accounts. A network is an IPv4 address or an IPv6 /64. After
// the free failures, each further one doubles the lock-out, from BaseDelay up to MaxDelay. A
// success clears the account's count for that network. Successful logins are never counted. Zero
// fields use the defaults below.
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
	DefaultThrottleEntries = 65536 // about 10 MiB when full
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
	now  func() time.Time
	seed maphash.Seed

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
	last  time.Time
	until time.Time // end of the lock-out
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

// wait returns the remaining lock-out for user from remote, or 0.
func (t *throttle) wait(remote net.Addr, user string) time.Duration {
	account, network, counted := t.keys(remote, user)
	if !counted {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	return max(t.left(account, now), t.left(network, now))
}

func (t *throttle) left(key throttleKey, now time.Time) time.Duration {
	element, ok := t.counts[key]
	if !ok {
		return 0
	}
	return max(0, element.Value.(*failures).until.Sub(now))
}

// record counts the outcome of a guess.
func (t *throttle) record(remote net.Addr, user string, success bool) {
	account, network, counted := t.keys(remote, user)
	if !counted {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if success {
		// Keep the network's count, or an attacker with an account could reset it at will.
		t.forget(account)
		return
	}
	now := t.now()
	t.fail(account, t.AccountFailures, now)
	t.fail(network, t.NetworkFailures, now)
}

func (t *throttle) fail(key throttleKey, free int, now time.Time) {
	element, ok := t.counts[key]
	if !ok {
		element = t.recent.PushFront(&failures{key: key})
		t.counts[key] = element
		t.shrink()
	}
	f := element.Value.(*failures)
	if now.Sub(f.last) > t.Forget {
		f.n = 0
	}
	f.n++
	f.last = now
	f.until = now.Add(t.delay(f.n - free))
	t.recent.MoveToFront(element)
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
