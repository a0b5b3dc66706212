package jmappush

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/protocol/jmap"
	"trivet/storage"
)

const (
	// minPause is the time between two readings, in which a burst of changes coalesces.
	minPause = 100 * time.Millisecond
	// reviewInterval is the longest time between two readings. They find new shares, an expiry, and
	// the loss of the quorum.
	reviewInterval = time.Minute
	maxTypes       = 64
	maxReadings    = 3 // that fail in a row
)

// stateChange is a StateChange object (RFC 8620 section 7.1).
type stateChange struct {
	Type      string                       `json:"@type"`
	Changed   map[string]map[string]string `json:"changed"`
	PushState string                       `json:"pushState,omitempty"`
}

type sessionFunc func(context.Context) (*jmap.User, error)

// parseTypes reads a list of type names. It returns nil for all types.
func parseTypes(list string) []string {
	if list == "*" {
		return nil
	}
	return strings.Split(list, ",")
}

// changesSince returns the states that a push state does not have. A push state is a list of digests
// of states, so it needs no storage and is valid on every node.
func changesSince(ctx context.Context, u *jmap.User, types []string, pushState string) (stateChange, error) {
	known := map[string]bool{}
	for digest := range strings.SplitSeq(pushState, ".") {
		known[digest] = true
	}
	change, digests := stateChange{Type: "StateChange", Changed: map[string]map[string]string{}}, []string{"p"}
	for _, account := range u.Accounts() {
		states, err := u.States(ctx, account, types)
		if err != nil {
			return change, err
		}
		for _, name := range jmap.SortedKeys(states) {
			sum := sha256.Sum256(fmt.Appendln(nil, account, name, states[name]))
			digest := base64.RawURLEncoding.EncodeToString(sum[:6])
			digests = append(digests, digest)
			if known[digest] {
				delete(states, name)
			}
		}
		if len(states) > 0 {
			change.Changed[jmap.AccountID(account)] = states
		}
	}
	change.PushState = strings.Join(digests, ".")
	return change, nil
}

// orNow returns a client's push state or, if it has none, the current one.
func orNow(ctx context.Context, u *jmap.User, types []string, pushState string) (string, error) {
	if pushState != "" {
		return pushState, nil
	}
	all, err := changesSince(ctx, u, types, "")
	return all.PushState, err
}

// monitor follows the states that one client wants.
type monitor struct {
	store     *storage.Store
	session   sessionFunc
	types     []string
	pushState string // what the client has been told
}

// run passes each change to send, until that or a reading fails or ctx ends.
func (m *monitor) run(ctx context.Context, send func(stateChange) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	w := watches{m.store, map[int64]bool{}, make(chan struct{}, 1)}
	for ctx.Err() == nil {
		change, err := m.read(ctx, w)
		if err == nil && len(change.Changed) > 0 {
			err = send(change)
		}
		if err != nil {
			return err
		}
		m.pushState = change.PushState
		w.wait(ctx)
	}
	return ctx.Err()
}

// read returns what has changed in the accounts of the current session, and watches them. If a share ends after
// the session was made, its states cannot be read, so a failed reading is repeated with a new session.
func (m *monitor) read(ctx context.Context, w watches) (stateChange, error) {
	for try := 1; ; try++ {
		u, err := m.session(ctx)
		if err != nil {
			return stateChange{}, err
		}

		w.add(ctx, u.Accounts())
		change, err := changesSince(ctx, u, m.types, m.pushState)
		if err == nil || try == maxReadings {
			return change, err
		}
	}
}

// watches joins the change signals of several accounts.
type watches struct {
	store    *storage.Store
	accounts map[int64]bool
	wake     chan struct{}
}

// add watches accounts until ctx ends.
func (w watches) add(ctx context.Context, accounts []int64) {
	for _, account := range accounts {
		if !w.accounts[account] {
			w.accounts[account] = true
			go w.forward(ctx, w.store.Watch(account, 0))
		}
	}
}

func (w watches) forward(ctx context.Context, watch *storage.Watch) {
	defer watch.Close()
	for {
		select {
		case <-ctx.Done():
			return
		case <-watch.C:
		}
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
}

func (w watches) wait(ctx context.Context) {
	work.Sleep(ctx, minPause)
	select {
	case <-ctx.Done():
	case <-w.wake:
	case <-time.After(reviewInterval):
	}
}
