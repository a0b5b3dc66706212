package queue

import (
	"slices"
	"strings"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Named lists the recipients of a message that its sender may see. It omits group members and the
// targets of aliases and forwards.
type Named struct {
	// Delivered lists the local addresses that accepted the message, including aliases and groups.
	Delivered []string
	Queued    []string
}

// Named returns the recipients that the sender addressed directly.
func (r *TrailRow) Named(c *engine.Conn) (n Named, err error) {
	written := lines(r.sentTo)
	if r.onFor != "" { // a copy for a group, a forward or a rule
		return Named{Delivered: written}, nil
	}
	if n.Queued, err = r.namedQueued(c, written); err != nil || len(written) == 0 {
		n.Delivered = lines(r.Delivered)
		return n, err
	}

	queued := lowerSet(n.Queued)
	n.Delivered = slices.DeleteFunc(written, func(a string) bool { return queued[ASCIILower(a)] })
	return n, nil
}

// namedQueued returns the queued recipients that the sender addressed directly. In traces from
// older releases, written lacks the remote recipients.
func (r *TrailRow) namedQueued(c *engine.Conn, written []string) (named []string, err error) {
	isWritten := lowerSet(written)
	forwarded := map[string]bool{}
	seen := map[string]bool{}

	for _, line := range lines(r.forwards) {
		forwarded[parseForward(line).target] = true
	}

	for _, address := range lines(r.Queued) {
		lower := ASCIILower(address)
		hidden := forwarded[address]
		if !hidden && !isWritten[lower] && len(written) > 0 {
			// A target that does not exist, or whose mailbox is full.
			hidden, err = c.Row("SELECT 1 FROM domain WHERE name = ?", nil,
				directory.DomainOf(lower))
			if err != nil {
				return nil, err
			}
		}

		if (!hidden || isWritten[lower]) && !seen[address] {
			named = append(named, address)
			seen[address] = true
		}
	}
	return named, nil
}

func lines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

func lowerSet(addresses []string) map[string]bool {
	set := make(map[string]bool, len(addresses))
	for _, a := range addresses {
		set[ASCIILower(a)] = true
	}
	return set
}
