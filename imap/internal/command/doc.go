// Package command holds what all IMAP commands share: the [Call] that is running, the [Client] that
// gave it, and the statuses with which it can end.
//
// A handler decodes all its arguments before it does anything, writes untagged responses and
// returns how the command ended. The session writes the tagged response. One table, in status.go,
// says what a failure of storage means to a client.
package command
