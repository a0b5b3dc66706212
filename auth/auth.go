package auth

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"time"

	"trivet/internal/base/concurrent"
	"trivet/storage"
)

// Reasons for a failed login. Test with [errors.Is].
var (
	// ErrCredentials means an unknown user or a wrong password, deliberately not distinguished.
	ErrCredentials = errors.New("user name or password is wrong")
	// ErrNoDomain is the [ErrCredentials] for a user name that is no address.
	ErrNoDomain = fmt.Errorf("%w; the user name is the full address", ErrCredentials)
	// ErrSingleFactor is the [ErrCredentials] for the right password of an account whose second factor
	// rules it out for the service. Its text is the same, because only the administrator may learn that.
	ErrSingleFactor = fmt.Errorf("%w", ErrCredentials)
	// ErrDisabled means that the password is correct but the account is disabled.
	ErrDisabled = errors.New("the account is disabled")
	// ErrUnavailable means that this node cannot check credentials now; the client should retry.
	ErrUnavailable = errors.New("authentication is not available at the moment")
	// ErrMalformed means that the client's message is invalid for the mechanism.
	ErrMalformed = errors.New("malformed authentication message")
	// ErrMechanism means that the mechanism is not supported.
	ErrMechanism = errors.New("unknown authentication mechanism")
	// ErrInsecure means that the login would expose a secret or mail on an unencrypted connection.
	ErrInsecure = errors.New("a login needs TLS")
	// ErrRevoked means that a connection's credential, or a right that it used, was revoked.
	ErrRevoked = errors.New("access was revoked")
	// ErrThrottled means that there were too many failures. [ThrottledError] has the delay.
	ErrThrottled = errors.New("too many failed logins")
)

// SingleFactorReason explains [ErrSingleFactor] in the node's log.
const SingleFactorReason = "the password is right, but the account has a second factor, so this client needs an app password"

// ThrottledError is an [ErrThrottled] with the time to wait before retrying.
type ThrottledError struct {
	RetryAfter time.Duration // more than 0
}

func (e *ThrottledError) Error() string {
	return fmt.Sprintf("%v: try again in %v", ErrThrottled, e.RetryAfter.Round(time.Second))
}

// Is makes errors.Is(err, ErrThrottled) true.
func (e *ThrottledError) Is(target error) bool { return target == ErrThrottled }

// Identity describes an authenticated account.
type Identity struct {
	AccountID int64
	Address   string // canonical
	Admin     bool
	// AppPassword names the app password that was used, if any.
	AppPassword string

	proof *proof // for [Identity.Watch]; nil: it is not watched
	scope string // OAuth scopes; empty: the login is not limited
}

// Directory provides account data. [storage.Store] implements it.
//
// Credentials fails with KindNotFound or KindInvalid for an unknown address; any other kind means
// that the lookup failed. CRAMHolders is called for each greeting, and DeviceAccount for each one
// without TLS. All methods are called on the session's goroutine.
type Directory interface {
	Credentials(ctx context.Context, address string) (storage.Credentials, error)
	Account(ctx context.Context, id int64) (storage.Account, error)
	CRAMHolders(ctx context.Context) ([]storage.CRAMHolder, error)
	DeviceAccount(ctx context.Context, remote netip.Addr) (storage.Account, error)
}

// Config configures an [Authenticator]. The zero value is usable.
type Config struct {
	// Secret derives the salts of nonexistent users. It should be persistent and the same on all
	// nodes, because a changing salt reveals that a user does not exist. If it is empty, a random
	// secret is used.
	Secret   []byte
	Throttle Throttle
	Now      func() time.Time // nil: time.Now
	Guard    *Guard           // optional; receives successful and failed logins
	Observe  func(Outcome)    // optional; called after each attempt, for metrics
	Attempts func(Attempt)    // optional; called after each credential check

	Federation  Federation   // nil: only local passwords count
	Issuer      TokenIssuer  // nil: only the Federation checks tokens
	Connections *Connections // nil: connections outlast their credentials
	History     History      // nil: a network's lock-out stops everybody, and each failure of SCRAM or CRAM-MD5 counts

	Imported ImportedPasswords // nil: imported hashes are checked, but never converted
	Policy   func() Policy     // optional; called at each use
}

// Policy holds the rules for logins that an administrator can change.
type Policy struct {
	LoginDomain  string         // completes a user name that has no domain
	HideSCRAM    bool           // offer mail clients no SCRAM while imported hashes remain
	CRAMNetworks []netip.Prefix // of the accounts with CRAM-MD5 that have none of their own
}

// Attempt describes one credential check, successful or not.
type Attempt struct {
	Remote  net.Addr
	Service Service
	Account int64  // 0: there is no such account
	Address string // empty for an unknown user name, which may be a mistyped password
	Outcome Outcome
}

// Outcome is the result of an attempt, used as a metric label.
type Outcome string

