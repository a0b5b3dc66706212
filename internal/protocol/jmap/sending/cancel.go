package sending

import (
	"cmp"
	"errors"

	"trivet/internal/mail/later"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap"
)

// updated is the outcome of an update.
type updated struct {
	before  jmap.Record
	changed jmap.Record // nil unless a stored record has changed
	err     error
}

// update applies a patch, which can only cancel, unless [setter.cancelAhead] has done so.
func (w *setter) update(id string, patch jmap.Object) (jmap.Record, error) {
	u, done := w.rescheduling.early[id]
	if !done || !cancels(patch) {
		u = w.apply(id, patch)
	}
	if u.err != nil {
		return nil, u.err
	}
	if u.changed != nil {
		w.changes++
	}
	w.emails[id] = u.before["emailId"].(string)
	return u.changed, nil
}

// apply applies a patch, and records what it means for the request's submissions.
func (w *setter) apply(id string, patch jmap.Object) (u updated) {
	u.before, u.err = w.find(id)
	if u.err == nil {
		u.changed, u.err = w.patch(id, u.before, patch)
	}
	if cancels(patch) {
		delete(w.rescheduling.ahead, id)
		if u.err == nil {
			u.err = w.noteCanceled(id)
		}
	}
	if u.err != nil && patch["undoStatus"] != nil {
		w.rescheduling.notCanceled.add(u.before)
	}
	return u
}

func (w *setter) patch(id string, r jmap.Record, patch jmap.Object) (jmap.Record, error) {
	var status string
	changed, err := jmap.Patch(r, patch)
	switch err = cmp.Or(err, changed.Decode(jmap.Record{"undoStatus": &status})); {
	case err != nil || len(changed) == 0:
		return nil, err
	case status != submissions.Canceled:
		return nil, jmap.InvalidProperties(`undoStatus can only be set to "canceled"`, "undoStatus")
	}
	if err := w.cancel(id); err != nil || isForeign(r) {
		return nil, err
	}
	r, err = w.written(id)
	return jmap.Record{"deliveryStatus": r["deliveryStatus"]}, err
}

func (w *setter) cancel(id string) error {
	err := w.Later.Cancel(w.ctx, w.call.Account, traceOf(id))
	if !errors.Is(err, later.ErrNotWaiting) {
		return err
	}
	if r, _ := w.find(id); r["undoStatus"] == submissions.Canceled { // by another request
		return nil
	}
	return jmap.Errorf("cannotUnsend", "the message is no longer waiting to be sent")
}

// noteCanceled lets the request's submissions replace a canceled one. If the request has none, it fails
// for a message that has been rescheduled, because the client would take it for stopped.
func (w *setter) noteCanceled(id string) error {
	if r := w.rescheduling; r.submits {
		at, err := w.Store.LastChange(w.ctx, w.call.Account, traceOf(id))
		if at != 0 {
			r.canceledAt = min(at, cmp.Or(r.canceledAt, at))
		}
		return err
	}
	trace, err := w.Store.Replacement(w.ctx, w.call.Account, traceOf(id))
	if trace != "" {
		return jmap.Errorf("cannotUnsend", "the message has been submitted again as %s; cancel that", idPrefix+trace)
	}
	return err
}
