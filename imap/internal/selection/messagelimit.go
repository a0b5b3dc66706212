package selection

import (
	"fmt"
	"slices"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/storage"
)

// Limit restricts numbers to the last MaxMessages. The tagged response then reports the lowest UID
// processed, and the client repeats the command for the rest (RFC 9738 section 3.1).
func (s *Selection) Limit(c *command.Call, numbers []wire.Range) []wire.Range {
	if !s.OverLimit(command.Count(numbers)) {
		return numbers
	}
	numbers = command.LastOf(numbers, s.MaxMessages)
	s.limitedTo(c, s.View.UIDs[numbers[0].Lo-1])
	return numbers
}

// limitedTo records that a command skipped the messages below uid.
func (s *Selection) limitedTo(c *command.Call, uid uint32) {
	c.Limit = fmt.Sprintf("%s %d", s.MessageLimit(), uid)
	// Section 4.2: so that an operator sees which clients do not know the limit.
	s.Log.Debug("imap message limit", "command", c.Name, "account", s.Who.Address, "client", s.Program)
}

// LimitSearch is like Limit for a search. It counts the messages examined, not the matches.
//
// Messages that the view rules out do not count, so clients can page with UID sets.
func (s *Selection) LimitSearch(c *command.Call, v *View, numbers []uint32) []uint32 {
	if !s.OverLimit(len(numbers)) {
		return numbers
	}
	numbers = numbers[len(numbers)-s.MaxMessages:]
	s.limitedTo(c, v.UIDs[numbers[0]-1])
	return numbers
}

// LimitDeleted is like Limit for UID EXPUNGE, which counts the messages with \Deleted alone.
func (s *Selection) LimitDeleted(c *command.Call, numbers []wire.Range) ([]wire.Range, error) {
	if !s.OverLimit(command.Count(numbers)) {
		return numbers, nil
	}
	var deleted []uint32
	err := s.Each(numbers, 0, func(n uint32, it *storage.Item) error {
		if it.Flags&storage.FlagDeleted != 0 {
			deleted = append(deleted, n)
		}
		return nil
	})
	if err != nil || !s.OverLimit(len(deleted)) {
		return numbers, err
	}
	lowest := deleted[len(deleted)-s.MaxMessages]
	s.limitedTo(c, s.View.UIDs[lowest-1])
	numbers = slices.DeleteFunc(numbers, func(r wire.Range) bool { return r.Hi < lowest })
	numbers[0].Lo = max(numbers[0].Lo, lowest)
	return numbers, nil
}
