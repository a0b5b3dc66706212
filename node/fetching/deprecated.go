package fetching

import "context"

// Run fetches while this node leads and can store mail, until ctx ends.
//
// Deprecated: The node runs the jobs that [Part.Feature] declares.
func (p *Part) Run(ctx context.Context) { p.replica.Work(ctx, p.Jobs()...) }
