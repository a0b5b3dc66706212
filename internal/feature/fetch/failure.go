package fetch

import (
	"errors"

	"github.com/emersion/go-imap/v2"

	"trivet/egress"
	"trivet/internal/auth/remoteauth"
	"trivet/internal/feature/fetch/state"
	"trivet/storage"
)

// The codes of problems. Each has the text "fetch.problem-CODE" in the pages' catalogue.
const (
	ProblemServer      = "server"      // the server's name is invalid
	ProblemInside      = "inside"      // users may not reach that address
	ProblemUnreachable = "unreachable" // no connection, or it broke
	ProblemCertificate = "certificate"
	ProblemLogin       = "login"
	ProblemPassword    = "password" // none was given, and the server has no OAuth client
	ProblemSignIn      = "sign-in"  // OAuth failed
	ProblemMailbox     = "mailbox"  // it cannot be opened
	ProblemDelete      = "delete"
	ProblemSkipped     = "skipped" // single messages stay at the source
	ProblemQuota       = "quota"
	ProblemStore       = "store" // any other failure on this side
	ProblemOften       = "often"
	ProblemRestored    = state.Restored
)

// Failure is an error with the code by which it is explained to the owner of a source.
type Failure struct {
	Problem string
	Err     error
}

func (f *Failure) Error() string { return f.Err.Error() }
func (f *Failure) Unwrap() error { return f.Err }

// remoteFailure classifies an error of the connection to a source.
func remoteFailure(err error) *Failure {
	if f, classified := errors.AsType[*Failure](err); classified {
		return f
	}
	switch no, refused := errors.AsType[*imap.Error](err); {
	case errors.Is(err, egress.ErrRefused):
		return &Failure{ProblemInside, err}
	case errors.Is(err, remoteauth.ErrDenied):
		return &Failure{ProblemSignIn, err}
	case remoteauth.Untrusted(err) != "":
		return &Failure{ProblemCertificate, err}
	case refused && no.Code != imap.ResponseCodeUnavailable:
		return &Failure{ProblemLogin, err}
	}
	return &Failure{ProblemUnreachable, err}
}

func problemOf(err error) string {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f.Problem
	}
	if storage.KindOf(err) == storage.KindOverQuota {
		return ProblemQuota
	}
	return ProblemStore
}
