package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"trivet/egress"
	"trivet/node/clock"
	"trivet/node/replica"
	"trivet/storage"
	"trivet/web"
	"trivet/webpush"
)

const (
	maxPending    = 10_000 // queued or being sent
	maxPerAccount = 20     // so that a slow endpoint harms only its own account
	maxAttempts   = 3
	retryPause    = 15 * time.Second
	sendTimeout   = 15 * time.Second
	defaultTTL    = 24 * time.Hour
)

// Notification is a message for a device to display. Its phrases are translated into the account's
// language.
type Notification struct {
	Title, Body web.Phrase
	Path        string        // the page that a tap opens
	Tag         string        // replaces an earlier one with the same tag; empty: none
	TTL         time.Duration // how long it is worth showing; 0: a day
}

type job struct {
	account int64
	Notification
}

// Notifier sends notifications by web push.
type Notifier struct {
	replica   *replica.Replica
	transport http.RoundTripper
	jobs      chan *job

	mu      sync.Mutex
	pending map[int64]int // by account
	total   int
}

// New returns a notifier. It sends nothing until [Notifier.Run] is called.
func New(r *replica.Replica) *Notifier {
	return &Notifier{
		replica:   r,
		transport: r.Egress().Client().Transport,
		jobs:      make(chan *job, maxPending),
		pending:   map[int64]int{},
	}
}

// Notify notifies the account's devices, if it has any. It never waits; failures are logged.
func (n *Notifier) Notify(account int64, what Notification) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.total == maxPending || n.pending[account] == maxPerAccount {
		n.replica.Log.Warn("notification dropped: too many are pending", "account", account)
		return
	}
	n.total++
	n.pending[account]++
	n.jobs <- &job{account, what}
}

func (n *Notifier) finish(j job) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.total--
	if n.pending[j.account]--; n.pending[j.account] == 0 {
		delete(n.pending, j.account)
	}
}

// Run sends notifications and watches for new mail until ctx ends.
func (n *Notifier) Run(ctx context.Context) {
	var all sync.WaitGroup
	defer all.Wait()
	watcher := &mailWatcher{replica: n.replica, notify: n.Notify}
	watcher.poll(ctx)
	all.Go(func() { clock.Every(ctx, mailInterval, watcher.poll) })
	for {
		select {
		case <-ctx.Done():
			return
		case j := <-n.jobs:
			all.Go(func() {
				defer n.finish(*j)
				if err := n.deliver(ctx, *j); err != nil && ctx.Err() == nil {
					n.replica.Log.Warn("notification failed", "account", j.account, "error", err)
				}
			})
		}
	}
}

// deliver sends a notification to every device, and retries those whose push service was
// unavailable. Each attempt rereads the subscriptions, because the user may have logged out.
func (n *Notifier) deliver(ctx context.Context, j job) (failed error) {
	settled := map[int64]bool{} // by session
	for attempt := 1; ; attempt++ {
		devices, err := n.replica.Store.PushSubscriptions(ctx, j.account)
		if err != nil {
			return err
		}
		again := false
		for _, device := range devices {
			if settled[device.Session] {
				continue
			}
			switch err := n.send(ctx, device, j.Notification); {
			case temporary(err) && attempt < maxAttempts:
				again = true
				continue
			case errors.Is(err, webpush.ErrGone):
				failed = errors.Join(failed, n.Unsubscribe(ctx, j.account, device.Endpoint))
			default:
				failed = errors.Join(failed, err)
			}
			settled[device.Session] = true
		}
		if !again || !clock.Sleep(ctx, time.Duration(attempt)*retryPause) {
			return failed
		}
	}
}

func temporary(err error) bool {
	return errors.Is(err, webpush.ErrUnavailable) && !errors.Is(err, egress.ErrRefused)
}

func (n *Notifier) send(ctx context.Context, to storage.PushSubscription, what Notification) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	key, err := n.key(ctx)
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
	sender := webpush.Sender{Transport: n.transport, Key: key,
		Contact: "https://" + n.replica.Hostname(), Now: n.replica.Now}
	return sender.Send(ctx, browserOf(to), payload, cmp.Or(what.TTL, defaultTTL))
}

// payload returns the JSON that the service worker receives. Texts are truncated so that it fits a
// push message even if every character is escaped.
func (n Notification) payload(language string) ([]byte, error) {
	reader := web.Visit{Language: language}
	return json.Marshal(map[string]string{
		"title": fmt.Sprintf("%.100s", reader.Say(n.Title)),
		"body":  fmt.Sprintf("%.300s", reader.Say(n.Body)),
		"path":  n.Path,
		"tag":   n.Tag,
	})
}
