// Package sending serves JMAP's EmailSubmission (RFC 8621 section 7) in the user's own account. A
// delegate sends from there too, with the identity of the other account.
package sending

import (
	"context"
	"strconv"
	"strings"
	"time"

	"trivet/internal/auth/oauth"
	"trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap"
)

// Service holds the dependencies of the methods.
type Service struct {
	Mail    *mail.Service
	Store   *submissions.Store
	Later   *later.Service
	MaxSize func() int64 // of a message, in bytes
	Now     func() time.Time
}

// Module returns the submission capability.
func (s *Service) Module() jmap.Module {
	return jmap.Module{URI: jmap.Submission, Scope: oauth.Mail, Accounts: s.accounts,
		Methods: map[string]jmap.Method{"EmailSubmission/get": s.get, "EmailSubmission/changes": s.changes,
			"EmailSubmission/query": s.query, "EmailSubmission/queryChanges": s.queryChanges,
			"EmailSubmission/set": s.set},
		States: map[string]jmap.StateFunc{
			"EmailSubmission": func(ctx context.Context, _ *jmap.User, account int64) (string, error) {
				return s.state(ctx, account)
			}},
	}
}

func (s *Service) accounts(ctx context.Context, u *jmap.User) ([]jmap.Access, error) {
	seconds := int(mail.MaxHold.Seconds())
	latest := s.Now().UTC().Add(mail.MaxHold).Truncate(7 * 24 * time.Hour) // the session's state rarely changes
	return jmap.OwnAccount(jmap.Record{"maxDelayedSend": seconds, "submissionExtensions": map[string][]string{
		"FUTURERELEASE": {strconv.Itoa(seconds), latest.Format(time.RFC3339)},
		"SIZE":          {strconv.FormatInt(s.MaxSize(), 10)}, "DSN": {}, "REQUIRETLS": {},
	}})(ctx, u)
}

// idPrefix precedes the id of a submission's trace.
const idPrefix = "S"

// traceOf returns the trace of a submission, or "".
func traceOf(id string) string {
	if trace, ok := strings.CutPrefix(id, idPrefix); ok && jmap.ValidID(id) {
		return trace
	}
	return ""
}
