package mail

import (
	"testing"

	"trivet/test/internal/harness"
)

// A device's alarms may be equal to the byte. They are no retries once it has seen each accepted.
func TestEqualMessagesAreAllStored(t *testing.T) {
	t.Parallel()
	const ann = "ann@" + harness.Domain
	n := harness.Office{Node: harness.NewNode(t, "ann")}
	alarm := []byte("From: " + harness.Stranger + "\r\nDate: Sun, 10 Jan 2027 03:00:00 +0000\r\nSubject: alarm\r\n\r\nx\r\n")

	for count := uint32(1); count <= 3; count++ {
		n.Wait("another alarm", func() bool {
			n.Must(n.Inbound(harness.Stranger, ann, alarm))
			return n.MailboxSize("ann", "INBOX") >= count
		})
	}
}
