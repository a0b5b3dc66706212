// Package powercut provides a simulated disk for power failure tests. It is an in-memory FUSE file
// system that tracks, for each file, what readers see and what is durable. Pages become durable
// when their file is fsynced, and names when their directory is. After a power cut only the durable
// data remains, plus a random part of the rest if the test asks for that. An fsync can be made to
// fail as it does on Linux: once, and its pages are never written.
//
// The file system runs in a separate process, because a process that waits on its own FUSE mount
// can deadlock. That process is the test binary, started again; importing this package is enough.
package powercut
