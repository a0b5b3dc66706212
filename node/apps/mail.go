package apps

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"trivet/hosting/sitelog"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// requestFrom starts a submission request for the account that owns a permitted sender address.
// That account's limits and DKIM keys apply.
func (e *environment) requestFrom(
	ctx context.Context, from string,
) (_ *submit.Service, r submit.Request, _ error) {
	settings, err := e.service.store.Apps.Settings(ctx, e.key)
	if err != nil {
		return nil, r, err
	}
	local, domain, _ := storage.CanonicalAddress(from) // an invalid one is not permitted
	id, permitted := settings.Senders[local+"@"+domain]
	if !permitted { // deployed code may still use a domain's old name
		domain, _ = e.service.store.People.CurrentName(ctx, domain)
		id, permitted = settings.Senders[local+"@"+domain]
	}
	if !permitted {
		return nil, r, fmt.Errorf("%s is not a permitted sender; an administrator can run "+
			"'trivet site set %s --on %s --send-from %[1]s'", from, e.siteName, e.key.Name)
	}
	account, err := e.service.store.Account(ctx, id)
	submitter := e.service.submission().Submitter()
	switch {
	case err != nil:
		return nil, r, err
	case account.Disabled:
		return nil, r, fmt.Errorf("the account of %s is disabled", from)
	case submitter == nil:
		return nil, r, submit.ErrStarting
	}
	user := submit.User{ID: id, Address: account.Address}
	return submitter, submit.Request{User: user, Via: "HTTP", Sender: from}, nil
}

func (e *environment) send(ctx context.Context, from string, to []string, message []byte) error {
	submitter, r, err := e.requestFrom(ctx, from)
	if err != nil {
		return err
	}
	r.To, r.Message = to, bytes.NewReader(message)
	return submitter.Send(ctx, r)
}

// delivered is a message in an inbox. It implements [trivet/app.Mailbox].
type delivered struct {
	*environment
	address          string
	account, mailbox int64
	item             *storage.Item
	header           []byte
}

func (d delivered) Forward(ctx context.Context, to string, message io.Reader) error {
	submitter, r, err := d.requestFrom(ctx, d.address)
	if err != nil {
		return err
	}
	r.To, r.Message = []string{to}, message
	return submitter.Redirect(ctx, r)
}

// Reject bounces the message and moves it to Trash. The bounce comes first, because a message that
// has left the inbox is never retried.
func (d delivered) Reject(ctx context.Context, reason string) error {
	submitter, r, err := d.requestFrom(ctx, d.address)
	if err == nil {
		err = submitter.Reject(ctx, r, d.header, reason)
	}
	if err != nil {
		d.log(sitelog.Warn, fmt.Sprintf("no bounce for message %d in the inbox of %s: %v",
			d.item.UID, d.address, err))
	}
	trash, err := d.trash(ctx)
	if err == nil {
		it := []storage.Range{{First: d.item.UID, Last: d.item.UID}}
		_, err = d.service.store.Move(ctx, d.mailbox, it, trash)
	}
	return err
}

func (d delivered) trash(ctx context.Context) (int64, error) {
	all, err := d.service.store.Mailboxes(ctx, d.account)
	if err != nil {
		return 0, err
	}
	for _, box := range all {
		if box.SpecialUse == storage.UseTrash {
			return box.ID, nil
		}
	}
	box, err := d.service.store.CreateMailbox(ctx, d.account, "Trash", storage.UseTrash)
	return box.ID, err
}
