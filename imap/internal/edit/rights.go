package edit

import (
	"trivet/imap/internal/command"
	"trivet/storage"
)

// permitted returns the flags and keywords that r allows setting.
func permitted(r storage.Rights, flags storage.Flags, keywords []string) (storage.Flags, []string) {
	if !r.Has(storage.RightSeen) {
		flags &^= storage.FlagSeen
	}
	if !r.Has(storage.RightMark) {
		flags &^= storage.FlagDeleted
	}
	if !r.Has(storage.RightWrite) {
		flags &= storage.FlagSeen | storage.FlagDeleted
		keywords = nil
	}
	return flags, keywords
}

// permittedChange restricts a change to what r allows. It fails if nothing is left, or if replacing
// flags would affect some that r does not cover (RFC 4314 section 4).
func permittedChange(r storage.Rights, change storage.FlagChange) (storage.FlagChange, error) {
	const all = storage.RightSeen + storage.RightMark + storage.RightWrite
	if r.Has(all) {
		return change, nil
	}
	flags, keywords := permitted(r, change.Flags, change.Keywords)
	if change.Op == storage.FlagsReplace || flags == 0 && len(keywords) == 0 {
		return change, command.No("NOPERM", "You may not change these flags")
	}
	change.Flags, change.Keywords = flags, keywords
	return change, nil
}
