package mailconn

import (
	"errors"

	"trivet/storage"
)

// Refusal is a negative response to a command.
type Refusal struct {
	Code  string // the protocol's response code; may be empty
	Text  string
	Bad   bool // the client broke the protocol; counts towards [MaxBadCommands]
	Final bool // the connection ends after it
}

func (r *Refusal) Error() string { return r.Text }

// Bad returns the refusal of a command that is malformed or out of place.
func Bad(text string) error { return &Refusal{Text: text, Bad: true} }

// temporaryFailures holds the texts for the storage errors that are not bugs.
var temporaryFailures = map[storage.Kind]string{
	storage.KindUnavailable: "Not available now, nothing was changed; try again",
	storage.KindNoQuorum:    "The cluster has no quorum, nothing was changed; try again",
	storage.KindDiskFull:    "The server's disk is full, nothing was changed",
	storage.KindUnknown:     "The command may have succeeded; check before you try again",
}

// refusal returns the response to a command's error, or nil if the session must end without one.
func (s *Session) refusal(err error) *Refusal {
	if errors.Is(err, ErrDone) {
		return nil
	}
	if r, is := errors.AsType[*Refusal](err); is {
		return r
	}
	if _, is := errors.AsType[*storage.Error](err); is && s.Login.Err() == nil {
		return s.Failure(err)
	}
	text, temporary := s.Farewell(err)
	switch {
	case text == "":
		return nil
	case temporary:
		return &Refusal{Code: s.dialect.Temporary, Text: text, Final: true}
	}
	return &Refusal{Text: text, Final: true}
}

// Failure returns the response to an error of the server, and logs its cause.
func (s *Session) Failure(err error) *Refusal {
	text, expected := temporaryFailures[storage.KindOf(err)]
	if expected {
		s.Log.Warn(s.event("command refused"), "error", err)
	} else {
		s.Log.Error(s.event("command failed"), "error", err)
		text = "Internal error; see the server's log"
	}
	return &Refusal{Code: s.dialect.Temporary, Text: text}
}
