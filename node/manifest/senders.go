package manifest

import (
	"cmp"
	"context"

	"trivet/internal/feature/correction"
	"trivet/internal/feature/correction/part"
	"trivet/internal/feature/correction/state"
	"trivet/node/control"
)

// settingsSenders holds the allowed and blocked senders of a scope, by action. A list that is left out
// stays as it is.
type settingsSenders map[state.Action][]string

var senderOperations = map[state.Action]string{
	state.Allow: part.Allow.Name, state.Block: part.Block.Name, state.Reject: part.Reject.Name,
}

func (a *Applier) sendersNow(ctx context.Context, s settingsText) error {
	rules, err := a.Store.Corrections.ListRules(ctx, "")
	for _, r := range rules {
		if s.Senders[r.Scope] == nil {
			s.Senders[r.Scope] = settingsSenders{}
		}
		s.Senders[r.Scope][r.Action] = append(s.Senders[r.Scope][r.Action], r.Sender)
	}
	return err
}

// actions returns the action for each sender, under its canonical name.
func (lists settingsSenders) actions() (map[string]state.Action, error) {
	all := map[string]state.Action{}
	for action, senders := range lists {
		if senderOperations[action] == "" {
			return nil, control.Invalid("apply settings", "the section [senders] takes only the keys allow, block and reject, not %q", action)
		}

		for _, written := range senders {
			sender, err := correction.CanonicalSender(written)
			if err != nil {
				return nil, err
			}
			if other, listed := all[sender]; listed && other != action {
				return nil, control.Invalid("apply settings", "the sender %s is under more than one of allow, block and reject; keep only one entry", sender)
			}
			all[sender] = action
		}
	}
	return all, nil
}

// senderSteps adds the steps that change the lists of senders. They leave corrections alone.
func senderSteps(now, wanted settingsText, step func(string, any, string, ...any)) error {
	for scope, lists := range sorted(wanted.Senders) {
		before, beforeErr := now.Senders[storedName(scope)].actions()
		after, afterErr := lists.actions()
		if err := cmp.Or(beforeErr, afterErr); err != nil {
			return err
		}

		for sender, action := range sorted(before) {
			if _, given := lists[action]; given && after[sender] == "" {
				step(part.RemoveSender.Name, part.Line{Scope: scope, Sender: sender, Cause: string(correction.Named)},
					"no longer %s %s for %s", action, sender, scope)
			}
		}
		for sender, action := range sorted(after) {
			if before[sender] != action {
				step(senderOperations[action], senderInput(action, scope, sender), "%s %s for %s", action, sender, scope)
			}
		}
	}
	return nil
}

// senderInput returns the input of an action's operation. An exported list may block a local sender, and must
// still be accepted by a rebuilt server.
func senderInput(action state.Action, scope, sender string) any {
	if action == state.Allow {
		return part.Sender{Scope: scope, Sender: sender}
	}
	return part.Unwanted{Scope: scope, Sender: sender, Forged: true}
}
