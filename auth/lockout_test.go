package auth

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// office is an authenticator for colleagues who have all logged in from one address before.
type office struct {
	*storagetest.Fixture
	*Authenticator
	t     *testing.T
	staff []string
}

var officeNetwork = netip.MustParsePrefix("192.0.2.1/32")

func newOffice(t *testing.T) *office {
	f := storagetest.NewFixture(t)
	o := &office{Fixture: f, Authenticator: NewAuthenticator(f.Store, Config{Now: f.Clock.Now, History: f.Store}), t: t}

	for i := range 20 {
		a := f.AddAccount(fmt.Sprintf("user%d@example.org", i))
		f.Must(f.SetPassword(t.Context(), a.Address, verifierOfWord()))
		f.Must(f.RememberLogins(t.Context(), []storage.GoodLogin{{Network: officeNetwork, Account: a.ID}}))
		o.staff = append(o.staff, a.Address)
	}
	return o
}

func (o *office) plain(user, password string) error {
	_, err := o.Password(o.t.Context(), Channel{Remote: at("192.0.2.1")}, user, password)
	return err
}

func (o *office) scram(user, password string) error {
	return login(o.t, begin(o.t, o.Authenticator, MechanismSCRAM), user, password, "")
}

func (o *office) cram(user, password string) error {
	e := begin(o.t, o.Authenticator, MechanismCRAM)
	challenge, _, err := e.Next(nil)
	o.Must(err)

	_, _, err = e.Next(cramUser(challenge, user, password))
	return err
}

func (o *office) want(user, password string, want error) {
	o.t.Helper()
	if err := o.plain(user, password); !errors.Is(err, want) {
		o.t.Fatalf("login as %s: %v, want %v", user, err, want)
	}
}

func (o *office) changePassword(user, password string) {
	v, err := NewVerifierLike(password, verifierOfWord())
	o.Must(err)
	secret, err := NewCRAMSecret(password)
	o.Must(err)

	o.Must(o.SetPasswordCRAM(o.t.Context(), user, v, secret))
}

// lockOut guesses at one account until the whole network has the longest lock-out.
func (o *office) lockOut(user string) {
	for range DefaultNetworkFailures + 15 {
		o.Clock.Advance(DefaultMaxDelay)
		o.want(user, NewPassword(), ErrCredentials)
	}
}

func TestOldPasswordLocksOutNobody(t *testing.T) {
	phones := map[string]func(*office, string, string) error{"PLAIN": (*office).plain, "SCRAM": (*office).scram, "CRAM": (*office).cram}
	for name, phone := range phones {
		o := newOffice(t)
		o.changePassword(o.staff[0], word)
		o.changePassword(o.staff[0], "the new one")

		for i := range 80 {
			o.Clock.Advance(5 * time.Minute)
			if err := phone(o, o.staff[0], word); !errors.Is(err, ErrCredentials) || o.Lockouts() != nil {
				t.Fatalf("%s, attempt %d: %v and %v, want a refusal and no lock-out", name, i, err, o.Lockouts())
			}
			if i > 15 { // a success must not make the old password count again
				o.want(o.staff[0], "the new one", nil)
			}
		}

		o.changePassword(o.staff[0], word)
		o.Must(phone(o, o.staff[0], word))
	}
}

func TestSwitchingCRAMOffLeavesNoSecret(t *testing.T) {
	o := newOffice(t)
	a := o.AddAccount("printer@example.org")
	o.changePassword(a.Address, "the first one")
	o.changePassword(a.Address, word)
	o.Must(o.SetPassword(t.Context(), a.Address, verifierOfWord()))

	former, err := o.Store.FormerPasswords(t.Context(), a.ID)
	if want := verifierOfWord().StoredKey; err != nil || len(former) != 1 || !bytes.Equal(former[0], want) {
		t.Errorf("former keys = %x, %v; want only SCRAM's %x", former, err, want)
	}
}

