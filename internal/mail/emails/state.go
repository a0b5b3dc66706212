package emails

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/mail/mailindex"
	"trivet/internal/mail/mailindex/changelog"
)

// Topic is something that has a state.
type Topic int

// The topics. Whatever changes one of them also changes those above it.
const (
	Mailboxes  Topic = iota // with their counts
	Emails                  // with their keywords
	Threads                 // which emails there are, and where
	Deliveries              // new emails
	topics
)

// topicOf returns the narrowest topic that a change concerns.
func (v *View) topicOf(c mailindex.Change) Topic {
	switch {
	case ofMailbox(c):
		return Mailboxes
	case c.Kind == changelog.FlagsChanged:
		return Emails
	case c.Kind == changelog.MessageAdded,
		c.Kind == changelog.MessageCopied && v.shared(): // perhaps from a private mailbox
		return Deliveries
	}
	return Threads
}

func (v *View) noteLatest(latest []mailindex.Change) {
	for _, c := range slices.DeleteFunc(latest, v.hides) {
		for t := range v.topicOf(c) + 1 {
			v.latest[t] = max(v.latest[t], c.Entry)
		}
	}
}

// entry returns the log entry that is the state of a topic. It is not below the floor, because a node
// that reads the log afresh could not find it there.
func (v *View) entry(of Topic) int64 { return max(v.latest[of], v.span.Floor) }

// State returns the state of a topic, which is the same on every node.
func (v *View) State(of Topic) string { return v.formatState(v.entry(of)) }

func (v *View) formatState(entry int64) string { return strconv.FormatInt(entry, 36) + "-" + v.tag }

func (v *View) parseState(state string) (int64, error) {
	digits, _, _ := strings.Cut(state, "-")
	entry, err := strconv.ParseInt(digits, 36, 64)
	if err != nil || v.formatState(entry) != state || !v.span.Has(entry) {
		return 0, ErrCannotCalculate
	}
	return entry, nil
}

// history returns the visible changes of a topic after an entry. It may include changes that are
// newer than the view.
func (v *View) history(ctx context.Context, of Topic, after int64) (changes []mailindex.Change, _ error) {
	if after == v.entry(of) {
		return nil, nil
	}
	err := v.views.index.ReadLog(ctx, v.account, func(l *mailindex.Log) (err error) {
		if known, err := l.Knows(after); !known || l.Newest < v.span.Newest {
			return cmp.Or(err, ErrCannotCalculate)
		}
		changes, err = l.Changes(after)
		return err
	})
	changes = slices.DeleteFunc(changes, func(c mailindex.Change) bool { return v.hides(c) || v.topicOf(c) < of })
	if slices.ContainsFunc(changes, func(c mailindex.Change) bool { return !ofMailbox(c) && c.Thread == "" }) {
		return nil, ErrCannotCalculate
	}
	return changes, err
}
