package certs

import "context"

// Run orders and renews certificates while this node leads, until ctx ends.
//
// Deprecated: The node runs the jobs that [Manager.Feature] declares.
func (m *Manager) Run(ctx context.Context) { m.Work(ctx, m.backgroundJobs()...) }
