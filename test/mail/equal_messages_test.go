package mail

import (
	"errors"
	"testing"

	"trivet/test/internal/harness"
)

// A device's alarms may be equal to the byte. They are no retries once it has seen each accepted.
func TestEqualMessagesAreAllStored(t *testing.T) {
	t.Parallel()
	const ann = "ann@" + harness.Domain
	n := harness.Office{Node: harness.NewNode(t, "ann")}
	alarm := []byte("From: " + harness.Stranger + "\r\nDate: Sun, 10 Jan 2027 03:00:00 +0000\r\nSubject: alarm\r\n\r\nx\r\n")

	for range 3 {
		c, err := harness.DialSMTP(n.At("smtp"))
		n.Must(err)
		_, err = c.Post(harness.Stranger, alarm, [2]string{}, ann)
		n.Must(errors.Join(err, c.Cmd(221, "QUIT")))
		c.Close()
	}

	if got := n.MailboxSize("ann", "INBOX"); got != 3 {
		t.Errorf("%d of three alarms are stored", got)
	}
}
