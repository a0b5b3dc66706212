package smtp

import "trivet/internal/mail/submit"

// CheckPost returns the error that Post would return for the envelope of p. It does not read
// p.Message.
//
// Deprecated: Post makes the same checks.
func (s *Server) CheckPost(p Post) error {
	return s.post(p, func(r submit.Request) error { return s.submitter.Check(s.ctx, r) })
}
