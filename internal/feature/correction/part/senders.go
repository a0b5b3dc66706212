package part

import (
	"context"

	"trivet/internal/feature/correction"
	"trivet/internal/feature/correction/state"
	"trivet/node/control"
)

// Scope is the input of [ListSenders].
type Scope struct {
	Scope string `json:"scope"`
}

// Sender is the input of [Allow].
type Sender struct {
	Scope  string `json:"scope"`
	Sender string `json:"sender"`
}

// Unwanted is the input of [Block] and [Reject].
type Unwanted struct {
	Scope  string `json:"scope"`
	Sender string `json:"sender"`
	Forged bool   `json:"forged,omitempty" help:"accept a sender of this server; only mail from other servers is affected"`
}

// Line is the input of [RemoveSender].
type Line struct {
	Scope  string `json:"scope"`
	Sender string `json:"sender"`
	Cause  string `json:"cause" help:"only the line with this cause, such as named or junk"`
}

// The operations on the list of allowed and blocked senders.
var (
	ListSenders = control.Spec[Scope, []correction.Listed]{Name: "spam.sender.list", Args: "[SCOPE]",
		Summary: "List the senders of all scopes, or of one with an account's corrections"}
	Allow = control.Spec[Sender, correction.Listed]{Name: "spam.sender.allow", Args: "SCOPE SENDER",
		Summary: "Deliver the genuine mail of an address or a domain to the inbox"}
	Block = control.Spec[Unwanted, correction.Listed]{Name: "spam.sender.block", Args: "SCOPE SENDER",
		Summary: "Send the mail of an address or a domain to Junk"}
	Reject = control.Spec[Unwanted, correction.Listed]{Name: "spam.sender.reject", Args: "SCOPE SENDER",
		Summary: "Refuse the mail of an address or a domain"}
	RemoveSender = control.Spec[Line, control.Removed]{Name: "spam.sender.remove", Args: "SCOPE SENDER",
		Summary: "Take an address or a domain off the list"}
)

func (c corrections) senderOperations() map[string]control.Operation {
	return control.Merge(
		ListSenders.Bind(func(ctx context.Context, in Scope) ([]correction.Listed, error) { return c.Senders(ctx, in.Scope) }),
		Allow.Bind(func(ctx context.Context, in Sender) (correction.Listed, error) {
			return c.Set(ctx, state.Rule{Scope: in.Scope, Sender: in.Sender, Action: state.Allow})
		}),
		Block.Bind(c.blocker(state.Block)),
		Reject.Bind(c.blocker(state.Reject)),
		RemoveSender.Bind(func(ctx context.Context, in Line) (control.Removed, error) {
			return control.Removed{Removed: in.Sender}, c.Remove(ctx, in.Scope, in.Sender, state.Cause(in.Cause))
		}),
	)
}

func (c corrections) blocker(action state.Action) func(context.Context, Unwanted) (correction.Listed, error) {
	return func(ctx context.Context, in Unwanted) (correction.Listed, error) {
		rule := state.Rule{Scope: in.Scope, Sender: in.Sender, Action: action}
		if in.Forged {
			return c.SetAgainstForgers(ctx, rule)
		}
		return c.Set(ctx, rule)
	}
}
