package apps

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"trivet/auth"
	"trivet/hosting/sitelog"
	"trivet/smtp"
	"trivet/storage"
)

// postFrom begins a post as the account that a permitted address belongs to, with its limits and
// keys.
func (e *environment) postFrom(
	ctx context.Context, from string,
) (_ *smtp.Server, p smtp.Post, _ error) {
	settings, err := e.service.store.Apps.Settings(ctx, e.key)
	if err != nil {
		return nil, p, err
	}
	local, domain, _ := storage.CanonicalAddress(from) // an invalid one is not permitted
	id, permitted := settings.Senders[local+"@"+domain]
	if !permitted { // deployed code may have the name from before a rename
		domain, _ = e.service.store.People.CurrentName(ctx, domain)
		id, permitted = settings.Senders[local+"@"+domain]
	}
	if !permitted {
		return nil, p, fmt.Errorf("%s is not a permitted sender; an administrator can run "+
			"'trivet site set %s --on %s --send-from %[1]s'", from, e.siteName, e.key.Name)
	}
	account, err := e.service.store.Account(ctx, id)
	server := e.service.submission()
	switch {
	case err != nil:
		return nil, p, err
	case account.Disabled:
		return nil, p, fmt.Errorf("the account of %s is disabled", from)
	case server == nil:
		return nil, p, errors.New("this node is starting; try again in a moment")
	}
	who := auth.Identity{AccountID: id, Address: account.Address}
	return server, smtp.Post{Who: who, Via: "HTTP", Sender: from}, nil
}

func (e *environment) send(ctx context.Context, from string, to []string, message []byte) error {
	server, p, err := e.postFrom(ctx, from)
	if err != nil {
		return err
	}
	p.To, p.Message = to, bytes.NewReader(message)
	return server.Post(ctx, p)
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
	server, p, err := d.postFrom(ctx, d.address)
	if err != nil {
		return err
	}
	p.To, p.Message = []string{to}, message
	return server.Forward(ctx, p)
}

// Reject tells the sender first: a message that has left the inbox is not handed over again.
func (d delivered) Reject(ctx context.Context, reason string) error {
	server, p, err := d.postFrom(ctx, d.address)
	if err == nil {
		err = server.Reject(ctx, p, d.header, reason)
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
