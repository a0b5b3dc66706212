package emails

import (
	"fmt"

	"trivet/storage"
)

// MaxMailboxes is how many mailboxes an [Editor] puts one email into.
const MaxMailboxes = 100

// Errors that callers tell apart with [errors.Is]. Each is a [storage.Error] with a kind. What the
// user may not read gives the same error as what does not exist.
var (
	ErrNoAccount = newError(storage.KindNotFound, "no mailbox of this account is shared with you")
	ErrNotFound  = newError(storage.KindNotFound, "there is no such email or mailbox")
	ErrDenied    = newError(storage.KindDenied, "you lack the right to do this in the mailbox; ask its owner")
	// ErrCannotCalculate means that a state has expired, is from before a restore, or belongs to
	// another account or another set of shared mailboxes.
	ErrCannotCalculate = newError(storage.KindInvalid, "the changes since this state are not known")
	ErrStateMismatch   = newError(storage.KindInvalid, "the state has changed")

	ErrExists           = newError(storage.KindExists, "the account has this email already")
	ErrMailboxes        = newError(storage.KindInvalid, "an email needs one or more existing mailboxes")
	ErrTooManyMailboxes = newError(storage.KindTooLarge, "an email can be in at most %d mailboxes", MaxMailboxes)
	ErrKeyword          = newError(storage.KindInvalid,
		`a keyword has 1 to %d ASCII characters, without spaces and ( ) { ] %% * " \`, storage.MaxKeyword)
	ErrTooManyKeywords = newError(storage.KindTooLarge, "an email can have at most %d keywords", storage.MaxKeywords)

	ErrName = newError(storage.KindInvalid, `a name must not be empty or "Other Users", or contain / %% * or `+
		"control characters; with its parents' names it can have %d bytes", storage.MaxMailboxName)
	ErrParent = newError(storage.KindInvalid,
		"the parent must exist outside this mailbox, and the tree can have %d levels", storage.MaxMailboxLevels)
	ErrNameTaken = newError(storage.KindExists, "the parent has a mailbox of that name; choose another")
	ErrUseTaken  = newError(storage.KindExists, "another mailbox has that role; remove it there first")
	ErrInbox     = newError(storage.KindDenied, "the inbox keeps its name, place and role, and cannot be deleted")
	ErrHasChild  = newError(storage.KindHasChildren, "the mailbox has children; move or delete them first")
	ErrHasEmail  = newError(storage.KindInvalid, "the mailbox has emails; move or delete them first")

	errGone      = newError(storage.KindUnknown, "it was created, but another client has already changed it")
	errContended = newError(storage.KindUnavailable, "others keep changing the same mail; try again")
)

func newError(kind storage.Kind, format string, args ...any) error {
	return &storage.Error{Kind: kind, Err: fmt.Errorf(format, args...)}
}
