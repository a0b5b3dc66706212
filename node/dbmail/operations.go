package dbmail

import (
	"context"
	"slices"

	"trivet/internal/feature/sqlmail"
	"trivet/internal/storage/dispatch"
	"trivet/node/control"
)

// The operations on outboxes, inboxes and suppression lists.
var (
	Outbox = control.Spec[outbox, sqlmail.Status]{Name: "database.outbox", Args: "NAME",
		Summary: "Send the rows of the table mail_outbox as mail"}
	Inbox = control.Spec[inbox, sqlmail.Status]{Name: "database.inbox", Args: "NAME ADDRESS",
		Summary: "Store an address's mail in the table mail_inbox"}
	Show = control.Spec[control.Named, sqlmail.Status]{Name: "database.mail", Args: "NAME",
		Summary: "Show the addresses of a database, and what has failed"}
	Retry = control.Spec[retry, sqlmail.Status]{Name: "database.retry", Args: "NAME",
		Summary: "Repeat the failed writes to mail_inbox and mail_outbox"}
	ListSuppressions = control.Spec[sender, []sqlmail.Suppression]{Name: "suppression.list", Args: "ADDRESS",
		Summary: "List the recipients that an account's programs skip"}
	Suppress = control.Spec[entry, sqlmail.Suppression]{Name: "suppression.add", Args: "ADDRESS RECIPIENT",
		Summary: "Keep an account's programs from writing to a recipient"}
	Unsuppress = control.Spec[entry, sqlmail.Suppression]{Name: "suppression.remove", Args: "ADDRESS RECIPIENT",
		Summary: "Let an account's programs write to a recipient again"}
)

type (
	outbox struct {
		Name     string   `json:"name"`
		SendFrom []string `json:"send_from" help:"the permitted senders, the default first"`
	}
	inbox struct {
		Name    string `json:"name"`
		Address string `json:"address"`
		Remove  bool   `json:"remove" help:"stop storing this address's mail; the rows stay"`
	}
	retry struct {
		Name    string `json:"name"`
		Discard int64  `json:"discard" help:"instead, give up the received message of the failure with this id"`
		Rows    bool   `json:"rows" help:"also send the failed rows of mail_outbox"`
	}
	sender struct {
		Address string `json:"address"`
	}
	entry struct {
		sender
		Recipient string `json:"recipient"`
		List      string `json:"list" help:"only the mail of this list; empty: all mail"`
	}
)

// Operations returns the part's operations for the control socket.
func (p *Part) Operations() map[string]control.Operation {
	return control.Merge(Outbox.Bind(p.outbox), Inbox.Bind(p.inbox), Retry.Bind(p.retry),
		Show.Bind(func(ctx context.Context, in control.Named) (sqlmail.Status, error) {
			return p.statusAfter(ctx, in.Name, nil)
		}),
		ListSuppressions.Bind(p.suppressions), Suppress.Bind(p.setter(true)), Unsuppress.Bind(p.setter(false)))
}

func (p *Part) statusAfter(ctx context.Context, name string, err error) (sqlmail.Status, error) {
	if err != nil {
		return sqlmail.Status{}, err
	}
	return p.Service.Status(ctx, sqlmail.Operator, name)
}

func (p *Part) outbox(ctx context.Context, in outbox) (_ sqlmail.Status, err error) {
	if in.SendFrom != nil {
		err = p.Service.Connect(ctx, sqlmail.Operator, in.Name, sqlmail.Send, in.SendFrom)
	}
	return p.statusAfter(ctx, in.Name, err)
}

func (p *Part) inbox(ctx context.Context, in inbox) (sqlmail.Status, error) {
	now, err := p.statusAfter(ctx, in.Name, nil)
	switch {
	case err != nil:
		return now, err
	case in.Remove && !slices.Contains(now.Inboxes, in.Address) && !slices.Contains(now.Suspended, in.Address):
		return now, control.Invalid("remove "+in.Address, "the database %s does not receive this address's mail; see 'trivet database mail %[1]s'", in.Name)
	case in.Remove:
		return p.statusAfter(ctx, in.Name, p.withdrawInbox(ctx, in))
	}
	return p.statusAfter(ctx, in.Name, p.addInbox(ctx, in))
}

func (p *Part) addInbox(ctx context.Context, in inbox) error {
	type write = func(context.Context) error
	load := func(ctx context.Context) ([]string, error) {
		now, err := p.statusAfter(ctx, in.Name, nil)
		return now.Inboxes, err
	}
	prepare := func(inboxes []string) (write, error) {
		if !slices.Contains(inboxes, in.Address) {
			inboxes = append(inboxes, in.Address)
		}
		return p.Service.Prepare(ctx, sqlmail.Operator, in.Name, sqlmail.Receive, inboxes)
	}
	store := func(ctx context.Context, grant write) error { return grant(ctx) }
	return dispatch.Replace(ctx, p.replica.Dispatcher, load, prepare, store)
}

func (p *Part) withdrawInbox(ctx context.Context, in inbox) error {
	database, err := p.replica.Store.DatabaseByName(ctx, in.Name)
	if err != nil {
		return err
	}
	return p.replica.Store.SQLMail.Withdraw(ctx, database.ID, sqlmail.Receive, in.Address)
}

func (p *Part) retry(ctx context.Context, in retry) (sqlmail.Status, error) {
	err := p.Service.Retry(ctx, sqlmail.Operator, in.Name, in.Discard)
	if err == nil && in.Rows {
		err = p.Service.RetryRows(ctx, sqlmail.Operator, in.Name)
	}
	return p.statusAfter(ctx, in.Name, err)
}

// account returns the account that sends as an address.
func (p *Part) account(ctx context.Context, in sender) (int64, error) {
	if to, err := p.replica.Store.Resolve(ctx, in.Address); err == nil && len(to.Owners) == 1 {
		return to.Owners[0], nil
	}
	account, err := p.replica.Store.AccountByAddress(ctx, in.Address)
	return account.ID, err
}

func (p *Part) suppressions(ctx context.Context, in sender) ([]sqlmail.Suppression, error) {
	account, err := p.account(ctx, in)
	if err != nil {
		return nil, err
	}
	return p.Service.Suppressions(ctx, account)
}

func (p *Part) setter(suppressed bool) func(context.Context, entry) (sqlmail.Suppression, error) {
	return func(ctx context.Context, in entry) (s sqlmail.Suppression, err error) {
		s = sqlmail.Suppression{Address: in.Recipient, List: in.List, Reason: "manual"}
		if s.Account, err = p.account(ctx, in.sender); err == nil {
			err = p.Service.SetSuppressed(ctx, s, suppressed)
		}
		return s, err
	}
}
