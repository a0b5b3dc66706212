package auth

import (
	"bytes"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"

	"github.com/xdg-go/scram"

	"trivet/storage"
)

// Limits on user names and passwords, in bytes.
const (
	// MaxUserLength fits a local part, an @ and a domain (RFC 5321 section 4.5.3.1).
	MaxUserLength = 64 + 1 + 255
	// MaxPasswordLength limits the cost of hashing a password.
	MaxPasswordLength = 1024
)

// Iterations is the iteration count of a new verifier: the minimum of RFC 7677 section 4, about 1.3
// ms of CPU.
const Iterations = 4096

const saltLength = 16 // bytes

// Reasons for refusing a new password.
var (
	ErrPasswordEmpty      = errors.New("the password is empty")
	ErrPasswordTooLong    = fmt.Errorf("the password is longer than %d bytes", MaxPasswordLength)
	ErrPasswordCharacters = errors.New("the password has characters that not every client sends alike " +
		"(RFC 4013): control characters, emoji or mixed writing directions")
)

// NewVerifier returns the stored form of a password of 1 to [MaxPasswordLength] bytes of UTF-8.
func NewVerifier(password string) (storage.Verifier, error) {
	salt := make([]byte, saltLength)
	rand.Read(salt) // never fails, see crypto/rand
	return NewVerifierLike(password, storage.Verifier{Salt: salt, Iterations: Iterations})
}

// NoPassword returns a verifier that no password matches.
func NoPassword() storage.Verifier {
	v := fakeVerifier(NewSecret(), "")
	v.ServerKey = v.StoredKey // no password gives equal keys
	return v
}

// IsNoPassword reports whether v is from [NoPassword]. It does not recognise those of release 0.4.0
// and earlier.
func IsNoPassword(v storage.Verifier) bool { return bytes.Equal(v.StoredKey, v.ServerKey) }

// NewPassword generates a random 100-bit password, grouped for readability.
func NewPassword() string {
	var random [15]byte
	rand.Read(random[:]) // never fails, see crypto/rand
	text := strings.ToLower(base32.StdEncoding.EncodeToString(random[:]))
	return text[:5] + "-" + text[5:10] + "-" + text[10:15] + "-" + text[15:20]
}

// NewVerifierLike is like NewVerifier but reuses the salt and iteration count of another of the
// account's passwords. SCRAM sends the salt before it knows which password the client has, so all
// must share it.
func NewVerifierLike(password string, other storage.Verifier) (storage.Verifier, error) {
	if len(password) > MaxPasswordLength {
		return storage.Verifier{}, ErrPasswordTooLong
	}
	if password == "" {
		return storage.Verifier{}, ErrPasswordEmpty
	}
	v, err := derive(password, other.Salt, other.Iterations)
	if err != nil {
		return storage.Verifier{}, ErrPasswordCharacters // not err: it could quote the password
	}
	return v, nil
}

// derive computes the keys of RFC 5802 section 3 after SASLprep (RFC 4013).
func derive(password string, salt []byte, iterations int) (storage.Verifier, error) {
	client, err := scram.SHA256.NewClient("", password, "")
	if err != nil {
		return storage.Verifier{}, err
	}
	keys, err := client.GetStoredCredentialsWithError(scram.KeyFactors{Salt: string(salt), Iters: iterations})
	if err != nil {
		return storage.Verifier{}, err
	}
	return storage.Verifier{Salt: salt, Iterations: iterations, StoredKey: keys.StoredKey, ServerKey: keys.ServerKey}, nil
}

// derivedKeys caches the keys derived from a password for one salt.
type derivedKeys struct {
	storage.Verifier
	sane bool
}

// verifies reports whether password matches v. It takes the same time for an overlong or invalid
// password, and reuses the keys if the salt is unchanged.
func (k *derivedKeys) verifies(v storage.Verifier, password string) bool {
	if !sameSalt(k.Verifier, v) {
		k.derive(v, password)
	}
	return hmac.Equal(k.StoredKey, v.StoredKey) && k.sane
}

func (k *derivedKeys) derive(v storage.Verifier, password string) {
	k.sane = len(password) <= MaxPasswordLength && password != ""
	if !k.sane {
		password = "-"
	}
	var err error
	if k.Verifier, err = derive(password, v.Salt, v.Iterations); err != nil {
		k.sane = false
		k.Verifier, _ = derive("-", v.Salt, v.Iterations)
	}
}

func sameSalt(a, b storage.Verifier) bool {
	return a.Iterations == b.Iterations && bytes.Equal(a.Salt, b.Salt)
}

// fakeVerifier returns a decoy for a nonexistent user: a stable salt and keys that match no
// password.
func fakeVerifier(secret []byte, user string) storage.Verifier {
	return storage.Verifier{
		Salt:       keyed(secret, "salt", user)[:saltLength],
		Iterations: Iterations,
		StoredKey:  keyed(secret, "stored", user),
		ServerKey:  keyed(secret, "server", user),
	}
}

func keyed(secret []byte, purpose, user string) []byte {
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte(purpose))
	mac.Write([]byte{0})
	mac.Write([]byte(user))
	return mac.Sum(nil)
}

// canonical normalizes a user name, which need not be an address.
func canonical(user string) string {
	local, domain, err := storage.CanonicalAddress(user)
	if err != nil {
		return strings.ToLower(user)
	}
	return local + "@" + domain
}
