package sending

import (
	"context"
	"maps"
	"strings"

	"trivet/internal/mail"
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

	rescheduling *rescheduling
}

func (s *Service) set(ctx context.Context, c *jmap.Call) (any, error) {
	var args setArgs
	if err := c.Decode(&args); err != nil {
		return nil, err
	}
	w := &setter{Service: s, ctx: ctx, call: c, user: s.Mail.For(c.User.Account), emails: map[string]string{}}
	w.rescheduling = reschedulingOf(c, &args.SetArgs)
	if args.IfInState != nil {
		w.guard.IfInState, _ = splitState(*args.IfInState)
	}
	r, err := w.run(&args.SetArgs)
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

// run is like [jmap.Call.Set], but cancels before it creates. A call that does both is rescheduling a
// message, and must not send it again if it has left.
func (w *setter) run(args *jmap.SetArgs) (*jmap.SetResponse, error) {
	state, err := w.state(w.ctx, w.call.Account)
	if err != nil {
		return nil, err
	}
	r, err := w.call.BeginSet(args.IfInState, state)
	if err != nil {
		return nil, err
	}
	existing, created := map[string]jmap.Object{}, map[string]jmap.Object{}
	for id, patch := range args.Update {
		if name, refers := strings.CutPrefix(id, "#"); refers && args.Create[name] != nil {
			created[id] = patch
		} else {
			existing[id] = patch
		}
	}
	r.UpdateEach(existing, w.update)
	r.CreateEach(jmap.SortedKeys(args.Create), func(name string) (jmap.Record, error) {
		return w.create(name, args.Create[name])
	})
	r.UpdateEach(created, w.update)
	r.DestroyEach(args.Destroy, w.destroy)
	return r.Finish(w.state(w.ctx, w.call.Account))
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

func (w *setter) find(id string) (jmap.Record, error) { return w.load(w.ctx, w.call.Account, id) }

// written returns a submission that the call has changed. From then on, ifInState no longer applies.
func (w *setter) written(id string) (jmap.Record, error) {
	r, err := w.find(id)
	if err != nil {
		return nil, jmap.Errorf("serverPartialFail", "the change was made but cannot be read; fetch the changes")
	}
	w.guard.IfInState = ""
	return r, nil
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
