package submit

import (
	"context"
	"slices"

	"trivet/storage"
)

// writtenFor returns the recipients that lead to an account other than through a group. They are
// sorted, so that the sender's order does not matter.
func (t *Transaction) writtenFor(account int64) (all []string) {
	isAccount := func(a storage.Account) bool { return a.ID == account }
	for i := range t.recipients {
		if r := &t.recipients[i]; slices.ContainsFunc(r.Target.Accounts, isAccount) {
			all = append(all, r.Path.String())
		}
	}

	slices.Sort(all)
	return slices.Compact(all)
}

// addresseeFields returns the fields that tell an account by which other addresses it got the message.
// Recipients share the stored text, so there are none if anybody else would read them.
func (t *Transaction) addresseeFields(ctx context.Context, c *messageCopy) ([]byte, error) {
	indirect := func(r Recipient) bool { return len(r.Target.Accounts) > 0 && !r.isMailbox() }
	if t.service.cfg.Scripts == nil || !slices.ContainsFunc(t.recipients, indirect) ||
		len(c.external)+len(c.missing) > 0 || slices.Min(c.accounts) != slices.Max(c.accounts) {
		return nil, nil
	}

	to, err := t.service.cfg.Scripts.Addressee(ctx, c.accounts[0], t.writtenFor(c.accounts[0]))
	return to.Fields(), err
}

// isMailbox reports whether the recipient is the address of an account that keeps its mail.
func (r *Recipient) isMailbox() bool { return len(r.Target.Route) == 0 || r.Target.Route[0].Keeps }
