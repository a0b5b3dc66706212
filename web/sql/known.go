package sql

import (
	"crypto/sha256"
	"net/netip"
	"sync"
	"time"

	"trivet/auth"
)

// Limits of the login cache.
const (
	maxKnown = 4096
	// knownFor is how long a password login is cached.
	knownFor = time.Minute
)

// known caches password logins, because HTTP has no session and programs send the password with
// each request. Any change of accounts, credentials, databases or grants clears it.
type known struct {
	key []byte // secret key of the hashes

	mu     sync.Mutex
	asOf   uint64 // catalogue version of the entries
	logins map[[sha256.Size]byte]login
}

type login struct {
	user  auth.Identity
	until time.Time
}

func newKnown() *known {
	return &known{key: auth.NewSecret(), logins: map[[sha256.Size]byte]login{}}
}

// hash returns the cache key for credentials: a keyed hash, so that no password is stored.
func (k *known) hash(from netip.Addr, credentials string) [sha256.Size]byte {
	b := make([]byte, 0, 256)
	address := from.As16() // an identity includes the client's address
	return sha256.Sum256(append(append(append(b, k.key...), address[:]...), credentials...))
}

// at clears the cache if asOf is a newer catalogue version, and reports whether asOf is the newest
// seen. The caller holds mu.
func (k *known) at(asOf uint64) bool {
	if k.asOf < asOf {
		k.asOf = asOf
		clear(k.logins)
	}
	return k.asOf == asOf
}

// login returns the cached identity for a hash of credentials.
func (k *known) login(asOf uint64, sum [sha256.Size]byte) (auth.Identity, bool) {
	k.mu.Lock()
	current := k.at(asOf)
	l, ok := k.logins[sum]
	k.mu.Unlock()
	return l.user, ok && current && time.Now().Before(l.until)
}

// remember caches a login that was valid at catalogue version asOf or later.
func (k *known) remember(asOf uint64, sum [sha256.Size]byte, user auth.Identity) {
	k.mu.Lock()
	defer k.mu.Unlock()

	if !k.at(asOf) {
		return
	}

	if len(k.logins) >= maxKnown {
		clear(k.logins)
	}
	k.logins[sum] = login{user, time.Now().Add(knownFor)}
}
