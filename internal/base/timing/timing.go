// Package timing has the default heartbeat, and the times that follow from a heartbeat.
package timing

import "time"

// DefaultHeartbeat outlasts the pauses of shared machines, which lose their processor for up to half a second.
const DefaultHeartbeat = time.Second

// Leaderless returns how long followers may have no leader after theirs has gone silent. The first notices after
// one heartbeat at the earliest, and the last after three; then they vote.
func Leaderless(heartbeat time.Duration) time.Duration { return 2*heartbeat + 500*time.Millisecond }
