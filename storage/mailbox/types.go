package mailbox

import (
	"math/bits"
	"strings"
	"time"
)

// SpecialUse is a mailbox attribute of RFC 6154, with its backslash, or empty.
type SpecialUse string

// The special uses of RFC 6154 section 2. A new account has a mailbox for each of them but All and
// Flagged, which would be virtual.
const (
	UseNone    SpecialUse = ""
	UseArchive SpecialUse = `\Archive`
	UseDrafts  SpecialUse = `\Drafts`
	UseJunk    SpecialUse = `\Junk`
	UseSent    SpecialUse = `\Sent`
	UseTrash   SpecialUse = `\Trash`
)

// Delimiter separates the levels of a mailbox name.
const Delimiter = "/"

// Inbox is the one mailbox every account has; the name is case-insensitive (RFC 9051 section 5.1).
const Inbox = "INBOX"

// Mailbox is the state of one mailbox. Apply maintains Messages, Unseen, Deleted and Size, so
// STATUS need not count.
type Mailbox struct {
	ID            int64
	AccountID     int64
	Name          string // UTF-8, normalised to NFC, levels separated by [Delimiter]
	UIDValidity   uint32 // never 0
	UIDNext       uint32 // never 0
	HighestModSeq uint64 // never 0
	SpecialUse    SpecialUse
	Messages      uint32
	Unseen        uint32
	Deleted       uint32
	Size          int64 // bytes, the sum of RFC822.SIZE
	Created       time.Time
	RecentUID     uint32 // messages from this UID on have been shown to no session yet
}

// Flags are the system flags of a message, as bits.
type Flags uint8

// The system flags of RFC 9051 section 2.3.2.
const (
	FlagSeen Flags = 1 << iota
	FlagAnswered
	FlagFlagged
	FlagDeleted
	FlagDraft
)

var flagNames = [...]string{`\Seen`, `\Answered`, `\Flagged`, `\Deleted`, `\Draft`}

// ParseFlag returns the bit of a system flag, whatever its case, or false.
func ParseFlag(name string) (Flags, bool) {
	for i, n := range flagNames {
		if strings.EqualFold(n, name) {
			return 1 << i, true
		}
	}
	return 0, false
}

// Names appends the names of the flags that are set.
func (f Flags) Names(dst []string) []string {
	for set := uint(f) & (1<<len(flagNames) - 1); set != 0; set &= set - 1 {
		dst = append(dst, flagNames[bits.TrailingZeros(set)])
	}
	return dst
}

// Range is a closed interval of UIDs, First <= Last.
type Range struct {
	First, Last uint32
}

// Fields selects the optional fields that [Store.Items] reads. UID, flags, keywords, modification
// sequence, internal and save date, size and IDs are always read.
type Fields uint8

// The optional fields of [Store.Items].
const (
	FieldEnvelope      Fields = 1 << iota // Item.Envelope
	FieldBodyStructure                    // Item.BodyStructure
	FieldStructure                        // Item.Structure
	FieldPreview                          // Item.Preview
	FieldSentDate                         // Item.SentDate
	FieldThread                           // Item.Thread.References, if it is Known
	FieldThreadID                         // all of Item.Thread, and Item.Envelope
)

// Item is a message in one mailbox.
type Item struct {
	UID          uint32
	Flags        Flags
	Keywords     string // sorted, separated by single spaces
	ModSeq       uint64
	InternalDate time.Time // second resolution, with the zone it was given in
	SaveDate     time.Time // when it came into this mailbox (RFC 8514)
	Size         int64     // bytes (RFC822.SIZE)
	MessageID    int64     // identifies the content; equal for copies; for [engine.Engine.OpenBody]
	SentDate     time.Time // the Date field; zero when it has none that parses

	Envelope      []byte // as FETCH ENVELOPE sends it; see message.ParseEnvelope
	BodyStructure []byte // as FETCH BODYSTRUCTURE sends it
	Structure     []byte // message.ParseStructure reads it
	Preview       string
	Thread        Thread
}

// Thread is a message's place in a conversation.
type Thread struct {
	Known      bool   // false if the message was stored without References
	References string // message ids in angle brackets, oldest first, separated by spaces

	// ID identifies the thread within the account. It is equal in all mailboxes and on all nodes,
	// and never changes (THREADID of RFC 8474).
	ID string
	// Root is the message id that names the thread: the oldest one that its first message had or
	// named. It is empty if that message had none.
	Root string
}

// Change is a message whose metadata changed since some modification sequence.
type Change struct {
	UID      uint32
	Flags    Flags
	Keywords string
	ModSeq   uint64
}

// Changes lists a mailbox's changes since a modification sequence.
type Changes struct {
	ModSeq   uint64   // the HIGHESTMODSEQ these changes lead to
	Changed  []Change // new or changed messages that still exist, by UID
	Expunged []uint32 // UIDs, ascending
	// Forgotten reports that Expunged is incomplete because old records were deleted. The caller
	// must compare its UIDs with the mailbox.
	Forgotten bool
}

// View is a mailbox at one moment, for SELECT.
type View struct {
	Mailbox Mailbox
	// UIDs is ascending: sequence number n is UIDs[n-1]. It is shared and must not be modified.
	UIDs        []uint32
	FirstUnseen uint32 // UID of the first message without \Seen; 0: none
}

// FlagOp selects whether [Store.StoreFlags] replaces, adds or removes flags.
type FlagOp uint8

// The operations of STORE (RFC 9051 section 6.4.6).
const (
	FlagsReplace FlagOp = iota
	FlagsAdd
	FlagsRemove
)

// FlagChange is one STORE.
type FlagChange struct {
	UIDs           []Range
	Op             FlagOp
	Flags          Flags
	Keywords       []string
	UnchangedSince uint64 // only messages with a ModSeq of at most this; 0: all (RFC 7162)
	Known          uint64 // the caller knows all changes up to this one; see [Stored.News]
}

// Stored is the result of a [FlagChange].
type Stored struct {
	ModSeq   uint64   // new modification sequence of the changed messages; 0: none changed
	Modified []uint32 // UIDs left alone because of UnchangedSince
	News     []uint32 // UIDs among those addressed that others had changed after FlagChange.Known
}

// Appended is the UIDPLUS answer of an APPEND (RFC 4315).
type Appended struct {
	UIDValidity uint32
	UID         uint32
}

// Copied is the UIDPLUS answer of a COPY or MOVE: Source[i] became Dest[i].
type Copied struct {
	UIDValidity  uint32 // UIDVALIDITY of the destination mailbox
	Source, Dest []uint32
}
