package integrity

import "context"

// Run does the housekeeping, indexes older mail and compares states while this node leads, until ctx ends.
//
// Deprecated: The node runs the jobs that [Checker.Feature] declares.
func (c *Checker) Run(ctx context.Context) { c.Work(ctx, c.backgroundJobs()...) }
