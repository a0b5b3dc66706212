package part

import (
	"trivet/auth"
	"trivet/storage"
)

// VoidPassword returns a verifier that no password matches, to replace former, which may be zero. It has the
// same salt, so the throttle recognises devices that still try the former password.
func VoidPassword(former storage.Verifier) storage.Verifier {
	void := auth.NoPassword()
	if former.Iterations > 0 {
		void.Salt = former.Salt
		void.Iterations = former.Iterations
	}
	return void
}
