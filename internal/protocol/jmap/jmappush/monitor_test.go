package jmappush

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"trivet/internal/protocol/jmap"
)

func TestStreamOutlivesAShareThatEndsDuringAReading(t *testing.T) {
	f := newFixture(t)
	bob := f.Bob.Account.ID

	var ending, ended atomic.Bool
	accounts := func(context.Context, *jmap.User) ([]jmap.Access, error) {
		if ended.Load() {
			return nil, nil
		}
		return []jmap.Access{{Account: bob}}, nil
	}
	state := func(context.Context, *jmap.User, int64) (string, error) {
		if ending.Load() {
			ended.Store(true)
			return "", errors.New("nothing is shared with you")
		}
		return "0", nil
	}
	f.Server.Add(jmap.Module{URI: "urn:share", Accounts: accounts, States: map[string]jmap.StateFunc{"Shared": state}})
	f.Server.Add(jmap.Module{URI: "urn:lasting", Accounts: func(context.Context, *jmap.User) ([]jmap.Access, error) {
		return []jmap.Access{{Account: bob}}, nil // like an address book that stays shared
	}})

	next := events(f.Ann, "")
	ending.Store(true)
	f.deliver()

	event := next()
	if event == nil {
		t.Fatal("the stream has ended, want an event")
	}
	f.match([]byte(event["data"]), f.counted())
}

func TestStreamEndsIfItsStatesStayUnreadable(t *testing.T) {
	f := newFixture(t)

	var failures atomic.Int32
	var failing atomic.Bool
	state := func(context.Context, *jmap.User, int64) (string, error) {
		// It recovers just too late, so that a stream which tries on gets an event.
		if failing.Load() && failures.Add(1) <= maxReadings {
			return "", errors.New("the disk has failed")
		}
		return "0", nil
	}
	f.Server.Add(jmap.Module{URI: "urn:failing", Accounts: jmap.OwnAccount(nil), States: map[string]jmap.StateFunc{"Failing": state}})

	next := events(f.Ann, "")
	failing.Store(true)
	f.deliver()

	if event := next(); event != nil {
		t.Errorf("got %v, want the end of the stream", event)
	}
}
