package mail

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/mailindex"
)

// ErrCannotCalculate means that the changes since a state are not known: the state has expired or
// is from before a restore, or other mailboxes are shared with the user now. The caller must read
// everything again.
var ErrCannotCalculate = mailindex.ErrCannotCalculate

// State names a point in the history of one account's mail, as one user sees it. It is valid on
// every node.
type State string

// Changes lists what happened after a state, in order.
type Changes struct {
	Changes []mailindex.Change
	State   State // the state after these changes
	More    bool  // there are further changes after State
}

// State returns the current state of the user's account, or of one that shares mailboxes with the
// user. It is empty while the cluster's feature level has no change log.
func (u *User) State(ctx context.Context, account int64) (State, error) {
	v, err := u.viewOf(ctx, account)
	if err != nil || u.service.index == nil {
		return "", err
	}
	state, err := u.service.index.State(ctx, account)
	if err != nil || state == "" {
		return "", err
	}
	return State(v.prefix) + State(state), nil
}

// Changes returns up to limit changes after a state. It leaves out those in mailboxes that the
// user may not read, so a result can be empty and still have More set.
func (u *User) Changes(
	ctx context.Context, account int64, since State, limit int,
) (Changes, error) {
	v, err := u.viewOf(ctx, account)
	if err != nil {
		return Changes{}, err
	}
	state, sameView := strings.CutPrefix(string(since), v.prefix)
	if !sameView || u.service.index == nil {
		return Changes{}, ErrCannotCalculate
	}
	log, err := u.service.index.Changes(ctx, account, mailindex.State(state), limit)
	if err != nil {
		return Changes{}, err
	}
	if account != u.Account.ID {
		log.Changes = slices.DeleteFunc(log.Changes, func(c mailindex.Change) bool {
			return !slices.Contains(v.shared, c.Mailbox)
		})
	}
	return Changes{log.Changes, State(v.prefix) + State(log.State), log.More}, nil
}

// accountView is the part of another account that a user may read. It is zero for the user's own.
type accountView struct {
	shared []int64 // mailboxes
	// prefix is a hash of shared and starts each state. The log cannot tell which messages a user
	// gained or lost with a mailbox, so a state ends when the set changes.
	prefix string
}

func (u *User) viewOf(ctx context.Context, account int64) (v accountView, _ error) {
	if account == u.Account.ID {
		return v, nil
	}
	visible, err := u.Mailboxes(ctx)
	if err != nil {
		return v, err
	}
	for _, b := range visible {
		if b.AccountID == account {
			v.shared = append(v.shared, b.ID)
		}
	}
	if len(v.shared) == 0 {
		return v, ErrNoMailbox
	}
	slices.Sort(v.shared)
	sum := sha256.Sum256(fmt.Append(nil, v.shared))
	v.prefix = fmt.Sprintf("%x-", sum[:8])
	return v, nil
}
