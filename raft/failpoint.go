package raft

import "slices"

// The sites at which Config.Failpoint is called.
const (
	siteAppendBefore   = "raft.append.before"   // entries are about to be written and fsynced
	siteAppendAfter    = "raft.append.after"    // entries are durable but not yet acknowledged
	siteApplyBefore    = "raft.apply.before"    // a batch is about to be applied
	siteApplyAfter     = "raft.apply.after"     // the state machine has committed the batch
	siteMarkerBefore   = "raft.marker.before"   // the state is durable, its marker not yet written
	siteMarkerAfter    = "raft.marker.after"    // the marker is durable
	siteTruncateBefore = "raft.truncate.before" // entries are about to be deleted
	siteTruncateAfter  = "raft.truncate.after"  // entries are deleted
	siteStableBefore   = "raft.stable.before"   // term or vote is about to be written
	siteStableAfter    = "raft.stable.after"    // term or vote is durable
	siteFsyncBefore    = "raft.fsync.before"    // a file of the log is about to be fsynced
	siteFsyncAfter     = "raft.fsync.after"     // the fsync has succeeded
	siteListBefore     = "raft.list.before"     // the list of segments is about to be written
	siteListAfter      = "raft.list.after"      // the list is durable; the files do not match it yet
	siteUnlink         = "raft.unlink"          // a segment that is no longer listed is about to be deleted
)

var sites = [...]string{
	siteAppendBefore, siteAppendAfter, siteApplyBefore, siteApplyAfter, siteMarkerBefore, siteMarkerAfter,
	siteTruncateBefore, siteTruncateAfter, siteStableBefore, siteStableAfter, siteFsyncBefore, siteFsyncAfter,
	siteListBefore, siteListAfter, siteUnlink,
}

// Sites lists the names Config.Failpoint is called with, so that a test can visit each.
func Sites() []string { return slices.Clone(sites[:]) }

// noFailpoint injects no faults.
func noFailpoint(string) error { return nil }