// The outcomes.
const (
	OutcomeSuccess      Outcome = "success"
	OutcomeCredentials  Outcome = "credentials"
	OutcomeThrottled    Outcome = "throttled"
	OutcomeDisabled     Outcome = "disabled"
	OutcomeUnavailable  Outcome = "unavailable"
	OutcomeMalformed    Outcome = "malformed"
	OutcomeInsecure     Outcome = "needs-tls"
	OutcomeSingleFactor Outcome = "needs-app-password"
)

// Authenticator checks passwords for every protocol of a node. It is safe for
// concurrent use.
type Authenticator struct {
	directory  Directory
	secret     []byte
	throttle   *throttle
	guard      *Guard
	history    History
	remembered *remembered
	observe    func(Outcome)
	attempts   func(Attempt)
	slots      chan struct{} // limits concurrent checks to the number of cores
	federation Federation
	issuer     TokenIssuer
	waiting    domainSlots // limits concurrent requests to external providers
	imported   ImportedPasswords
	hashing    hashTurns
	policy     func() Policy
	refused    concurrent.Map // fingerprint of the last password that got ErrSingleFactor, by refusedKey

	connections *Connections
}

// NewAuthenticator returns an authenticator over directory.
func NewAuthenticator(directory Directory, cfg Config) *Authenticator {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	if cfg.Observe == nil {
		cfg.Observe = func(Outcome) {}
	}
	if cfg.Attempts == nil {
		cfg.Attempts = func(Attempt) {}
	}
	if cfg.Policy == nil {
		cfg.Policy = func() Policy { return Policy{} }
	}
	if len(cfg.Secret) == 0 {
		cfg.Secret = NewSecret()
	}

	throttle := newThrottle(cfg.Throttle, cfg.Now)
	throttle.lends = cfg.History != nil

	return &Authenticator{
		directory:  directory,
		secret:     cfg.Secret,
		throttle:   throttle,
		guard:      cfg.Guard,
		history:    cfg.History,
		remembered: newRemembered(cfg.Now),
		observe:    cfg.Observe,
		attempts:   cfg.Attempts,
		slots:      make(chan struct{}, runtime.GOMAXPROCS(0)),
		federation: cfg.Federation,
		issuer:     cfg.Issuer,
		imported:   cfg.Imported,
		hashing:    hashTurns{running: make(chan struct{}, 1)},
		policy:     cfg.Policy,

		connections: cfg.Connections,
	}
}

// NewSecret returns 32 random bytes for [Config.Secret].
func NewSecret() []byte {
	secret := make([]byte, 32)
	rand.Read(secret) // never fails, see crypto/rand
	return secret
}

// Loopback reports whether addr is a loopback address. Such a client may log in without TLS but
// gets no other exemption.
func Loopback(addr net.Addr) bool {
	ip, ok := addressOf(addr)
	return ok && ip.IsLoopback()
}

// Password checks a plaintext password, as from IMAP LOGIN or a web form. A check takes about 1.3
// ms of CPU whether or not the user exists, and less for a recently accepted password. It waits for
// a free core until ctx ends. The caller must ensure that the channel is secure.
func (a *Authenticator) Password(ctx context.Context, c Channel, user, password string) (Identity, error) {
	id, err := a.password(ctx, c, user, password)
	a.observe(outcome(err))
	return id, err
}

func (a *Authenticator) password(ctx context.Context, c Channel, user, password string) (Identity, error) {
	user = a.complete(user)
	cred, err := a.lookup(ctx, user)
	if err != nil {
		return Identity{}, err
	}
	own := func() (storage.AppPassword, bool) {
		candidates := cred.candidates(c.Service)
		if used, ok := a.remembered.find(candidates, password); ok {
			return used, true
		}
		used, ok := verify(candidates, password)
		if ok && cred.known {
			a.remembered.add(used, password)
		}
		return used, ok
	}
	attempt := func(check checker) (Identity, error) {
		if a.federation != nil && len(user) <= MaxUserLength && a.federation.HasPassword(ctx, user) {
			return a.federatedPassword(ctx, c, cred, check, user, password)
		}
		return a.guess(ctx, c, cred, offer{secret: a.fingerprint(c, cred, "local "+password)}, check)
	}

	if cred.ImportedHash != "" {
		return a.importedPassword(ctx, cred, password, own, attempt)
	}
	return attempt(own)
}

// complete adds [Policy.LoginDomain] to a user name that has no domain.
func (a *Authenticator) complete(user string) string {
	if user == "" || strings.Contains(user, "@") {
		return user
	}
	if domain := a.policy().LoginDomain; domain != "" {
		return user + "@" + domain
	}
	return user
}

// credential holds an account's credentials or, for an unknown user, a decoy that no password
// matches.
type credential struct {
	storage.Credentials
	user     string // canonical user name; the throttle key
	verifier storage.Verifier
	known    bool
}

func knownCredential(c storage.Credentials) credential {
	return credential{Credentials: c, user: c.Address, verifier: c.Verifier, known: true}
}

