package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"trivet/egress"
	"trivet/internal/base/work"
	"trivet/storage"
	"trivet/web"
	"trivet/webpush"
)

var (
	errExpired = errors.New("the push service is unavailable until the notification expires")
	errBacklog = errors.New("too many notifications are waiting for a push service")
)

// progress is the state of one notification for one device.
type progress struct {
	attempts int
	retry    time.Time
	settled  bool
}

// deliver sends a notification to every device, and retries those whose push service was
// unavailable. Each round rereads the subscriptions, because the user may have logged out.
func (n *Notifier) deliver(ctx context.Context, j job) (failed error) {
	expires := n.now().Add(cmp.Or(j.TTL, defaultTTL))
	states := map[int64]progress{} // by session
	for {
		devices, err := n.replica.Store.PushSubscriptions(ctx, j.account)
		if err != nil {
			return errors.Join(failed, err)
		}
		var retries []time.Time
		for _, device := range devices {
			state := states[device.Session]
			if !state.settled {
				failed = errors.Join(failed, n.advance(ctx, device, j.Notification, expires, &state))
			}
			states[device.Session] = state
			if !state.settled {
				retries = append(retries, state.retry)
			}
		}
		if len(retries) == 0 {
			return failed
		}
		if err := n.wait(ctx, j.account, slices.MinFunc(retries, time.Time.Compare)); err != nil {
			return errors.Join(failed, err)
		}
	}
}

// advance sends a notification to a device if an attempt is due. It either settles state or sets
// the time of the next attempt.
func (n *Notifier) advance(
	ctx context.Context, to storage.PushSubscription, what Notification, expires time.Time,
	state *progress,
) error {
	if now := n.now(); !now.Before(later(state.retry, n.backoffs.end(to.Endpoint))) {
		what.TTL = expires.Sub(now)
		err := n.send(ctx, to, what)
		if state.attempts++; !temporary(err) || state.attempts == maxAttempts {
			state.settled = true
			if errors.Is(err, webpush.ErrGone) {
				return n.Unsubscribe(ctx, to.Account, to.Endpoint)
			}
			return err
		}
		state.retry = n.now().Add(work.Backoff{First: retryPause, Max: time.Hour, Linear: true}.After(state.attempts))
	}
	if state.retry = later(state.retry, n.backoffs.end(to.Endpoint)); state.retry.After(expires) {
		state.settled = true
		return errExpired
	}
	return nil
}

func temporary(err error) bool {
	return errors.Is(err, webpush.ErrUnavailable) && !errors.Is(err, egress.ErrRefused)
}

// wait sleeps until a retry is due. Waiting notifications may take only half of the pending ones,
// so that an unavailable service leaves room for the devices that use another.
func (n *Notifier) wait(ctx context.Context, account int64, until time.Time) error {
	if !n.waiting.acquire(account) {
		return errBacklog
	}
	defer n.waiting.release(account)
	n.sleep(ctx, until.Sub(n.now()))
	return ctx.Err()
}

func (n *Notifier) send(ctx context.Context, to storage.PushSubscription, what Notification) error {
	if left := n.backoffs.end(to.Endpoint).Sub(n.now()); left > 0 {
		return fmt.Errorf("%w for another %v", webpush.ErrUnavailable, left.Round(time.Second))
	}
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	sender, err := n.Sender(ctx)
	if err != nil {
		return err
	}
	preferences, err := n.replica.Store.Preferences(ctx, to.Account)
	if err != nil {
		return err
	}
	payload, err := what.payload(cmp.Or(preferences[web.PreferenceLanguage], "en"))
	if err != nil {
		return err
	}
	err = sender.Send(ctx, browserOf(to), payload, cmp.Or(what.TTL, defaultTTL))
	if request, ok := errors.AsType[*webpush.RetryError](err); ok {
		n.backoffs.note(to.Endpoint, request, n.now())
	}
	return err
}
