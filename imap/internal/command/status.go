package command

import (
	"errors"
	"fmt"

	"trivet/imap/wire"
	"trivet/internal/storage/tier"
	"trivet/storage"
)

// ErrAnswered says that a handler has written the tagged response itself.
var ErrAnswered = errors.New("imap: answered")

// Status is an error that becomes a command's tagged response.
type Status struct {
	Word string // NO or BAD
	Code string // response code (RFC 9051 section 7.1, RFC 5530); may be empty
	Text string
}

func (e *Status) Error() string {
	if e.Code == "" {
		return e.Word + " " + e.Text
	}
	return fmt.Sprintf("%s [%s] %s", e.Word, e.Code, e.Text)
}

// No returns the error that is answered by NO.
func No(code, text string) error { return &Status{"NO", code, text} }

// Bad returns the error that is answered by BAD.
func Bad(text string) error { return &Status{"BAD", "", text} }

// UIDRequired refuses sequence numbers (RFC 9586 section 3).
func UIDRequired() error {
	return &Status{"BAD", "UIDREQUIRED", "Sequence numbers are not allowed after ENABLE UIDONLY"}
}

// storageStatus maps the kinds of storage's errors.
var storageStatus = map[storage.Kind]Status{
	storage.KindInternal:    {"NO", "SERVERBUG", "Internal error; see the server's log"},
	storage.KindNotFound:    {"NO", "NONEXISTENT", "No such mailbox"},
	storage.KindExists:      {"NO", "ALREADYEXISTS", "The mailbox already exists"},
	storage.KindInvalid:     {"NO", "CANNOT", "The request is invalid"},
	storage.KindOverQuota:   {"NO", "OVERQUOTA", "Over quota"},
	storage.KindHasChildren: {"NO", "HASCHILDREN", "The mailbox has child mailboxes"},
	storage.KindTooLarge:    {"NO", "LIMIT", "A server limit is exceeded"},
	storage.KindUnavailable: {"NO", "UNAVAILABLE", "Not available now, nothing was changed; try again"},
	storage.KindUnknown:     {"NO", "UNAVAILABLE", "The command may have succeeded; check before you try again"},
	storage.KindDiskFull:    {"NO", "UNAVAILABLE", "The server's disk is full, nothing was changed"},
	storage.KindNoQuorum:    {"NO", "UNAVAILABLE", "The cluster has no quorum, nothing was changed; try again"},
	storage.KindDenied:      {"NO", "NOPERM", "Not permitted"},
}

// Answer converts a handler's error into a response. ok is false for an unexpected error, which is
// logged and reported as a server bug.
func Answer(err error) (st *Status, ok bool) {
	var syntax *wire.SyntaxError
	var name *wire.NameError
	var big *wire.TooBigError
	var stored *storage.Error
	switch {
	case errors.As(err, &st):
		return st, true
	case errors.As(err, &syntax):
		return &Status{"BAD", "", syntax.Text}, true
	case errors.As(err, &name):
		return &Status{"NO", "CANNOT", name.Text}, true
	case errors.As(err, &big):
		return &Status{"NO", "TOOBIG", fmt.Sprintf("The literal is larger than %d bytes", big.Limit)}, true
	case tier.IsLost(err):
		return &Status{"NO", "CORRUPTION", "A message is lost; an administrator must repair it from a backup"}, true
	case errors.As(err, &stored):
		st, ok := storageStatus[stored.Kind]
		if !ok {
			st = storageStatus[storage.KindInternal]
		}
		return &st, ok && stored.Kind != storage.KindInternal
	}
	internal := storageStatus[storage.KindInternal]
	return &internal, false
}

// IsBad reports whether a handler's error is answered by BAD.
func IsBad(err error) bool {
	if err == nil || errors.Is(err, ErrAnswered) {
		return false
	}
	st, _ := Answer(err)
	return st.Word == "BAD"
}

// TryCreate turns a missing destination mailbox into NO [TRYCREATE] (RFC 9051 section 6.3.12) and
// returns other errors unchanged.
func TryCreate(err error) error {
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return No("TRYCREATE", "No such mailbox")
	}
	return err
}
