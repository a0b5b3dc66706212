// Package handover keeps a node's ports open while its process is replaced.
//
// A process that stops leaves its listening sockets in systemd's file descriptor store, stops
// accepting, and gives its clients time to finish. New connections wait in the kernel's backlog for
// the next process, which takes the sockets out of the store at once: a node that crashes or cannot
// start refuses connections, so that clients try another. The package imports nothing of ours.
package handover
