package tiering

import "context"

// Run moves mail while this node leads, and examines the objects that it fails to read.
//
// Deprecated: The node runs the jobs that [Service.Feature] declares.
func (s *Service) Run(ctx context.Context) { s.node.Work(ctx, s.Jobs()...) }
