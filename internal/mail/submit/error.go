package submit

import (
	"cmp"
	"errors"
	"fmt"

	"trivet/internal/base/printable"
	"trivet/storage"
)

// Error says why a message or a recipient was refused. Its codes are those of SMTP, which bounces
// and other mail protocols also use.
type Error struct {
	Code      int    // RFC 5321 section 4.2; below 500 means that a retry may succeed
	Enhanced  [3]int // RFC 3463
	Text      string // for the sender; reveals nothing internal
	Recipient string // the recipient of a Request that was refused; empty: the whole message
	Sender    string // the address that the user may not send as, if that is the reason

	cause error // logged, but not shown to the sender
}

func (e *Error) Error() string { return e.Text }

// Status returns the enhanced status code, such as "5.1.1".
func (e *Error) Status() string {
	return fmt.Sprintf("%d.%d.%d", e.Enhanced[0], e.Enhanced[1], e.Enhanced[2])
}

// reply returns the refusal as a line of SMTP.
func (e *Error) reply() string { return fmt.Sprintf("%d %s %s", e.Code, e.Status(), e.Text) }

// Temporary reports whether a retry may succeed.
func (e *Error) Temporary() bool { return e.Code < 500 }

// refuse returns a refusal with an SMTP reply code. subject and detail are the second and third
// numbers of its enhanced status code.
func refuse(code, subject, detail int, text string) *Error {
	return &Error{Code: code, Enhanced: [3]int{code / 100, subject, detail}, Text: text}
}

// Errors that callers also return themselves.
var (
	ErrStarting        = refuse(451, 3, 0, "This node is starting; try again in a moment.")
	ErrTooLarge        = refuse(552, 3, 4, "Message too large")
	ErrSenderSyntax    = refuse(501, 1, 7, "Bad sender address syntax")
	ErrRecipientSyntax = refuse(501, 1, 3, "Bad recipient address syntax")
)

var (
	errLoop      = refuse(554, 4, 6, "Mail loop detected: too many hops, or the message was forwarded back here")
	errNoUser    = refuse(550, 1, 1, "No such user here")
	errClosed    = refuse(550, 7, 1, "The recipient does not accept mail from this sender")
	errNoRelay   = refuse(550, 7, 1, "Relaying denied")
	errOverQuota = refuse(452, 2, 2, "Mailbox full")
	errTemporary = refuse(451, 3, 0, "Temporary failure, try again")
)

// storageErrors maps errors of the store; any other kind is errTemporary. That includes an unknown
// outcome: the retry has the same hash, so the message is still delivered only once.
var storageErrors = map[storage.Kind]*Error{
	storage.KindNotFound:  errNoUser,
	storage.KindInvalid:   ErrRecipientSyntax,
	storage.KindOverQuota: errOverQuota,
	storage.KindTooLarge:  ErrTooLarge,
	storage.KindDiskFull:  refuse(452, 3, 1, "Not enough storage, try again later"),
	storage.KindDenied:    refuse(550, 7, 1, "Not permitted"),
}

// Temporary returns a temporary failure, whatever kind of error the cause is.
func Temporary(cause error) *Error { return errTemporary.WithCause(cause) }

// WithCause returns a copy of e with a cause that [Service.Refusal] logs.
func (e *Error) WithCause(cause error) *Error {
	copied := *e
	copied.cause = cause
	return &copied
}

// Refusal converts an error of the transaction or session id to what the sender is told, and logs
// the cause that the sender does not see.
func (s *Service) Refusal(id string, err error) *Error {
	refusal, ok := errors.AsType[*Error](err)
	if !ok {
		if e, ok := errors.AsType[*storage.Error](err); ok && e.Kind == storage.KindLimited {
			return refuse(450, 7, 1, "You have sent as much as you may in an hour: "+Printable(e.Hint))
		}
		refusal = cmp.Or(storageErrors[storage.KindOf(err)], errTemporary).WithCause(err)
	}

	if refusal.cause != nil {
		s.cfg.Logger.Warn("command failed", "id", id, "code", refusal.Code, "error", refusal.cause)
	}
	return refusal
}

// Printable makes untrusted text safe to quote in a reply: short, printable ASCII.
func Printable(text string) string {
	const maxQuoted = 255
	text = printable.ASCII(text)
	if len(text) > maxQuoted {
		text = text[:maxQuoted] + "..."
	}
	return text
}
