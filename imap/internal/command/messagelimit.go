package command

import (
	"fmt"
	"strconv"
)

// MessageLimit is the response code without a UID: no message was processed, or none can be named.
func (s *Client) MessageLimit() string {
	return "MESSAGELIMIT " + strconv.Itoa(s.MaxMessages)
}

// OverLimit reports whether n messages are more than one command may process.
func (s *Client) OverLimit(n int) bool {
	most := s.MaxMessages
	return most > 0 && n > most
}

// TellLimit puts MESSAGELIMIT into the tagged OK. Where that has another code already it goes ahead, into an untagged NO, as
// section 3.1 has it with EXPUNGEISSUED.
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
