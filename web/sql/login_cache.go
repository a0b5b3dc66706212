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
	maxCachedLogins = 4096
	// loginCacheTime is how long a password login is cached.
	loginCacheTime = time.Minute
)

// loginCache caches password logins, because HTTP has no session and programs send the password with
// each request. Any change of accounts, credentials, databases or grants clears it. It is safe for
// concurrent use.
type loginCache struct {
	key []byte // secret key of the hashes

	mu     sync.Mutex // protects asOf and logins
	asOf   uint64     // catalogue version of the entries
	logins map[[sha256.Size]byte]login
}

type login struct {
	user  auth.Identity
	until time.Time
}

func newLoginCache() *loginCache {
	return &loginCache{key: auth.NewSecret(), logins: map[[sha256.Size]byte]login{}}
}

// hash returns the cache key for credentials: a keyed hash, so that no password is stored.
func (c *loginCache) hash(from netip.Addr, credentials string) [sha256.Size]byte {
	b := make([]byte, 0, 256)
	address := from.As16() // an identity includes the client's address
	return sha256.Sum256(append(append(append(b, c.key...), address[:]...), credentials...))
}

// advanceTo clears the cache if asOf is a newer catalogue version, and reports whether asOf is the newest
// seen. The caller holds mu.
func (c *loginCache) advanceTo(asOf uint64) bool {
	if c.asOf < asOf {
		c.asOf = asOf
		clear(c.logins)
	}
	return c.asOf == asOf
}

// login returns the cached identity for a hash of credentials.
func (c *loginCache) login(asOf uint64, sum [sha256.Size]byte) (auth.Identity, bool) {
	c.mu.Lock()
	current := c.advanceTo(asOf)
	l, ok := c.logins[sum]
	c.mu.Unlock()
	return l.user, ok && current && time.Now().Before(l.until)
}

// remember caches a login that was valid at catalogue version asOf or later.
func (c *loginCache) remember(asOf uint64, sum [sha256.Size]byte, user auth.Identity) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if !c.advanceTo(asOf) {
		return
	}

	if len(c.logins) >= maxCachedLogins {
		clear(c.logins)
	}
	c.logins[sum] = login{user, time.Now().Add(loginCacheTime)}
}
