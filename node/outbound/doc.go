// Package outbound handles outgoing mail. It runs smtp/queue on this node, implements the
// operations on the queue and its routes, and signs and queues the messages that the server itself
// generates.
package outbound
