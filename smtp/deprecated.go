package smtp

import (
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// CheckPost returns the error that Post would return for the envelope of p. It does not read
// p.Message.
//
// Deprecated: Post makes the same checks.
func (s *Server) CheckPost(p Post) error {
	return s.post(p, func(r submit.Request) error { return s.submitter.Check(s.ctx, r) })
}

// LeaveByMail returns the mailto URI that asks the owner of a group to remove a member.
//
// Deprecated: Submission adds this URI to the mail of a group.
func LeaveByMail(g storage.Group) string { return submit.UnsubscribeMailto(g) }
