package correction

import (
	"context"

	"trivet/internal/feature/correction/state"
	"trivet/spam"
)

// Memory applies the rules of [Service] without a store, for replaying mail. The zero value is ready.
// It is not safe for concurrent use.
type Memory struct {
	senders map[remembered][]state.Correction
	marks   int64 // stands in for the time
}

type remembered struct {
	account int64
	address string
}

// CheckFor implements [spam.Personal].
func (c *Memory) CheckFor(_ context.Context, m *spam.Message, to spam.Recipient) ([]spam.Reason, error) {
	return reasonsFor(m, c.senders[remembered{to.Account, senderOf(m)}]), nil
}

// Mark records that an account has marked a message as junk or not junk.
func (c *Memory) Mark(account int64, m *spam.Message, unwanted bool) {
	cause := state.NotJunk
	if unwanted {
		cause = state.Junk
	}
	c.marks++
	c.add(account, forWriter(m, correctionsFor(m, cause, c.marks)))
}

// Import allows the regular senders of a sorted inbox, which is in order of arrival.
func (c *Memory) Import(account int64, inbox, junk []*spam.Message) {
	kept := map[string][][]state.Correction{}
	for _, m := range inbox {
		kept[senderOf(m)] = append(kept[senderOf(m)], correctionsFor(m, state.Imported, 0))
	}
	for _, m := range junk {
		delete(kept, senderOf(m))
	}
	for _, each := range kept {
		c.add(account, usual(each[max(0, len(each)-keptExamined):]))
	}
}

func (c *Memory) add(account int64, all []state.Correction) {
	if c.senders == nil {
		c.senders = map[remembered][]state.Correction{}
	}
	for _, one := range all {
		key := remembered{account, one.Address}
		c.senders[key] = append(c.senders[key], one)
	}
}

// ImportLessons returns the messages that an import teaches the classifier, in the order in which it
// does. Both arguments are in order of arrival.
func ImportLessons[T any](inbox, junk []T) []T {
	if len(junk) == 0 {
		return nil
	}
	return interleave(inbox[max(0, len(inbox)-importLessons):], junk[max(0, len(junk)-importLessons):])
}
