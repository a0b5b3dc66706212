package correction

import (
	"trivet/internal/feature/correction/state"
	"trivet/internal/spam/writer"
	"trivet/spam"
	"trivet/spam/sign"
)

// writerOf returns the person for whom a form or a service has sent m, or "".
func writerOf(m *spam.Message) string {
	if address := untagged(writer.Of(m, sign.Shipped())); storable(address) {
		return address
	}
	return ""
}

// narrowed returns origins that match only the mail of one writer, or none if address is empty.
func narrowed(origins []state.Origin, address string) (all []state.Origin) {
	if address == "" {
		return nil
	}
	for _, o := range origins {
		all = append(all, o.Narrow(address))
	}
	return all
}

// correctionsOf returns the corrections for a user's action, narrowed to the writer unless they are imported.
func correctionsOf(m *spam.Message, cause state.Cause, at int64) []state.Correction {
	all := correctionsFor(m, cause, at)
	if cause == state.Imported {
		return all
	}
	return forWriter(m, all)
}

// forWriter narrows the corrections for a message to its writer, if it has one. An unproven form is
// also allowed as a whole, because its missing authentication counts against all its writers.
func forWriter(m *spam.Message, corrections []state.Correction) (all []state.Correction) {
	address := writerOf(m)
	if address == "" {
		return corrections
	}

	for _, c := range corrections {
		if m.Domain == "" && c.Cause != state.Junk {
			all = append(all, c)
		}
		c.Origin = c.Origin.Narrow(address)
		all = append(all, c)
	}
	return all
}

// rotatingWriters is the number of blocked writers that block their sender, unless another writer is
// allowed. A spammer could otherwise escape by changing Reply-To.
const rotatingWriters = 3

// inForce returns the correction that decides a sender's mail from an origin. Of several the last
// counts, unless later corrections for the origin's writers overrule it.
func inForce(sender string, o state.Origin, all []state.Correction) (own state.Correction, found bool) {
	writers := map[string]state.Correction{}
	for _, c := range all {
		switch whole, address := c.Origin.Split(); {
		case c.Address != sender:
		case c.Origin == o:
			own, found = c, true
		case whole == o:
			writers[address] = c
		}
	}

	blockedSince, anyAllowed := 0, false
	for _, c := range writers {
		allows := c.Cause != state.Junk
		anyAllowed = anyAllowed || allows

		switch {
		case c.At < own.At:
		case !allows:
			blockedSince++
		case own.Cause == state.Junk: // the user wants some of the blocked sender's mail
			return state.Correction{}, false
		}
	}

	if blockedSince >= rotatingWriters && !anyAllowed {
		return state.Correction{Address: sender, Origin: o, Cause: state.Junk}, true
	}
	return own, found
}

// ListedOrigin is an origin as lists show it.
type ListedOrigin struct {
	Kind    state.Kind `json:"kind"`
	Name    string     `json:"name"`
	ReplyTo string     `json:"reply_to,omitempty"` // the only writer to whom the correction applies
}

func listedOrigin(o state.Origin) ListedOrigin {
	whole, address := o.Split()
	return ListedOrigin{whole.Kind, whole.Name, address}
}

// subjectOf names whose mail a correction decides.
func subjectOf(c state.Correction) string {
	if _, address := c.Origin.Split(); address != "" {
		return address + " through " + c.Address
	}
	return c.Address
}