func TestOneAccountDoesNotStopColleagues(t *testing.T) {
	o := newOffice(t)
	o.lockOut(o.staff[0])

	o.want(o.staff[0], word, ErrThrottled)
	o.want(o.AddAccount("new@example.org").Address, word, ErrThrottled)
	o.want(o.staff[1], word, nil)
	o.want(o.staff[2], word, nil)

	o.changePassword(o.staff[0], "the new one")
	o.want(o.staff[0], "the new one", nil)
}

func TestNetworkHasAllItsFreeFailures(t *testing.T) {
	o := newOffice(t)
	for i := range DefaultNetworkFailures + 1 { // the last one begins the lock-out
		o.want(fmt.Sprintf("unknown%d@example.org", i), word, ErrCredentials)
	}
	o.want(o.staff[0], word, ErrThrottled)

	o.Clock.Advance(DefaultBaseDelay)
	o.want(o.staff[0], word, nil)
	o.want("unknown@example.org", word, ErrThrottled)
}

func TestLockoutsAreListedAndLifted(t *testing.T) {
	o := newOffice(t)
	o.lockOut(o.staff[0])

	if got, want := fmt.Sprint(o.Lockouts()), "65 failed logins as user0@example.org"; !strings.Contains(got, want) {
		t.Errorf("lock-outs = %s, want %q", got, want)
	}
	if o.Lift(netip.MustParsePrefix("192.0.2.2/32")) || !o.Lift(officeNetwork) || o.Lockouts() != nil {
		t.Errorf("lock-outs = %v, want that only lifting their own network ends them", o.Lockouts())
	}
	o.want(o.staff[0], word, nil)
}

// releasedCounter is a counter of release 0.3.0, which counted every failure and let nobody pass.
type releasedCounter struct {
	n    int
	last time.Time
}

// admit counts a guess at the first moment from now on at which that release took it, and returns the moment.
func (c *releasedCounter) admit(now time.Time, free int) time.Time {
	if c.n > free {
		until := c.last.Add(min(DefaultBaseDelay<<min(c.n-free-1, 20), DefaultMaxDelay))
		if until.After(now) {
			now = until
		}
	}
	if now.Sub(c.last) > DefaultForget {
		c.n = 0
	}

	c.n++
	c.last = now
	return now
}

// Whatever a guesser in the office does, release 0.3.0 would have taken each new guess as early, both at
// one account and across accounts.
func TestGuessingIsNoFaster(t *testing.T) {
	o := newOffice(t)
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 0))
		a := NewAuthenticator(o.Store, Config{Now: o.Clock.Now, History: o.Store})
		accounts := make([]releasedCounter, 1+seed%3*9)
		var network releasedCounter
		var start, previous time.Time // of the guesses since the counts were last forgotten
		guessed := map[[2]int]bool{}

		for range 2000 {
			o.Clock.Advance(time.Duration(random.ExpFloat64() * float64(time.Second<<seed)))
			now := o.Clock.Now()
			user := random.IntN(len(accounts))
			password := random.IntN(2 + len(guessed)) // often a repeat

			o.guessAt(a, o.staff[user], password, func() {
				if guessed[[2]int{user, password}] {
					return
				}
				guessed[[2]int{user, password}] = true

				if now.Sub(previous) > DefaultForget {
					start = now
				}
				previous = now

				ofAccount := accounts[user].admit(now, DefaultAccountFailures)
				ofNetwork := network.admit(start, DefaultNetworkFailures)
				if ofAccount.After(now) || ofNetwork.After(now) {
					t.Fatalf("seed %d: guess %d came at %v, want not before %v and %v", seed, len(guessed), now, ofAccount, ofNetwork)
				}
			})
		}

		if len(guessed) < 10 {
			t.Errorf("seed %d: %d guesses were checked, want at least 10", seed, len(guessed))
		}
	}
}

// guessAt offers a wrong password, and calls checked if that is looked at.
func (o *office) guessAt(a *Authenticator, user string, password int, checked func()) {
	cred, err := a.lookup(o.t.Context(), user)
	o.Must(err)

	c := Channel{Remote: at("192.0.2.1")}
	a.guess(o.t.Context(), c, cred, offer{secret: a.fingerprint(c, cred, strconv.Itoa(password))}, func() (storage.AppPassword, bool) {
		checked()
		return storage.AppPassword{}, false
	})
}
