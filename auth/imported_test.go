package auth

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/xdg-go/scram"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// Hashes of oldWord, and of a password that SASLprep refuses.
const (
	oldWord   = "old-Secret9"
	oldHash   = "{MD5-CRYPT}$1$AeoyI3xl$gz/7.Ze9CZqcioIAevEhe."
	emojiWord = "old-🔑"
	emojiHash = "{SSHA256}Ow1PGKPwICz6TXp0yWL96YMd0CEhy+79beRFJNTcYJ5aB53n"
)

var mailChannel = Channel{Remote: &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}, Secure: true, Service: ServiceIMAP}

// switched is a store in which Ann has an imported hash.
type switched struct {
	*storagetest.Fixture
	*Authenticator
	t      *testing.T
	policy Policy
}

func newSwitched(t *testing.T, hash string) *switched {
	s := &switched{Fixture: storagetest.NewFixture(t), t: t}
	s.AddAccount(bob)
	s.Must(s.People.Provision(t.Context(), storage.AccountChange{Address: ann, Create: true, Verifier: new(NoPassword()), ImportedHash: hash}))
	s.Authenticator = NewAuthenticator(s.Store, Config{Imported: s.ImportedPasswords, History: s.Store, Policy: func() Policy { return s.policy }})
	return s
}

func (s *switched) logIn(user, password string, want error) {
	s.t.Helper()
	if _, err := s.Password(s.t.Context(), mailChannel, user, password); !errors.Is(err, want) {
		s.t.Fatalf("%s with %q: got %v, want %v", user, password, err, want)
	}
}

func (s *switched) credentials() storage.Credentials {
	c, err := s.Credentials(s.t.Context(), ann)
	s.Must(err)
	return c
}

func (s *switched) scram(user, password string) error {
	client, err := scram.SHA256.NewClient(user, password, "")
	s.Must(err)
	e, err := s.Start(s.t.Context(), MechanismSCRAM, mailChannel)
	s.Must(err)

	conversation, challenge := client.NewConversation(), []byte{}
	for done := false; !done && err == nil; {
		response, _ := conversation.Step(string(challenge)) // the server decides
		challenge, done, err = e.Next([]byte(response))
	}
	return err
}

func TestHashBecomesAVerifierAtTheFirstLogin(t *testing.T) {
	s := newSwitched(t, oldHash)
	app, err := NewVerifierLike("for the phone", s.credentials().Verifier)
	s.Must(err)
	s.Must(s.AddAppPassword(t.Context(), ann, "phone", "", app))

	s.logIn(ann, oldHash, ErrCredentials)
	s.logIn(ann, "for the phone", nil)
	if s.credentials().ImportedHash == "" {
		t.Fatal("another password has converted the hash")
	}

	s.logIn(ann, oldWord, nil)
	if c := s.credentials(); c.ImportedHash != "" || IsNoPassword(c.Verifier) {
		t.Fatalf("the hash was not converted: %+v", c)
	}
	s.Must(s.scram(ann, oldWord))
	s.Must(s.scram(ann, "for the phone"))
	s.Sound()
}

func TestPasswordThatSASLprepRefusesKeepsItsHash(t *testing.T) {
	s := newSwitched(t, emojiHash)
	s.logIn(ann, emojiWord, nil)
	s.logIn(ann, emojiWord, nil)
	s.logIn(ann, "-", ErrCredentials)
}

func TestNewPasswordEndsTheHashForGood(t *testing.T) {
	s := newSwitched(t, oldHash)
	before := s.credentials()
	s.Must(s.SetPassword(t.Context(), ann, NoPassword())) // as a lock-out does

	late, err := NewVerifierLike(oldWord, before.Verifier)
	s.Must(err)
	s.Must(s.ImportedPasswords.Convert(t.Context(), before.AccountID, oldHash, late))
	if err := s.People.Provision(t.Context(), storage.AccountChange{Address: ann, ImportedHash: oldHash}); err == nil {
		t.Error("the hash was imported again")
	}
	s.logIn(ann, oldWord, ErrCredentials)
}

type failingConversion struct{ ImportedPasswords }

