package queue

import (
	"trivet/storage/engine"
	"trivet/storage/spam"
)

// CalendarDelivered is emitted for each account that gets a message with a calendar part.
type CalendarDelivered struct {
	Message, Account int64
	Mailbox          int64 // 0: INBOX
	Junk             bool
	Proved           string // see [Delivery]
}

// calendarMark marks a dispatched message that has a calendar part.
type calendarMark struct {
	Proved string `cbor:"1,keyasint,omitempty"`
}

// markCalendar returns the mark that makes a dispatch emit [CalendarDelivered]. It returns nil if d
// has no calendar part or no local recipient.
func markCalendar(d Delivery) *calendarMark {
	if len(d.Recipients) == 0 || d.Content.Message().Root.Calendar() == nil {
		return nil
	}
	return &calendarMark{clip(d.Proved)}
}

func (b *dispatch) emitCalendar(t *engine.Tx, message, account, mailbox int64) error {
	if b.Calendar == nil {
		return nil
	}
	junk := b.Junk || spam.JunkFor(b.Verdicts, account)
	return engine.Emit(t, CalendarDelivered{message, account, mailbox, junk, b.Calendar.Proved})
}
