package storage

import "trivet/storage/journal"

// Types re-exported from package [journal], where they are documented.
type (
	JournalKind  = journal.JournalKind
	JournalEntry = journal.JournalEntry
)

// Constants re-exported from package [journal], where they are documented.
const (
	JournalLogin   = journal.JournalLogin
	JournalRefusal = journal.JournalRefusal
	JournalChange  = journal.JournalChange

	JournalAge     = journal.JournalAge
	JournalPause   = journal.JournalPause
	MaxJournalText = journal.MaxJournalText
)
