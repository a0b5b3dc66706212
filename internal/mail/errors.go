package mail

import (
	"errors"

	"trivet/storage"
)

// Errors that callers tell apart with [errors.Is]. Each is a [storage.Error] with a kind.
var (
	// ErrNoMailbox is also returned for a mailbox that exists and that the user may not read.
	ErrNoMailbox = newError(storage.KindNotFound, "there is no such folder")
	ErrNoMessage = newError(storage.KindNotFound, "the message was moved or deleted")
	ErrDenied    = newError(storage.KindDenied,
		"you lack the right to do this in the folder; ask its owner")

	ErrSpecialMailbox = newError(storage.KindInvalid,
		"the inbox and special-use folders cannot be renamed or deleted")
	ErrNotEmpty = newError(storage.KindInvalid,
		"the folder has messages; move or delete them first")
	ErrNoColleague = newError(storage.KindInvalid,
		"mail can be shared only with another account on this server")

	ErrNoIdentity = newError(storage.KindNotFound,
		"the address is not yours; see your identities for those that you may use")
	ErrIdentityExists = newError(storage.KindExists,
		"the address already has an identity; change that one")
	ErrSignatureTooLong = newError(storage.KindTooLarge,
		"the signature is longer than 4,096 bytes; shorten it")
	ErrInvalidName = newError(storage.KindInvalid,
		"the sender name is too long or has control characters")

	ErrAlreadySent       = newError(storage.KindNotFound, "the message has already been sent")
	ErrNoRecipients      = newError(storage.KindInvalid, "the message has no recipient; add one")
	ErrTooManyRecipients = newError(storage.KindTooLarge,
		"the message has more than 500 recipients; send it in several parts")

	ErrNoUnsubscribe = newError(storage.KindNotFound,
		"the message offers no signed one-click unsubscription")
)

func newError(kind storage.Kind, text string) error {
	return &storage.Error{Kind: kind, Err: errors.New(text)}
}

func isNotFound(err error) bool { return storage.KindOf(err) == storage.KindNotFound }

// ignoreNotFound is for work that is complete if its object has been deleted meanwhile.
func ignoreNotFound(err error) error {
	if isNotFound(err) {
		return nil
	}
	return err
}
