// Package acl lists the rights in a mailbox (RFC 4314 section 4) that each change of mail needs.
// IMAP, JMAP and the webmail all decide by it. The owner of a mailbox has every right.
package acl

import "trivet/storage"

// The rights for each change. A move needs Remove in its source and Add in its destination.
const (
	// Add appends or copies a message to the mailbox.
	Add = storage.RightInsert
	// MarkSeen sets or clears \Seen.
	MarkSeen = storage.RightSeen
	// MarkDeleted sets or clears \Deleted.
	MarkDeleted = storage.RightMark
	// Label changes other flags, keywords, assignments and notes.
	Label = storage.RightWrite
	// ReplaceFlags overwrites all flags, and so may clear any.
	ReplaceFlags = MarkSeen + MarkDeleted + Label
	// Expunge deletes the messages that have \Deleted.
	Expunge = storage.RightExpunge
	// Remove deletes a message or moves it away.
	Remove = MarkDeleted + Expunge
	// CreateChild creates a mailbox below this one, or moves one there.
	CreateChild = storage.RightCreate
	// RemoveMailbox deletes or renames the mailbox.
	RemoveMailbox = storage.RightDelete
)

var flagRights = []struct {
	flags storage.Flags
	need  storage.Rights
}{
	{storage.FlagSeen, MarkSeen},
	{storage.FlagDeleted, MarkDeleted},
	{^(storage.FlagSeen | storage.FlagDeleted), Label},
}

// ChangeFlags returns the rights that a change of flags and keywords needs.
func ChangeFlags(op storage.FlagOp, flags storage.Flags, keywords []string) (need storage.Rights) {
	if op == storage.FlagsReplace {
		return ReplaceFlags
	}
	for _, row := range flagRights {
		if flags&row.flags != 0 {
			need += row.need
		}
	}
	if len(keywords) > 0 {
		need += Label
	}
	return need
}

// Permitted returns those of the flags and keywords that rights allow to be set or cleared.
func Permitted(rights storage.Rights, flags storage.Flags, keywords []string) (storage.Flags, []string) {
	for _, row := range flagRights {
		if !rights.Has(row.need) {
			flags &^= row.flags
		}
	}
	if !rights.Has(Label) {
		keywords = nil
	}
	return flags, keywords
}
