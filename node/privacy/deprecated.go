package privacy

import "context"

// Run scrubs this node within its scrub hours, when it is its turn, until ctx ends.
//
// Deprecated: The node runs the jobs that [Service.Feature] declares.
func (s *Service) Run(ctx context.Context) { s.Work(ctx, s.backgroundJobs()...) }
