package command

import (
	"fmt"
	"strconv"
)

// MessageLimit returns the MESSAGELIMIT response code without a UID.
func (s *Client) MessageLimit() string {
	return "MESSAGELIMIT " + strconv.Itoa(s.MaxMessages)
}

// OverLimit reports whether n messages are more than one command may process.
//
// COPY, APPEND, PARTIAL ranges and THREAD are refused above the limit. SORT has no limit because it needs
// all messages, nor has ESEARCH of several mailboxes, because no single UID could continue it. UIDAFTER
// and UIDBEFORE are search keys while there is a limit.
func (s *Client) OverLimit(n int) bool {
	most := s.MaxMessages
	return most > 0 && n > most
}

// TellLimit adds MESSAGELIMIT to the tagged OK or, if that already has a code, sends it in an
// untagged NO (RFC 9738 section 3.1).
func (s *Client) TellLimit(c *Call) {
	if c.Limit == "" {
		return
	}
	text := fmt.Sprintf("%s completed for the last %d messages", c.Name, s.MaxMessages)
	if c.Code == "" {
		c.Code, c.Text = c.Limit, text
		return
	}
	s.Untagged("NO", c.Limit, text)
}
