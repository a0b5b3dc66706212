package calendars

import "context"

// Run does the background work, until ctx ends.
//
// Deprecated: The node runs the jobs that [Part.Feature] declares.
func (p *Part) Run(ctx context.Context) { p.Work(ctx, p.backgroundJobs()...) }
