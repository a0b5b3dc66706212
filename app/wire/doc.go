// Package wire defines the protocol between a node and the child process that runs an application.
//
// Each side sends one [Frame] at a time over a pipe. The node starts an event; the child makes
// calls for the event, each of which gets one reply, and ends it with [Done]. Frames of different
// events interleave. The node treats all input as untrusted.
package wire
