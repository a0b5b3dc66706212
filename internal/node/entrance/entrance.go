// Package entrance sets up submission for the mail that a node writes itself. Such mail needs no listener, so
// it can be sent while the node starts.
package entrance

import (
	"trivet/internal/mail/submit"
	"trivet/node/replica"
)

// SRSKey names the shared secret of the Sender Rewriting Scheme.
const SRSKey = "srs.key"

// New returns a service for [submit.Own] mail.
func New(r *replica.Replica) *submit.Service {
	return submit.New(submit.Config{
		Hostname:    r.Hostname(),
		Node:        r.ID(),
		Store:       r.Store,
		Logger:      r.Log,
		Clock:       r.Now,
		SpoolDir:    r.Dir.Path("local/spool"),
		Scripts:     r.Store.Scripts(),
		Preferences: r.Store,
		SRSKey:      r.Secret(SRSKey),
		Resolver:    r.Resolver,

		Policy:           func() submit.Policy { return submit.Policy{Hourly: r.Effective().SubmissionLimit()} },
		UnsubscribeLinks: func() bool { return UnsubscribeLinks(r) },
	})
}

// UnsubscribeLinks reports whether the members of groups get personal links with which to leave.
func UnsubscribeLinks(r *replica.Replica) bool { return r.LinkHost() != "" }