func (failingConversion) Convert(context.Context, int64, string, storage.Verifier) error {
	return errors.New("no quorum")
}

func TestLoginOutlastsItsConversion(t *testing.T) {
	s := newSwitched(t, oldHash)
	a := NewAuthenticator(s.Store, Config{Imported: failingConversion{}, Connections: NewConnections(ConnectionsConfig{Store: s.Store})})
	id, err := a.Password(t.Context(), mailChannel, ann, oldWord)
	s.Must(err)
	s.Must(id.proof.verify(t.Context(), s.credentials(), time.Now()))

	s.logIn(ann, oldWord, nil)
	s.Must(id.proof.verify(t.Context(), s.credentials(), time.Now()))

	s.Must(s.SetPassword(t.Context(), ann, NoPassword()))
	if err := id.proof.verify(t.Context(), s.credentials(), time.Now()); !errors.Is(err, ErrRevoked) {
		t.Errorf("after a new password: %v", err)
	}
}

func TestHideSCRAM(t *testing.T) {
	s := newSwitched(t, oldHash)
	offers := func(service Service, want bool) {
		t.Helper()
		c := mailChannel
		c.Service = service
		if got := s.Mechanisms(t.Context(), c); slices.Contains(got, MechanismSCRAM) != want || !slices.Contains(got, MechanismPlain) {
			t.Errorf("%s is offered %v", service, got)
		}
	}

	offers(ServiceIMAP, true)
	s.policy.HideSCRAM = true
	offers(ServiceIMAP, false)
	offers(ServiceSubmission, false)
	offers(ServiceSQL, true)

	s.Must(s.SetPassword(t.Context(), bob, verifierOfWord()))
	s.Must(s.scram(bob, word))

	s.logIn(ann, oldWord, nil)
	offers(ServiceIMAP, true)
}

func TestSQLShowsStrangersNoHash(t *testing.T) {
	s := newSwitched(t, oldHash)
	office := storage.GoodLogin{Network: netip.MustParsePrefix("198.51.100.1/32"), Account: s.AddAccount("cat@example.org").ID}
	s.Must(s.RememberLogins(t.Context(), []storage.GoodLogin{office}))

	for ip, familiar := range map[string]bool{"127.0.0.1": true, "198.51.100.1": true, "203.0.113.1": false} {
		for _, user := range []string{ann, bob, "nobody@example.org"} {
			got := s.Mechanisms(t.Context(), Channel{Remote: at(ip), Secure: true, Service: ServiceSQL, User: user})
			if slices.Contains(got, MechanismSCRAM) == (familiar && user == ann) {
				t.Errorf("%s at %s is offered %v", user, ip, got)
			}
		}
	}
}

func TestLoginDomain(t *testing.T) {
	s := newSwitched(t, oldHash)
	s.logIn("ann", oldWord, ErrNoDomain)

	s.policy.LoginDomain = "example.org"
	s.logIn("Ann", oldWord, nil)
	s.Must(s.scram("ann", oldWord))

	for i := 0; ; i++ { // both spellings count against one account, and one address
		_, err := s.Password(t.Context(), mailChannel, []string{"ann", ann}[i%2], strings.Repeat("x", i+1))
		if errors.Is(err, ErrThrottled) {
			break
		}
		if err != ErrCredentials || i > 100 {
			t.Fatalf("guess %d: %v", i, err)
		}
	}
}

func TestHashesAreCheckedOneAtATimeAndFairly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns := hashTurns{running: make(chan struct{}, 1)}
		served := make(chan int64, 1001)
		check := func(account int64) {
			if release, err := turns.take(t.Context(), account); err == nil {
				served <- account
				time.Sleep(time.Second)
				release()
			}
		}

		for range 1000 {
			go check(1)
		}
		synctest.Wait()
		go check(2)
		synctest.Wait()
		if len(served) != 1 {
			t.Errorf("%d checks run at once", len(served))
		}

		time.Sleep(2 * maxHashWait)
		if first, second := <-served, <-served; second != 2 || len(served) > int(maxHashWait/time.Second) {
			t.Errorf("the accounts %d and %d were served first, and then %d more", first, second, len(served))
		}
	})
}
