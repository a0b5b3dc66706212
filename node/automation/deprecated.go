package automation

import "context"

// Run works while this node leads, until ctx ends.
//
// Deprecated: The node runs the jobs that [Part.Feature] declares.
func (p *Part) Run(ctx context.Context) { p.replica.Work(ctx, p.Jobs()...) }
