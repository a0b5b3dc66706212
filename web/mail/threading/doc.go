// Package threading groups the messages of a mailbox into threads. Its [Index] is in this node's
// memory: built from envelopes, extended as mail arrives, and dropped when nobody asks for it.
//
// Deprecated: Threads are stored with the messages. Read mailbox.FieldThreadID.
package threading
