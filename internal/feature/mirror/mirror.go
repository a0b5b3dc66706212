// Package mirror defines what the two sides of a mirror tell each other. A mirror copies an account of another
// IMAP server with its folders' names, UIDVALIDITY and UIDs. Package imap/migrate reads the source, and package
// storage/mailbox decides what may change here; see imap/migrate/DESIGN.md.
package mirror

import (
	"context"
	"crypto/sha256"
	"io"
	"time"
)

// Level is the feature level of mirrors.
const Level = 19

// FollowLevel is the feature level from which a mirror records the origin of renumbered messages and the source's
// separator, and can follow the source in an account that is in use.
const FollowLevel = 20

// PrefixEntry is the annotation of an account that holds the prefix of the source's personal namespace, such as
// "INBOX/". Programs such as mbsync take it off the names of their own folders.
const PrefixEntry = "/private/vendor/trivet/prefix"

// SeparatorEntry is the annotation of an account that holds the source's separator of folder levels, if that is not
// ours. The account's Sieve scripts still write names with it.
const SeparatorEntry = "/private/vendor/trivet/separator"

// Target is the account that a mirror fills.
type Target interface {
	State(ctx context.Context) (State, error)
	// Items lists some messages of a mailbox from a UID on, and none at the end.
	Items(ctx context.Context, mailbox int64, from uint32) ([]Item, error)
	// Digest returns the SHA-256 of an [Item.Content].
	Digest(ctx context.Context, content int64) ([sha256.Size]byte, error)
	Bind(ctx context.Context, b Binding) error
	Append(ctx context.Context, b Batch) (Appended, error)
	// Follow changes nothing, and returns false, if the account's mail was changed here; but see [Changes.InUse].
	Follow(ctx context.Context, c Changes) (bool, error)
}

// State describes the account.
type State struct {
	Level     int    // the cluster's feature level, without which the command line of 0.7.0 refuses --follow
	User      string // at the source; empty before the first pass
	Changed   bool   // the mail was changed here, other than by the mirror
	Folders   []Folder
	Mailboxes []Mailbox
}

// Folder records how far a folder of the source has been mirrored.
type Folder struct {
	Name     string
	Mailbox  int64    // it may have been renamed or deleted
	Validity uint32   // at the source
	Next     uint32   // the source's UIDs below it were imported, except those in Missing
	Missing  []uint32 // ascending
}

// Mailbox is a mailbox of the account.
type Mailbox struct {
	ID             int64
	Name, Use      string
	Validity, Next uint32
	Messages       uint32
	Subscribed     bool
}

// Item is a message here.
type Item struct {
	UID      uint32
	Flags    uint8
	Keywords string // sorted, separated by spaces
	Size     int64
	Date     int64 // Unix seconds
	Content  int64 // equal for messages with the same bytes
	// Origin is the message's UID in the folder of the source. It is 0 if the message arrived or was filed here, or if
	// its origin was not recorded.
	Origin uint32
}

// Binding gives a folder of the source its mailbox here, or updates it.
type Binding struct {
	User       string `cbor:"1,keyasint"`
	Name       string `cbor:"2,keyasint"` // canonical
	Use        string `cbor:"3,keyasint,omitempty"`
	Subscribed bool   `cbor:"4,keyasint,omitempty"`
	Validity   uint32 `cbor:"5,keyasint"`
	Next       uint32 `cbor:"6,keyasint"` // the source's UIDNEXT
	ModSeq     uint64 `cbor:"7,keyasint,omitempty"`
	// Replace deletes what was mirrored under this name, unless the account's mail was changed here.
	Replace bool `cbor:"8,keyasint,omitempty"`
	// Prefix, if set, is stored as [PrefixEntry].
	Prefix string `cbor:"9,keyasint,omitempty"`
	// Separator, if set, is stored as [SeparatorEntry].
	Separator string `cbor:"10,keyasint,omitempty"`
}

// Position is the progress in a folder.
type Position struct {
	Name     string   `cbor:"1,keyasint"`
	Validity uint32   `cbor:"2,keyasint"`
	Next     uint32   `cbor:"3,keyasint,omitempty"` // the new [Folder.Next], if that is greater
	Skipped  []uint32 `cbor:"4,keyasint,omitempty"` // UIDs that a later pass should try again
}

// Batch holds messages of a folder, by ascending UID.
type Batch struct {
	Position
	Messages []Message
}

// Message is a message of the source.
type Message struct {
	UID      uint32
	Flags    uint8
	Keywords []string
	Date     time.Time
	Size     int64
	Body     io.Reader // the bodies of a batch are read in its order
}

// Appended counts the messages of a [Batch] that were stored. The others were there already.
type Appended struct {
	Messages   int
	Renumbered int // those of them that could not keep their UIDs
}

// Changes holds what has happened at the source to the messages of a mailbox, or to the mailbox.
type Changes struct {
	Mailbox int64    `cbor:"1,keyasint"`
	Flags   []Flags  `cbor:"2,keyasint,omitempty"`
	Gone    []uint32 `cbor:"3,keyasint,omitempty"` // ascending
	Delete  bool     `cbor:"4,keyasint,omitempty"`
	// InUse follows although the account's mail was changed here. Only messages with an [Item.Origin] are then
	// touched, and a mailbox that holds others stays.
	InUse bool `cbor:"5,keyasint,omitempty"`
}

// Flags replaces the flags of messages.
type Flags struct {
	UIDs     []uint32 `cbor:"1,keyasint"` // ascending
	Flags    uint8    `cbor:"2,keyasint,omitempty"`
	Keywords string   `cbor:"3,keyasint,omitempty"`
}
