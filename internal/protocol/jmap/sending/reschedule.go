package sending

import (
	"encoding/json"
	"slices"
	"strings"

	"trivet/internal/mail"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap"
)

var (
	errNotCanceled = jmap.Errorf("forbiddenToSend",
		"the earlier submission could not be canceled, so this one might send the message twice; "+
			"to send it anyway, submit it by itself")
	errRescheduled = jmap.Errorf("forbiddenToSend",
		"another request has rescheduled this message; fetch the changes, and cancel the new submission")
)

// rescheduling holds the cancellations and submissions of a request. A request that has both is
// replacing a submission, and must not send its message twice.
type rescheduling struct {
	submits     bool                   // one of the calls has a creation
	submitted   map[string]bool        // by email id
	ahead       map[string]jmap.Object // the cancellations that are still to be made, by submission id
	early       map[string]updated     // those that were made before their call
	canceledAt  int64                  // the log position of the earliest cancellation, or 0
	notCanceled notCanceled
}

// reschedulingOf returns the state of a call's request. The first call reads the later ones for it.
func reschedulingOf(c *jmap.Call, args *jmap.SetArgs) *rescheduling {
	r := jmap.Shared[rescheduling](c)
	if r.ahead != nil {
		return r
	}
	*r = rescheduling{submits: len(args.Create) > 0, submitted: map[string]bool{},
		ahead: map[string]jmap.Object{}, early: map[string]updated{}}
	for _, arguments := range c.Later("EmailSubmission/set") {
		var later jmap.SetArgs
		if json.Unmarshal(arguments, &later) != nil || later.Normalize() != nil || later.AccountID != args.AccountID {
			continue
		}
		r.submits = r.submits || len(later.Create) > 0
		for id, patch := range later.Update {
			if cancels(patch) && traceOf(id) != "" {
				r.ahead[id] = patch
			}
		}
	}
	return r
}

func cancels(patch jmap.Object) bool {
	var status string
	return jmap.Unmarshal(patch["undoStatus"], &status) == nil && status == submissions.Canceled
}

// cancelAhead makes the cancellations of later calls. After a submission it would be too late to
// learn that one of them fails.
func (w *setter) cancelAhead() {
	r := w.rescheduling
	for _, id := range jmap.SortedKeys(r.ahead) {
		r.early[id] = w.apply(id, r.ahead[id])
	}
}

// notCanceled records the submissions that a request has failed to cancel.
type notCanceled struct {
	recipients map[string]bool // in lower case; without those that have failed
	unknown    bool            // one has left no record of its recipients
}

// add records a submission, which is nil if it was not found.
func (n *notCanceled) add(r jmap.Record) {
	statuses, known := r["deliveryStatus"].(jmap.Record)
	n.unknown = n.unknown || !known
	if n.recipients == nil {
		n.recipients = map[string]bool{}
	}
	for address, status := range statuses {
		if status.(jmap.Record)["delivered"] != "no" {
			n.recipients[strings.ToLower(address)] = true
		}
	}
}

// reaches reports whether one of the submissions may reach a recipient of an envelope.
func (n *notCanceled) reaches(e mail.Envelope) bool {
	return n.unknown ||
		slices.ContainsFunc(e.To, func(to mail.EnvelopeAddress) bool { return n.recipients[strings.ToLower(to.Address)] })
}
