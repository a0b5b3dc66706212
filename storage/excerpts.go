package storage

import "trivet/storage/mailbox"

// Excerpts caches extracts of messages, such as selected header fields.
type Excerpts = mailbox.Excerpts

// Excerpts returns the cache for one kind of excerpt; see [mailbox.ExcerptsOf].
func (s *Store) Excerpts(kind string) *Excerpts { return mailbox.ExcerptsOf(s.mailboxStore, kind) }
