package auth

import (
	"context"
	"fmt"
	"sync"
	"time"

	"trivet/internal/auth/passhash"
	"trivet/storage"
)

// ImportedPasswords holds the password hashes that came from other servers. [storage.Store.ImportedPasswords] implements it.
type ImportedPasswords interface {
	// Convert replaces an account's hash, if it still has that one.
	Convert(ctx context.Context, account int64, hash string, v storage.Verifier) error
	// Holders lists the accounts that have a hash. It is called for each greeting while [Policy.HideSCRAM] is set.
	Holders(ctx context.Context) ([]string, error)
}

const (
	maxHashWait    = 20 * time.Second // for a turn to check a hash
	maxConvertWait = 2 * time.Second  // the login succeeds without the conversion
)

// hidesSCRAM reports whether mail clients must send the password itself, because hashes remain.
func (a *Authenticator) hidesSCRAM(ctx context.Context) bool {
	if a.imported == nil || !a.policy().HideSCRAM {
		return false
	}
	holders, err := a.imported.Holders(ctx)
	return err == nil && len(holders) > 0
}

// hasOnlyHash reports whether SCRAM cannot work for [Channel.User], who has a hash and no app password for the service.
func (a *Authenticator) hasOnlyHash(ctx context.Context, c Channel) bool {
	cred, err := a.lookup(ctx, c.User)
	return err == nil && cred.ImportedHash != "" && len(cred.candidates(c.Service)) == 1
}

// importedPassword checks a password of an account that has an imported hash, and converts that if it matches.
// own checks the app passwords, and attempt runs a check under the throttle.
func (a *Authenticator) importedPassword(
	ctx context.Context, cred credential, password string, own checker, attempt func(checker) (Identity, error),
) (Identity, error) {
	release, err := a.hashing.take(ctx, cred.AccountID)
	if err != nil {
		return Identity{}, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}
	defer release()

	var converted storage.Verifier
	matched, converts := false, false
	id, err := attempt(func() (storage.AppPassword, bool) {
		defer release() // not held while an identity provider is asked

		if used, ok := own(); ok {
			return used, true
		}
		hash, err := passhash.Parse(cred.ImportedHash)
		if matched = err == nil && hash.Matches(password); !matched {
			return storage.AppPassword{}, false
		}

		converted, err = NewVerifierLike(password, cred.verifier)
		if converts = err == nil && hash.Identifies(password); !converts {
			converted = NoPassword()
		}
		return storage.AppPassword{Verifier: converted}, true
	})
	if err != nil || !matched {
		return id, err
	}

	if id.proof != nil {
		id.proof.importedHash = cred.ImportedHash
	}
	if converts && a.imported != nil {
		ctx, cancel := context.WithTimeout(ctx, maxConvertWait)
		defer cancel()
		_ = a.imported.Convert(ctx, cred.AccountID, cred.ImportedHash, converted) // the next login tries again
	}
	return id, nil
}

// hashTurns lets one hash be checked at a time, which bounds the memory and leaves the other cores to other logins.
// Each account has at most one place in the queue, so guesses at one do not starve the others.
type hashTurns struct {
	running  chan struct{}
	accounts sync.Map // of chan struct{}, by account ID; only accounts with a hash get here
}

// take waits for a turn. release may be called more than once.
func (h *hashTurns) take(ctx context.Context, account int64) (release func(), _ error) {
	ctx, cancel := context.WithTimeout(ctx, maxHashWait)
	defer cancel()

	stored, _ := h.accounts.LoadOrStore(account, make(chan struct{}, 1))
	place := stored.(chan struct{})
	select {
	case place <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	select {
	case h.running <- struct{}{}:
		return sync.OnceFunc(func() { <-h.running; <-place }), nil
	case <-ctx.Done():
		<-place
		return nil, ctx.Err()
	}
}
