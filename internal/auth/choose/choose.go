// Package choose checks the passwords that people choose on web pages.
package choose

import (
	"errors"

	"trivet/auth"
	"trivet/internal/auth/weak"
	"trivet/storage"
)

// Password returns the verifier of an account's next password, or the key of the message that refuses it. The
// salt stays, which keeps app passwords working with SCRAM.
func Password(password string, current storage.Credentials) (_ storage.Verifier, problem string) {
	verifier, err := auth.NewVerifierLike(password, current.Verifier)
	switch {
	case err != nil:
		problem = Problem(err)
	case weak.Password(password, current.Address):
		problem = "account.password-weak"
	}
	return verifier, problem
}

// Problem returns the key of the message for an error of [auth.NewVerifier].
func Problem(err error) string {
	if errors.Is(err, auth.ErrPasswordEmpty) || errors.Is(err, auth.ErrPasswordTooLong) {
		return "account.password-length"
	}
	return "account.password-characters"
}
