package part

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/feature/reach"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/route"
	"trivet/internal/mail/submit"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/directory"
)

// Question is the input of [ShowPreview].
type Question struct {
	Address string `json:"address" cli:"recipient"`
	From    string `json:"from" help:"the sender: a user who has logged in, or a proven address elsewhere"`
	Within  string `json:"within" help:"follow only addresses in these hosted domains, separated by spaces"`
}

// ShowPreview is the operation.
var ShowPreview = control.Spec[Question, route.Preview]{Name: "preview", Args: "ADDRESS",
	Summary: "Show who would get mail for an address, without sending any"}

// sees reports whether the asker may know where a hosted address leads.
func (q Question) sees(address string) bool {
	return q.Within == "" || slices.Contains(strings.Fields(q.Within), textutil.DomainOf(address))
}

func (p Reach) preview(ctx context.Context, q Question) (out route.Preview, err error) {
	if q.Address, err = directory.NewRecipient(q.Address); err != nil {
		return out, err
	}

	out = route.Preview{Address: q.Address, From: q.From}
	to, err := p.Store.Resolve(ctx, q.Address)
	switch {
	case err != nil:
		return out, err
	case !q.sees(q.Address) || !to.Local && to.Shared == "":
		return out, control.Invalid("preview mail for "+q.Address, "the address is in none of the domains that you administer; see 'trivet domain list'")
	case !to.Local:
		out.Steps = []route.PreviewStep{{Address: q.Address, Kind: "shared", Depends: true}}
		out.Remote = []string{q.Address}
		out.Readers = out.Remote
		return out, nil
	}

	decided, decideErr := p.decide(ctx, q, to)
	shares, err := reach.ReadShares(ctx, p.Store)
	if err := cmp.Or(decideErr, err); err != nil {
		return out, err
	}

	if q.Within != "" {
		shares = shares.WithoutRedirects()
	}

	out.Refusal = decided.Refusal
	d := description{store: p.Store, question: q, decided: decided, shares: shares, out: &out}
	err = d.addAll(ctx)
	return out, err
}

// decide asks the service that delivers mail.
func (p Reach) decide(ctx context.Context, q Question, to storage.Recipient) (submit.Preview, error) {
	submitter := p.Submitter()
	if submitter == nil {
		return submit.Preview{}, &storage.Error{Op: "preview", Kind: storage.KindUnavailable, Hint: submit.ErrStarting.Text}
	}

	user, from, err := p.sender(ctx, q)
	if err != nil {
		return submit.Preview{}, err
	}
	return submitter.Preview(ctx, user, from, to)
}

// sender returns the envelope sender, if any, and its user if it is hosted here.
func (p Reach) sender(ctx context.Context, q Question) (user submit.User, from envelope.Path, _ error) {
	if q.From == "" {
		return user, from, nil
	}

	op := "preview mail from " + q.From
	address, err := directory.NewRecipient(q.From)
	from, valid := envelope.ParseAddress(envelope.Quote(address))
	if err != nil || !valid {
		return user, from, control.Invalid(op, "use the form user@domain")
	}

	sender, err := p.Store.Resolve(ctx, address)
	switch {
	case err != nil || !sender.Local:
		return user, from, err
	case !q.sees(address) || len(sender.Owners) != 1:
		return user, from, control.Invalid(op, "name one person's address in your domains, or an address elsewhere")
	}
	return submit.User{ID: sender.Owners[0], LoggedIn: true}, from, nil
}
