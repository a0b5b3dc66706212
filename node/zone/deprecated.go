package zone

import "context"

// Run rotates the DKIM keys of published domains and updates their records on the leader, until ctx ends.
//
// Deprecated: The node runs the jobs that [Zones.Feature] declares.
func (z *Zones) Run(ctx context.Context) { z.Work(ctx, z.backgroundJobs()...) }