// lookup returns the credentials of user, or a decoy if the user does not exist.
func (a *Authenticator) lookup(ctx context.Context, user string) (credential, error) {
	if err := a.connections.Available(); err != nil {
		return credential{}, err
	}
	if len(user) > MaxUserLength {
		return a.unknown(user[:MaxUserLength]), nil
	}
	user = canonical(a.complete(user))
	cred, err := a.directory.Credentials(ctx, user)
	if err == nil {
		return knownCredential(cred), nil
	}
	switch storage.KindOf(err) {
	case storage.KindNotFound, storage.KindInvalid:
		return a.unknown(user), nil
	default:
		return credential{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
}

// candidates returns the passwords valid for a service. The main password comes first and has an
// empty name.
func (c credential) candidates(service Service) []storage.AppPassword {
	candidates := []storage.AppPassword{{Verifier: c.verifier}}
	for _, p := range c.AppPasswords {
		if service.inScope(p) {
			candidates = append(candidates, p)
		}
	}
	return candidates
}

// verify returns the candidate that matches password. Candidates normally share a salt, so the key
// is derived only once.
func verify(candidates []storage.AppPassword, password string) (storage.AppPassword, bool) {
	var derived derivedKeys
	for _, candidate := range candidates {
		if derived.verifies(candidate.Verifier, password) {
			return candidate, true
		}
	}
	return storage.AppPassword{}, false
}

func (a *Authenticator) unknown(user string) credential {
	return credential{user: user, verifier: fakeVerifier(a.secret, user)}
}

// checker reports whether the client knows one of the account's passwords, and which.
type checker func() (storage.AppPassword, bool)

// guess runs check unless the client is throttled. A slot is held from the throttle lookup until
// the failure is counted, which limits how many concurrent guesses can slip through.
func (a *Authenticator) guess(ctx context.Context, c Channel, cred credential, o offer, check checker) (Identity, error) {
	singleFactor := false
	id, err := a.decide(ctx, c, cred, a.newAttempt(c, cred, o), func() (storage.AppPassword, bool) {
		used, ok := check() // a password that the service refuses fails like a wrong one
		admitted := ok && c.Service.admits(cred.Credentials, used.Name == "")
		singleFactor = ok && !admitted && cred.known && c.Service.admits(cred.Credentials, false)
		return used, admitted
	})
	err = a.explain(err, refusedKey{cred.AccountID, c.Service}, o.secret, singleFactor)

	attempt := Attempt{Remote: c.Remote, Service: c.Service, Outcome: outcome(err)}
	if cred.known {
		attempt.Account, attempt.Address = cred.AccountID, cred.Address
	}
	a.attempts(attempt)

	if err == ErrCredentials && !strings.Contains(cred.user, "@") {
		err = ErrNoDomain
	}
	return id, err
}

type refusedKey struct {
	account int64
	service Service
}

// explain returns [ErrSingleFactor] in place of ErrCredentials if a password was right. It remembers the
// password's fingerprint, because a client repeats it, and a repeat is refused unchecked.
func (a *Authenticator) explain(err error, key refusedKey, fingerprint uint64, singleFactor bool) error {
	if singleFactor && fingerprint != 0 {
		a.refused.Store(key, fingerprint)
	}

	last, _ := a.refused.Load(key)
	if err == ErrCredentials && (singleFactor || last == fingerprint) {
		return ErrSingleFactor
	}
	return err
}

func (a *Authenticator) decide(ctx context.Context, c Channel, cred credential, try attempt, check checker) (Identity, error) {
	select {
	case a.slots <- struct{}{}:
	case <-ctx.Done():
		return Identity{}, fmt.Errorf("%w: %w", ErrUnavailable, ctx.Err())
	}

	var used storage.AppPassword
	err := a.throttled(ctx, c, cred.AccountID, try, func() error {
		if a.throttle.isRepeat(try) { // repeats are not limited, so they must not cost a key derivation
			return ErrCredentials
		}

		var ok bool
		used, ok = check()
		if !ok || !cred.known {
			return ErrCredentials
		}
		return nil
	})
	<-a.slots

	switch {
	case err != nil:
		return Identity{}, err
	case cred.Disabled:
		return Identity{}, ErrDisabled
	}

	a.welcome(c.Remote, cred)
	return a.identity(ctx, c, cred, passwordProof(used))
}

// identity rereads the account and returns its Identity. A SCRAM exchange may have read the
// credentials long before.
func (a *Authenticator) identity(ctx context.Context, c Channel, cred credential, p proof) (Identity, error) {
	account, err := a.directory.Account(ctx, cred.AccountID)
	if err != nil {
		return Identity{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	if account.Disabled {
		return Identity{}, ErrDisabled
	}
	return a.connections.identify(account, c, p)
}

func outcome(err error) Outcome {
	switch {
	case err == nil:
		return OutcomeSuccess
	case errors.Is(err, ErrThrottled):
		return OutcomeThrottled
	case errors.Is(err, ErrDisabled):
		return OutcomeDisabled
	case errors.Is(err, ErrUnavailable):
		return OutcomeUnavailable
	case errors.Is(err, ErrMalformed):
		return OutcomeMalformed
	case errors.Is(err, ErrInsecure):
		return OutcomeInsecure
	case errors.Is(err, ErrSingleFactor):
		return OutcomeSingleFactor
	default:
		return OutcomeCredentials
	}
}
