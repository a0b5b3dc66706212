package access

import (
	"context"
	"errors"
	"fmt"
	"time"

	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
	"trivet/node/control"
	"trivet/storage"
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
	Scheduled    int    `json:"scheduled"` // messages, which are not sent
	Held         int    `json:"held"`      // recipients in the queue
	InFlight     int    `json:"in_flight"` // recipients that are being tried, and are not held

	Review []Leftover `json:"review"`
	Silent []string   `json:"silent"` // nodes that have not confirmed it
}

// Leftover is a setting that a thief may have made, and that a lock-out does not delete: only the
// owner can tell it from their own.
type Leftover struct {
	Kind   string `json:"kind"`
	Name   string `json:"name"`
	Detail string `json:"detail,omitempty"`
	// Suspended means that it is switched off, as a lock-out does with what forwards mail.
	Suspended bool `json:"suspended,omitempty"`
}

// lockout is one run of [LockAccount].
type lockout struct {
	*Service
	account storage.Account
	result  Locked
}

// Lock runs [LockAccount]. It disables the account first, which alone keeps everybody out. The other
// steps make sure that nothing a thief knows works once it is enabled again. Each can be repeated, and
// one that fails does not stop the others.
func (s *Service) Lock(ctx context.Context, in control.Named) (Locked, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), control.Timeout)
	defer cancel()
	account, err := s.Store.AccountByAddress(ctx, in.Name)
	if err == nil {
		err = accountpart.Disable(ctx, s.Replica, account.Address)
	}
	if err != nil {
		return Locked{}, err
	}
	l := &lockout{Service: s, account: account, result: Locked{Address: account.Address}}
	for _, step := range []func(context.Context) error{l.holdOnce, l.disconnect, l.lockFeatures, l.voidPassword, l.holdQueued} {
		err = errors.Join(err, step(ctx))
	}
	if err != nil {
		err = fmt.Errorf("%s is disabled, but the rest is incomplete; lock it again: %w",
			account.Address, err)
	}
	return l.result, err
}

// disconnect waits until the other nodes know that the account is disabled.
func (l *lockout) disconnect(ctx context.Context) error {
	l.result.Silent = l.end(ctx, selection{Account: l.account.ID}).Silent
	return nil
}

// lockFeatures has each kind of data revoked, stopped or listed, as its feature declares.
func (l *lockout) lockFeatures(ctx context.Context) (err error) {
	r := &l.result
	f := &feature.Lockout{Store: l.Store, Account: l.account, Found: func(kind string, item feature.Item) {
		r.Review = append(r.Review, Leftover{kind, item.Name, item.Detail, item.Suspended})
	}}
	for _, d := range feature.Declared() {
		err = errors.Join(err, d.Lock(ctx, f, d))
	}
	r.Sessions, r.AppPasswords, r.Devices = f.Sessions, f.AppPasswords, f.Devices
	r.Tokens, r.Links, r.Scheduled = f.Tokens, f.Links, f.Scheduled
	return err
}

// voidPassword comes after lockFeatures, which counts the devices that a new password would end too.
func (l *lockout) voidPassword(ctx context.Context) error {
	have, err := l.Store.Credentials(ctx, l.account.Address)
	return errors.Join(err, l.Store.SetPassword(ctx, l.account.Address, accountpart.VoidPassword(have.Verifier)))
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
		var due, heldBefore []int64
		for _, recipient := range page {
			filter.After = recipient.ID
			switch recipient.State {
			case storage.StateDue:
				due = append(due, recipient.ID)
			case storage.StateHeld:
				heldBefore = append(heldBefore, recipient.ID) // held again, so that no activation releases it
				l.result.Held++
			case storage.StateLeased:
				l.result.InFlight++
			}
		}
		held, err := l.Store.ChangeQueue(ctx, storage.QueueHold, append(heldBefore, due...))
		if err != nil {
			return err
		}
		l.result.Held += held
		l.result.InFlight += len(due) - held
	}
}
