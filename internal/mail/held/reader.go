package held

import "time"

// Limits on the held junk that an account sees in its Junk folder, in percent of its quota.
const (
	MaxShare = 25 // of these messages together
	MaxUsage = 80 // of all mail, with them
)

// An account is told of held and kept mail at most once in NoticeInterval. Until then it has the mark NoticeMark,
// among those of its scripts.
const (
	NoticeInterval = 24 * time.Hour
	NoticeMark     = "held"
)

// Nobody is the [Reading.Account] of a copy that no account may see.
const Nobody = -1

// Pending is the reader of a copy before its [Reading]. A copy that an earlier release has held has the
// reader 0, and is put into no mailbox.
const Pending = -2

// Reading gives a held copy to the account that decides whether it is junk.
type Reading struct {
	ID      int64 `cbor:"1,keyasint"`
	Account int64 `cbor:"2,keyasint"`
	// Show puts the message into the account's Junk folder. Otherwise Message is the content of the copy
	// that the account has got itself, if any.
	Show    bool  `cbor:"3,keyasint,omitempty"`
	Message int64 `cbor:"4,keyasint,omitempty"`

	// Readers are the accounts of the address that have got the message in Junk. Rescued means that one has
	// moved it out already.
	Readers []Reader `cbor:"5,keyasint,omitempty"`
	Rescued bool     `cbor:"6,keyasint,omitempty"`
}

// Layout returns that of the command. Layout 2 adds the readers.
func (r Reading) Layout() uint8 {
	if len(r.Readers) > 0 {
		return 2
	}
	return 1
}

// Reader is an account that can release a held copy, with the content of its own.
type Reader struct {
	Account int64 `cbor:"1,keyasint"`
	Message int64 `cbor:"2,keyasint"`
}

// Deleted is the event that a user has deleted messages in an account's Junk or Trash. The server's own
// cleaning causes none.
type Deleted struct {
	Account  int64
	Messages []Item
	ToTrash  bool // they were moved there from Junk
}

// Item is a message in a mailbox.
type Item struct {
	Content int64
	Thread  []byte // its key; empty: not indexed yet
}

// Rescued is the event that the user of an account has called some messages not junk.
type Rescued struct {
	Account  int64
	Messages []int64
}
