package sending

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap"
)

var errNotCanceled = jmap.Errorf("forbiddenToSend",
	"the earlier submission could not be canceled, so this one might send the message twice; "+
		"to send it anyway, submit it by itself")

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

// aboutToCancel reports whether a submission waits and a later call is going to cancel it. Then it
// cannot stand for an equal one.
func (w *setter) aboutToCancel(id string) bool {
	const method = "EmailSubmission/set"
	if !w.call.Ahead(method, strconv.Quote(id)) || !w.call.Ahead(method, strconv.Quote(submissions.Canceled)) {
		return false
	}
	r, _ := w.find(id) // without it, the later call fails too
	return r["undoStatus"] == submissions.Pending
}

// update applies a patch, which can only cancel.
func (w *setter) update(id string, patch jmap.Object) (changed jmap.Record, _ error) {
	r, err := w.find(id)
	if err == nil {
		changed, err = w.patch(id, r, patch)
	}
	if err != nil && patch["undoStatus"] != nil {
		jmap.Shared[notCanceled](w.call).add(r)
	}
	return changed, err
}

func (w *setter) patch(id string, r jmap.Record, patch jmap.Object) (jmap.Record, error) {
	var status string
	changed, err := jmap.Patch(r, patch)
	switch err = cmp.Or(err, changed.Decode(jmap.Record{"undoStatus": &status})); {
	case err != nil:
		return nil, err
	case len(changed) == 0:
		w.emails[id] = r["emailId"].(string)
		return nil, nil
	case status != submissions.Canceled:
		return nil, jmap.InvalidProperties(`undoStatus can only be set to "canceled"`, "undoStatus")
	}
	if err := w.cancel(id); err != nil {
		return nil, err
	}
	if isForeign(r) {
		w.emails[id] = r["emailId"].(string)
		return nil, nil
	}
	r, err = w.written(id)
	return jmap.Record{"deliveryStatus": r["deliveryStatus"]}, err
}

func (w *setter) cancel(id string) error {
	err := w.Later.Cancel(w.ctx, w.call.Account, traceOf(id))
	if !errors.Is(err, later.ErrNotWaiting) {
		return err
	}
	if r, _ := w.find(id); r["undoStatus"] == submissions.Canceled { // by the same request at another node
		return nil
	}
	return jmap.Errorf("cannotUnsend", "the message is no longer waiting to be sent")
}
