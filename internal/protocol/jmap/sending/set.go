package sending

import (
	"cmp"
	"context"
	"errors"
	"maps"

	"trivet/internal/mail"
	"trivet/internal/mail/later"
	"trivet/internal/mail/submissions"
	"trivet/internal/protocol/jmap"
)

type setArgs struct {
	jmap.SetArgs
	UpdateEmail  map[string]jmap.Object `json:"onSuccessUpdateEmail"`
	DestroyEmail []string               `json:"onSuccessDestroyEmail"`
}

// setter runs one EmailSubmission/set call.
type setter struct {
	*Service
	ctx     context.Context
	call    *jmap.Call
	user    *mail.User
	guard   submissions.Guard
	changes int64             // that the call has made
	emails  map[string]string // of the submissions that were created, updated or destroyed
}

func (s *Service) set(ctx context.Context, c *jmap.Call) (any, error) {
	var args setArgs
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	w := &setter{Service: s, ctx: ctx, call: c, user: s.Mail.For(c.User.Account), emails: map[string]string{}}
	// A call that cancels a submission and creates an equal one is rescheduling it.
	w.guard.NoRetry = len(args.Update) > 0
	if args.IfInState != nil {
		w.guard.IfInState, _ = splitState(*args.IfInState)
	}
	r, err := c.Set(&args.SetArgs, jmap.Setter{Create: w.create, Update: w.update, Destroy: w.destroy,
		State: func() (string, error) { return s.state(ctx, c.Account) }})
	if err != nil {
		return nil, err
	}
	_, before := splitState(*r.OldState)
	_, after := splitState(r.NewState)
	if before != after || submissions.Position(r.NewState) != submissions.Position(*r.OldState)+w.changes {
		r.OldState = nil // the queue or another client has written too
	}
	return r, w.changeEmails(&args)
}

// changeEmails makes the implicit call of Email/set, if it has anything to do.
func (w *setter) changeEmails(args *setArgs) error {
	update, destroy := map[string]jmap.Object{}, []string{}
	for _, id := range jmap.SortedKeys(args.UpdateEmail) {
		if email := w.emails[w.call.ID(id)]; email != "" {
			if update[email] == nil {
				update[email] = jmap.Object{}
			}
			maps.Copy(update[email], args.UpdateEmail[id])
		}
	}
	for _, id := range args.DestroyEmail {
		if email := w.emails[w.call.ID(id)]; email != "" {
			destroy = append(destroy, email)
		}
	}
	if len(update)+len(destroy) == 0 {
		return nil
	}
	return w.call.Then("Email/set", jmap.Record{"accountId": args.AccountID, "update": update, "destroy": destroy})
}

func (w *setter) find(id string) (jmap.Record, error) {
	found, err := w.load(w.ctx, w.call, id)
	if len(found) == 0 {
		return nil, cmp.Or[error](err, jmap.ErrNotFound)
	}
	return found[0], err
}

// written counts a change, and returns the submission as it now is.
func (w *setter) written(id string) (jmap.Record, error) {
	r, err := w.find(id)
	if err != nil {
		return nil, jmap.Errorf("serverPartialFail", "the change was made but cannot be read; fetch the changes")
	}
	w.changes, w.emails[id], w.guard.IfInState = w.changes+1, r["emailId"].(string), ""
	return r, nil
}

func (w *setter) update(id string, patch jmap.Object) (jmap.Record, error) {
	r, err := w.find(id)
	if err != nil {
		return nil, err
	}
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
	if err := w.Later.Cancel(w.ctx, w.call.Account, traceOf(id)); errors.Is(err, later.ErrNotWaiting) {
		return nil, jmap.Errorf("cannotUnsend", "the message is no longer waiting to be sent")
	} else if err != nil {
		return nil, err
	}
	if isForeign(r) {
		w.emails[id] = r["emailId"].(string)
		return nil, nil
	}
	r, err = w.written(id)
	return jmap.Record{"deliveryStatus": r["deliveryStatus"]}, err
}

func (w *setter) destroy(id string) error {
	r, err := w.find(id)
	if err == nil && isForeign(r) {
		return jmap.Errorf("forbidden", `this submission exists as long as it waits; set undoStatus to "canceled"`)
	}
	if err == nil {
		err = w.Store.Destroy(w.ctx, w.call.Account, traceOf(id))
	}
	if err == nil {
		w.changes, w.emails[id] = w.changes+1, r["emailId"].(string)
	}
	return err
}
