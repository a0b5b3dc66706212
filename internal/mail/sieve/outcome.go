package sieve

import (
	"fmt"
	"strings"
	"time"
)

// Outcome lists what is to be done with a message.
type Outcome struct {
	Actions []Action  `json:"actions"`
	Tracked []Tracked `json:"-"`
	// Header replaces [Message.Header] in the stored message. It is nil if nothing was edited.
	Header []byte `json:"-"`
}

// Tracked is a key that [Account.Seen] must report for some time after the delivery has committed.
type Tracked struct {
	Key      string
	Lifetime time.Duration
}

// Verb is the kind of an [Action].
type Verb string

// The verbs. Reject also stands for ereject.
const (
	Keep     Verb = "keep"
	FileInto Verb = "fileinto"
	Discard  Verb = "discard"
	Redirect Verb = "redirect"
	Reject   Verb = "reject"
	Vacation Verb = "vacation"
	Notify   Verb = "notify"
)

// Action is one thing to be done with a message.
type Action struct {
	Verb   Verb   `json:"verb"`
	Script string `json:"script,omitempty"`
	Line   int    `json:"line,omitempty"`   // 0: the implicit keep
	Target string `json:"target,omitempty"` // FileInto: a mailbox; Redirect, Notify: an address
	Text   string `json:"text,omitempty"`   // Reject, Vacation, Notify

	Flags      []string `json:"flags,omitempty"` // Keep, FileInto
	Create     bool     `json:"create,omitempty"`
	MailboxID  string   `json:"mailbox_id,omitempty"`
	SpecialUse string   `json:"special_use,omitempty"`

	Computed bool  `json:"-"` // Redirect: the address comes from variables
	Mail     *Mail `json:"-"` // Vacation, Notify
}

// Mail holds the options of a message that a script sends.
type Mail struct {
	From, Subject string // empty: the default
	Importance    string // Notify: "high", "normal" or "low"

	// For Vacation.
	MIME      bool          // the text is a MIME part with its header
	Addresses []string      // more addresses of the account
	Handle    string        // identifies the reply
	Interval  time.Duration // between such replies to one sender
	// AnswersShared also answers mail to the addresses that the account shares with others.
	AnswersShared bool
}

func (a Action) String() string {
	s := string(a.Verb)
	if a.Target != "" {
		s += fmt.Sprintf(" %q", a.Target)
	} else if a.Text != "" {
		s += fmt.Sprintf(" %.200q", oneLine(a.Text))
	}
	if len(a.Flags) > 0 {
		s += " with flags " + strings.Join(a.Flags, " ")
	}
	return s
}

// Failure returns an error at the action's line.
func (a Action) Failure(format string, args ...any) *Error {
	return &Error{a.Script, a.Line, fmt.Sprintf(format, args...)}
}
