package apps

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"trivet/app"
	"trivet/hosting/sitelog"
	"trivet/node/clock"
	"trivet/storage"
	"trivet/storage/message"
)

// attempts lists the delay before each attempt to handle a message.
var attempts = []time.Duration{0, time.Second, 5 * time.Second}

// drain passes an inbox's new messages to the application in order, each at least once.
func (e *environment) drain(ctx context.Context, address string, shown int) (err error) {
	for more := true; more && err == nil && ctx.Err() == nil; {
		more, err = e.takeNext(ctx, address)
	}
	if errors.Is(err, app.ErrNoHandler) {
		e.noEmailHandler.Store(int64(shown))
		return fmt.Errorf("%w; messages wait for a deployment with that handler", err)
	}
	return err
}

// endOfInbox returns the ID of an account's INBOX and a cursor past its last message.
func (s *Service) endOfInbox(ctx context.Context, account int64) (int64, storage.AppCursor, error) {
	box, err := s.store.Mailbox(ctx, account, storage.Inbox)
	end := storage.AppCursor{Account: account, UIDValidity: box.UIDValidity, UIDNext: box.UIDNext}
	return box.ID, end, err
}

func (e *environment) takeNext(ctx context.Context, address string) (more bool, err error) {
	store := e.service.store
	settings, err := store.Apps.Settings(ctx, e.key)
	if err != nil || settings.Inboxes[address].Account == 0 {
		return false, err
	}
	at := settings.Inboxes[address]
	mailbox, next, err := e.service.endOfInbox(ctx, at.Account)
	switch {
	case err != nil:
		return false, err
	case at.UIDValidity != next.UIDValidity:
		e.log(sitelog.Warn, "the inbox of "+address+" was replaced; its messages are skipped")
		return false, store.Apps.Advance(ctx, e.key, next)
	case at.UIDNext >= next.UIDNext:
		return false, nil
	}
	// Do not run a handler if the cursor could not be advanced afterwards.
	if err := e.service.sites.Healthy(ctx); err != nil {
		return false, err
	}
	unread := []storage.Range{{First: at.UIDNext, Last: next.UIDNext - 1}}
	items, err := store.Items(ctx, mailbox, unread, 0, 1)
	if len(items) > 0 {
		d := delivered{environment: e, address: address, account: at.Account, mailbox: mailbox,
			item: &items[0]}
		next.UIDNext, err = d.item.UID+1, e.handOver(ctx, d)
	}
	if err != nil {
		return false, err
	}
	return true, store.Apps.Advance(ctx, e.key, next)
}

// handOver passes one message to the email handler. It also returns nil when it gives up, so that
// one message does not block the rest.
func (e *environment) handOver(ctx context.Context, d delivered) error {
	body, err := e.service.store.OpenItem(ctx, d.item)
	if err != nil {
		return err
	}
	defer body.Close()
	d.header, err = io.ReadAll(io.NewSectionReader(body, 0, min(body.Size(), message.MaxHeader)))
	if err != nil {
		return err
	}
	m := app.Message{ID: fmt.Sprint(d.item.MessageID), To: d.address, Header: headerOf(d.header),
		Mailbox: d}
	m.From = strings.Trim(m.Header.Get("Return-Path"), "<>")
	for _, pause := range attempts {
		clock.Sleep(ctx, pause)
		runner, err := e.shownRunner(ctx)
		if err != nil {
			return err
		}
		m.Raw = io.NewSectionReader(body, 0, body.Size())
		err = runner.Email(ctx, m)
		if err == nil || ctx.Err() != nil || errors.Is(err, app.ErrNoHandler) {
			return err
		}
	}
	e.log(sitelog.Error, fmt.Sprintf("gave up on message %d in the inbox of %s; "+
		"move it out of the inbox and back to try again", d.item.UID, d.address))
	return nil
}

func headerOf(raw []byte) http.Header {
	h := http.Header{}
	for field := range message.Fields(raw) {
		if field.Name != nil {
			h.Add(string(field.Name), field.Value())
		}
	}
	return h
}
