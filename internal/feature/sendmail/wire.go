// Package sendmail takes the mail of programs on a node's machine.
//
// The command passes a message to the node over an abstract Unix socket that does nothing else. Every user
// can reach it, and the kernel says who calls, so nothing is setuid. A connection carries an [Envelope] as one
// line of JSON, the message, and then a [Result] as JSON. What the node cannot take now waits in a [Maildrop].
package sendmail

import (
	"fmt"
	"time"
)

// Envelope precedes a message.
type Envelope struct {
	ID   string   `json:"id"` // random, so that the node knows a message that it has taken already
	To   []string `json:"to"` // addresses, or names without a domain
	From string   `json:"from"`
	Name string   `json:"name"`
	Size int64    `json:"size"`
	// Written is when the message was put into the maildrop.
	Written time.Time `json:"written,omitzero"`
}

// Result is an exit status, with a text for standard error. It is also the error of this package.
type Result struct {
	Status int    `json:"status"`
	Text   string `json:"text"`
	Busy   bool   `json:"busy,omitempty"` // nothing was read, so the caller can try again

	bounced bool // the postmaster has been told
}

func (r Result) Error() string { return r.Text }

func failure(status int, format string, args ...any) Result {
	return Result{Status: status, Text: fmt.Sprintf(format, args...)}
}

func busy(why string) Result { return Result{Status: exitTemporary, Text: why, Busy: true} }

// The exit statuses of sysexits.h.
const (
	exitUsage     = 64
	exitData      = 65
	exitNoUser    = 67
	exitIO        = 74
	exitTemporary = 75
	exitDenied    = 77
)
