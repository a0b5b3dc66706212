// Package jmapmail serves Mailbox, Thread, Email and SearchSnippet (RFC 8621 sections 1 to 5). It
// translates between JSON and package emails, which holds the model and checks rights. See DESIGN.md.
package jmapmail

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"trivet/internal/auth/oauth"
	"trivet/internal/mail"
	"trivet/internal/mail/emails"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/blobs"
	"trivet/internal/protocol/jmap/email"
	"trivet/storage"
)

// Service holds the dependencies of the methods.
type Service struct {
	Mail    *mail.Service
	Store   *storage.Store
	Blobs   Blobs
	MaxSize func() int64 // of a message that can be sent, in bytes
	Now     func() time.Time
}

// Blobs has the methods of [blobs.Service] that new emails need.
type Blobs interface {
	Open(ctx context.Context, u *jmap.User, account int64, id string) (email.Blob, error)
	Keep(ctx context.Context, u *jmap.User, account, content int64) error
}

// Module returns the mail capability.
func (s *Service) Module() jmap.Module {
	return jmap.Module{
		URI: jmap.Mail, Scope: oauth.Mail, Accounts: s.accounts,
		Methods: map[string]jmap.Method{
			"Mailbox/get":          method(s, getMailboxes),
			"Mailbox/changes":      method(s, mailboxChanges),
			"Mailbox/query":        method(s, queryMailboxes),
			"Mailbox/queryChanges": method(s, mailboxQueryChanges),
			"Mailbox/set":          method(s, setMailboxes),
			"Thread/get":           method(s, getThreads),
			"Thread/changes":       method(s, changesOf(emails.Threads)),
			"Email/get":            method(s, getEmails),
			"Email/changes":        method(s, changesOf(emails.Emails)),
			"Email/query":          method(s, queryEmails),
			"Email/queryChanges":   method(s, emailQueryChanges),
			"Email/set":            method(s, setEmails),
			"Email/copy":           method(s, copyEmails),
			"Email/import":         method(s, importEmails),
			"SearchSnippet/get":    method(s, getSnippets),
		},
		States: map[string]jmap.StateFunc{
			"Mailbox": s.state(emails.Mailboxes), "Thread": s.state(emails.Threads),
			"Email": s.state(emails.Emails), "EmailDelivery": s.state(emails.Deliveries),
		},
	}
}

// accounts returns the user's account and those that share a mailbox. None is read-only, because a
// reader can still subscribe.
func (s *Service) accounts(ctx context.Context, u *jmap.User) (all []jmap.Access, _ error) {
	ids := []int64{u.Account.ID}
	shared, err := s.Store.SharedMailboxes(ctx, u.Account.ID, u.Account.Address)
	for _, b := range shared {
		if b.Rights.Has(mail.MayRead) {
			ids = append(ids, b.AccountID)
		}
	}
	for _, id := range slices.Compact(ids) {
		all = append(all, jmap.Access{Account: id, Value: jmap.Record{
			"maxMailboxesPerEmail": emails.MaxMailboxes, "maxMailboxDepth": storage.MaxMailboxLevels,
			"maxSizeMailboxName": maxName, "maxSizeAttachmentsPerEmail": email.SendableBytes(s.MaxSize()),
			"emailQuerySortOptions": sortOptions, "mayCreateTopLevelMailbox": id == u.Account.ID,
		}})
	}
	return all, err
}

func (s *Service) state(of emails.Topic) jmap.StateFunc {
	return func(ctx context.Context, u *jmap.User, account int64) (string, error) {
		return s.Mail.For(u.Account).State(ctx, account, of)
	}
}

// call is a method call with the view of its account.
type call struct {
	*jmap.Call
	service *Service
	view    *emails.View
}

// method decodes the arguments of a call, opens its view and translates its error.
func method[A any](s *Service, run func(context.Context, call, *A) (any, error)) jmap.Method {
	return func(ctx context.Context, c *jmap.Call) (any, error) {
		args := new(A)
		if err := c.Decode(args); err != nil {
			return nil, err
		}
		v, err := s.Mail.For(c.User.Account).Emails(ctx, c.Account)
		if err != nil {
			return nil, translate(err)
		}
		response, err := run(ctx, call{c, s, v}, args)
		return response, translate(err)
	}
}

var errorTypes = map[error]string{
	emails.ErrNoAccount: "accountNotFound", emails.ErrCannotCalculate: "cannotCalculateChanges",
	emails.ErrStateMismatch: "stateMismatch", emails.ErrHasEmail: "mailboxHasEmail",
	emails.ErrTooManyKeywords: "tooManyKeywords", emails.ErrTooManyMailboxes: "tooManyMailboxes",
	email.ErrTooLarge: "tooLarge", email.ErrResponseTooLarge: "requestTooLarge",
	email.ErrNotMessage: "invalidEmail",
}

var errorProperties = map[error]string{
	emails.ErrMailboxes: "mailboxIds", emails.ErrKeyword: "keywords", emails.ErrName: "name",
	emails.ErrNameTaken: "name", emails.ErrParent: "parentId", emails.ErrUseTaken: "role",
	email.ErrNoBlob: "blobId",
}

// translate converts the errors for which the RFC has a more specific type than their kind gives.
func translate(err error) error {
	if e, ok := errors.AsType[*email.InvalidError](err); ok {
		return jmap.InvalidProperties(e.Reason, e.Properties...)
	}
	if e, ok := errors.AsType[*email.MissingBlobsError](err); ok {
		return blobs.NotFound(e.IDs...)
	}
	for known, kind := range errorTypes {
		if errors.Is(err, known) {
			return jmap.Errorf(kind, "%v", err)
		}
	}
	for known, property := range errorProperties {
		if errors.Is(err, known) {
			return jmap.InvalidProperties(err.Error(), property)
		}
	}
	return err
}

// writer is a call that changes mail.
type writer struct {
	*jmap.Call
	service  *Service
	editor   *emails.Editor
	response *jmap.SetResponse
}

// write runs the changes of a call, and returns the response with its states.
func (c call) write(of emails.Topic, ifInState *string, run func(writer)) (*jmap.SetResponse, error) {
	r, err := c.BeginSet(ifInState, c.view.State(of))
	if err != nil {
		return nil, err
	}
	editor := c.view.Edit(of, ifInState != nil)
	run(writer{c.Call, c.service, editor, r})
	before, after := editor.States()
	r.OldState = orNull(before)
	return r.Finish(after, nil)
}

// writeEmails is like write. Keywords get the spelling that the user's labels have.
func (c call) writeEmails(ctx context.Context, ifInState *string, run func(writer)) (*jmap.SetResponse, error) {
	preferences, err := c.service.Store.Preferences(ctx, c.User.Account.ID)
	if err != nil {
		return nil, err
	}
	return c.write(emails.Emails, ifInState, func(w writer) {
		w.editor.Spell(strings.Fields(preferences[mail.LabelsPreference])...)
		run(w)
	})
}

func orNull(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
