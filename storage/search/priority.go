package search

import "trivet/internal/base/priority"

// niceness lets the indexing thread use only otherwise idle CPU time.
const niceness = 15

// LowerPriority locks the calling goroutine to its thread and lowers that thread's priority, on Linux.
// The thread exits with the goroutine.
func LowerPriority() { priority.Lower(niceness) }
