package antispam

import (
	"context"
	"errors"

	"trivet/spam"
)

// Check runs the configured clamd, and then rspamd.
//
// Deprecated: [Service.Filter] runs them side by side.
func (s *Senders) Check(ctx context.Context, m *spam.Message) ([]spam.Reason, error) {
	viruses, clamdErr := clamd{s}.Check(ctx, m)
	scores, rspamdErr := rspamd{s}.Check(ctx, m)
	return append(viruses, scores...), errors.Join(clamdErr, rspamdErr)
}

// Run writes this node's sender records. On the leader it also prunes them and sends digests, until ctx ends.
//
// Deprecated: The node runs the jobs that [Service.Feature] declares.
func (s *Senders) Run(ctx context.Context) { s.service.Work(ctx, s.backgroundJobs()...) }
