package jmappush

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"trivet/auth"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmappush/subscription"
	"trivet/webpush"
)

const (
	postTimeout = 15 * time.Second
	timeToLive  = 24 * time.Hour
	// postPause is the least time between two changes for one subscription. It doubles with each
	// failure.
	postPause    = time.Second
	maxPostPause = time.Hour
	// startPause spreads the first readings of a new leader.
	startPause = 5 * time.Millisecond
)

// Run serves the subscriptions while leads reports true, until ctx ends. Each has a goroutine, so a
// slow push service delays no other. A new leader pushes whatever has changed since the
// verification, because it cannot know what its predecessor has sent.
func (s *Service) Run(ctx context.Context, leads func() bool) {
	d := &dispatcher{Service: s}
	defer d.workers.Wait()
	for current := false; ctx.Err() == nil; {
		if !leads() {
			d.serve(ctx, nil)
			current = false
		} else if !current {
			all, err := s.Store.JMAPPush.All(ctx)
			if current = err == nil; current {
				d.serve(ctx, all)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		case <-s.Store.JMAPPush.Generation.Changed():
			current = false
		}
	}
}

type dispatcher struct {
	*Service
	workers sync.WaitGroup
	running map[subscription.Subscription]context.CancelFunc
}

// serve starts and stops workers, so that exactly the given subscriptions have one.
func (d *dispatcher) serve(ctx context.Context, all []subscription.Subscription) {
	obsolete, started := d.running, 0
	d.running = map[subscription.Subscription]context.CancelFunc{}
	for _, sub := range all {
		if d.running[sub] = obsolete[sub]; obsolete[sub] != nil {
			delete(obsolete, sub)
			continue
		}
		ctx, cancel := context.WithCancel(ctx)
		delay := time.Duration(started) * startPause
		d.running[sub], started = cancel, started+1
		d.workers.Go(func() { d.deliver(ctx, sub, delay) })
	}
	for _, cancel := range obsolete {
		cancel()
	}
}

// deliver pushes to a subscription after a pause, and removes it when it has ended.
func (s *Service) deliver(ctx context.Context, sub subscription.Subscription, pause time.Duration) {
	m := &monitor{s.Store, s.subscriber(sub), parseTypes(sub.Types), sub.Baseline}
	if !sub.Verified {
		m.types = []string{}
	}
	for sleep(ctx, pause) {
		err := m.run(ctx, func(change stateChange) error {
			err := s.postChange(ctx, sub, change)
			if err == nil {
				pause = postPause
				sleep(ctx, pause)
			}
			return err
		})
		if errors.Is(err, webpush.ErrGone) || errors.Is(err, auth.ErrRevoked) {
			err = s.Store.JMAPPush.Remove(ctx, sub.ID)
		}
		if err == nil || ctx.Err() != nil {
			return
		}
		pause = backoff(pause, err)
		s.Logger.Warn("JMAP push failed", "account", sub.Account, "retry", pause, "error", err)
	}
}

func backoff(last time.Duration, err error) time.Duration {
	pause := min(2*max(last, postPause), maxPostPause)
	if asked, ok := errors.AsType[*webpush.RetryError](err); ok {
		return max(pause, asked.After)
	}
	return pause
}

// subscriber returns the session of a subscription's credential, as long as both are valid.
func (s *Service) subscriber(sub subscription.Subscription) sessionFunc {
	return func(ctx context.Context) (*jmap.User, error) {
		if s.Now().Unix() >= sub.Expires {
			return nil, webpush.ErrGone
		}
		who, err := s.Connections.Resume(ctx, sub.Account, sub.Credential)
		if err != nil {
			return nil, err
		}
		return s.Server.User(ctx, who, "")
	}
}

// postChange sends one message for each account, to stay within the size that push services accept.
func (s *Service) postChange(ctx context.Context, sub subscription.Subscription, change stateChange) error {
	for account, states := range change.Changed {
		part := stateChange{Type: change.Type, Changed: map[string]map[string]string{account: states}}
		if err := s.post(ctx, sub, part); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) post(ctx context.Context, sub subscription.Subscription, object any) error {
	ctx, cancel := context.WithTimeout(ctx, postTimeout)
	defer cancel()
	sender, err := s.Sender(ctx)
	if err != nil {
		return err
	}
	payload, _ := json.Marshal(object) // strings
	return sender.SendJSON(ctx, endpoint(sub), payload, timeToLive)
}

// endpoint decodes a subscription's keys. Invalid ones fail [webpush.Subscription.Check].
func endpoint(sub subscription.Subscription) webpush.Subscription {
	key, _ := base64.RawURLEncoding.DecodeString(sub.PublicKey)
	secret, _ := base64.RawURLEncoding.DecodeString(sub.Secret)
	return webpush.Subscription{Endpoint: sub.URL, PublicKey: key, Secret: secret}
}
