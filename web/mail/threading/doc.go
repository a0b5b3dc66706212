// Package threading groups the messages of a mailbox into threads. Its [Index] is in this node's
// memory: it is built from envelopes, extended as mail arrives, and evicted when unused.
//
// Deprecated: Threads are stored with the messages. Read mailbox.FieldThreadID.
package threading
