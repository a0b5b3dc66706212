package sql

import (
	"crypto/sha256"
	"net/netip"
	"sync"
	"time"

	"trivet/auth"
)

// Bounds of the logins that are known.
const (
	maxKnown = 4096
	// knownFor is how long a login by password counts for the requests that follow it.
	knownFor = time.Minute
)

// known keeps what clients would have looked up for each request: HTTP has no
// session, and programs send a password each time. All of it holds as long as
// accounts, what they log in with, databases and grants stay as they are.
type known struct {
	key []byte // of the hashes

	mu     sync.Mutex
	asOf   uint64 // of the catalogue
	logins map[[sha256.Size]byte]login
}

type login struct {
	user  auth.Identity
	until time.Time
}

func newKnown() *known {
	return &known{key: auth.NewSecret(), logins: map[[sha256.Size]byte]login{}}
}

// hash hides a password: it is kept in memory only, and keyed.
func (k *known) hash(from netip.Addr, credentials string) [sha256.Size]byte {
	b := make([]byte, 0, 256)
	address := from.As16() // an identity says where it comes from
	return sha256.Sum256(append(append(append(b, k.key...), address[:]...), credentials...))
}

// at forgets what was known of another state of the catalogue, and reports
// whether asOf is the newest that was seen. The caller holds mu.
func (k *known) at(asOf uint64) bool {
	if k.asOf < asOf {
		k.asOf = asOf
		clear(k.logins)
	}
	return k.asOf == asOf
}

// login returns who logged in with these credentials lately.
func (k *known) login(asOf uint64, sum [sha256.Size]byte) (auth.Identity, bool) {
	k.mu.Lock()
	current := k.at(asOf)
	l, ok := k.logins[sum]
	k.mu.Unlock()
	return l.user, ok && current && time.Now().Before(l.until)
}

// remember notes a login that was good as of the catalogue asOf, or later.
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
