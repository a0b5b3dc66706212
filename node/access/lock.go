package access

import (
	"context"
	"errors"
	"fmt"
	"time"

	"trivet/auth"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/collection"
)

// Recipients that a node is trying cannot be held. The queue is read again this often, and this many
// times, to hold those whose attempt fails.
const (
	holdPause  = 250 * time.Millisecond
	holdRounds = 12
)

// Locked counts what a lock-out has revoked or stopped, and lists what is still in effect.
type Locked struct {
	Address      string `json:"address"`
	Sessions     int    `json:"sessions"`
	AppPasswords int    `json:"app_passwords"`
	Devices      int    `json:"devices"`
	Tokens       int    `json:"tokens"`    // number of the account's database tokens and site tokens
	Links        int    `json:"links"`     // number of secret links to the account's calendars
	Scheduled    int    `json:"scheduled"` // messages, which stay in its outbox
	Held         int    `json:"held"`      // recipients in the queue
	InFlight     int    `json:"in_flight"` // recipients that are being tried, and are not held

	Review []Leftover `json:"review"`
	Silent []string   `json:"silent"` // nodes that have not confirmed it
}

// lockout is one run of [LockAccount].
type lockout struct {
	*Service
	account storage.Account
	result  Locked
}

// lock disables the account first, which alone keeps everybody out. The other steps make sure that
// nothing a thief knows works once it is enabled again. Each can be repeated, and one that fails does
// not stop the others.
func (s *Service) lock(ctx context.Context, in control.Named) (Locked, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), control.Timeout)
	defer cancel()
	account, err := s.Store.AccountByAddress(ctx, in.Name)
	if err == nil {
		err = s.Store.SetDisabled(ctx, account.Address, true)
	}
	if err != nil {
		return Locked{}, err
	}
	l := &lockout{Service: s, account: account, result: Locked{Address: account.Address}}
	for _, step := range []func(context.Context) error{
		l.stopScheduled, l.holdOnce, l.disconnect, l.endSessions, l.revokeDevices, l.revokePasswords,
		l.revokeTokens, l.revokeSiteTokens, l.revokeLinks, l.holdQueued, l.review,
	} {
		err = errors.Join(err, step(ctx))
	}
	if err != nil {
		err = fmt.Errorf("%s is disabled, but the rest is incomplete; lock it again: %w",
			account.Address, err)
	}
	return l.result, err
}

// revokeEach calls revoke for each item, and counts those that it succeeds for. An item that has gone
// meanwhile is no failure.
func revokeEach[T any](items []T, count *int, revoke func(T) error) (err error) {
	for _, item := range items {
		if failure := revoke(item); failure == nil {
			*count++
		} else if storage.KindOf(failure) != storage.KindNotFound {
			err = errors.Join(err, failure)
		}
	}
	return err
}

// disconnect waits until the other nodes know that the account is disabled.
func (l *lockout) disconnect(ctx context.Context) error {
	l.result.Silent = l.end(ctx, selection{Account: l.account.ID}).Silent
	return nil
}

// endSessions also revokes the OAuth tokens, site logins and push subscriptions that depend on them.
func (l *lockout) endSessions(ctx context.Context) error {
	sessions, err := l.Store.WebSessions(ctx, l.account.ID)
	l.result.Sessions = len(sessions)
	return errors.Join(err, l.Store.EndWebSessions(ctx, l.account.ID, 0))
}

func (l *lockout) revokeDevices(ctx context.Context) (err error) {
	l.result.Devices, err = l.Store.Identities.RevokeDevices(ctx, l.account.ID, 0)
	return err
}

func (l *lockout) revokePasswords(ctx context.Context) error {
	address := l.account.Address
	have, err := l.Store.Credentials(ctx, address)
	return errors.Join(err, l.Store.SetPassword(ctx, address, auth.NoPassword()),
		revokeEach(have.AppPasswords, &l.result.AppPasswords, func(p storage.AppPassword) error {
			return l.Store.RemoveAppPassword(ctx, address, p.Name)
		}))
}

func (l *lockout) revokeTokens(ctx context.Context) error {
	tokens, err := l.Store.Tokens(ctx, l.account.Address)
	return errors.Join(err, revokeEach(tokens, &l.result.Tokens, func(t storage.Token) error {
		return l.Store.RemoveToken(ctx, t.Address, t.Name)
	}))
}

func (l *lockout) revokeSiteTokens(ctx context.Context) error {
	catalogue, err := l.Store.Sites.Catalogue(ctx)
	if err != nil {
		return err
	}
	for _, site := range catalogue.Sites {
		var names []string
		for _, t := range site.Tokens {
			if t.Account == l.account.ID {
				names = append(names, t.Name)
			}
		}
		err = errors.Join(err, revokeEach(names, &l.result.Tokens, func(name string) error {
			return l.Store.Sites.RevokeToken(ctx, site.ID, name)
		}))
	}
	return err
}

// revokeLinks revokes the secret links to the account's calendars, and its IMAP URLs (RFC 4467).
func (l *lockout) revokeLinks(ctx context.Context) error {
	all, err := l.Store.Collections.List(ctx, l.account.ID)
	var published []int64
	for _, c := range all {
		if c.Link != "" {
			published = append(published, c.ID)
		}
	}
	if l.Store.KeepsURLKeys() {
		err = errors.Join(err, l.Store.RemoveURLKeys(ctx, l.account.ID))
	}
	return errors.Join(err, revokeEach(published, &l.result.Links, func(id int64) error {
		return l.Store.Collections.Update(ctx,
			collection.Update{ID: id, Account: l.account.ID, Link: new("")})
	}))
}

func (l *lockout) stopScheduled(ctx context.Context) error {
	const problem = "The account was locked before this message was sent."
	held, heldErr := l.Store.Submissions.Stop(ctx, l.account.ID, problem)
	l.result.Scheduled += held
	outbox, err := l.Store.Outbox(ctx, l.account.ID)
	var waiting []int64
	for _, o := range outbox {
		if o.Problem == "" {
			waiting = append(waiting, o.ID)
		}
	}
	return errors.Join(heldErr, err, revokeEach(waiting, &l.result.Scheduled, func(id int64) error {
		return l.Store.EndOutbox(ctx, id, problem)
	}))
}

// holdQueued holds what the account's last connections have submitted, and what was being tried.
func (l *lockout) holdQueued(ctx context.Context) error {
	for round := 1; ; round++ {
		if err := l.holdOnce(ctx); err != nil || l.result.InFlight == 0 || round == holdRounds {
			return err
		}
		time.Sleep(holdPause)
	}
}

// holdOnce holds the recipients that are due, and counts the others.
func (l *lockout) holdOnce(ctx context.Context) error {
	l.result.Held, l.result.InFlight = 0, 0
	for filter := (storage.QueueFilter{Account: l.account.ID}); ; {
		page, err := l.Store.ListQueue(ctx, filter)
		if err != nil || len(page) == 0 {
			return err
		}
		var due []int64
		for _, recipient := range page {
			switch filter.After = recipient.ID; recipient.State {
			case storage.StateDue:
				due = append(due, recipient.ID)
			case storage.StateHeld:
				l.result.Held++
			case storage.StateLeased:
				l.result.InFlight++
			}
		}
		held, err := l.Store.ChangeQueue(ctx, storage.QueueHold, due)
		if err != nil {
			return err
		}
		l.result.Held += held
		l.result.InFlight += len(due) - held
	}
}
