package apps

import "context"

// Run starts due triggers and releases the environments of removed sites, until ctx ends.
//
// Deprecated: The node runs the jobs that [Service.Feature] declares.
func (s *Service) Run(ctx context.Context) { s.sites.Work(ctx, s.Jobs()...) }
