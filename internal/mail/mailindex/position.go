package mailindex

import (
	"cmp"
	"fmt"
	"math"

	"trivet/storage/engine"
)

// Cursor marks the end of a page. It is valid on every node, even after mail is added or removed.
type Cursor string

// position is the place of a message in a listing. Messages of the same second are in the order in
// which their contents were stored.
type position struct{ date, message, uid, mailbox int64 }

// top sorts after the position of every message.
var top = position{date: math.MaxInt64}

// compare orders positions from the oldest to the newest.
func (p position) compare(q position) int {
	return cmp.Or(cmp.Compare(p.date, q.date), cmp.Compare(p.message, q.message),
		cmp.Compare(p.uid, q.uid), cmp.Compare(p.mailbox, q.mailbox))
}

// uidBound returns the UID for the index key (date, message, UID) that separates a mailbox's rows
// older than p from the rest.
func (p position) uidBound(mailbox int64) int64 {
	if mailbox < p.mailbox {
		return p.uid + 1
	}
	return p.uid
}

const cursorFormat = "%x.%x.%x.%x"

func (p position) cursor() Cursor {
	return Cursor(fmt.Sprintf(cursorFormat, p.date, p.message, p.uid, p.mailbox))
}

func (c Cursor) position() (p position, err error) {
	if c == "" {
		return top, nil
	}
	_, err = fmt.Sscanf(string(c), cursorFormat, &p.date, &p.message, &p.uid, &p.mailbox)
	if err != nil || p.cursor() != c {
		return p, engine.Fail("list messages", engine.KindInvalid,
			"the cursor is malformed; start again from the first page")
	}
	return p, nil
}
