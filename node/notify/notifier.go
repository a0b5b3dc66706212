package notify

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/node/clock"
	"trivet/node/replica"
	"trivet/web"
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
	now       func() time.Time
	sleep     func(context.Context, time.Duration) bool
	jobs      chan *job
	pending   *slots
	waiting   *slots // the pending notifications that wait for a retry
	backoffs  backoffs
}

// New returns a notifier. It sends nothing until [Notifier.Run] is called.
func New(r *replica.Replica) *Notifier {
	return &Notifier{
		replica:   r,
		transport: r.Egress().Client().Transport,
		now:       r.Now,
		sleep:     clock.Sleep,
		jobs:      make(chan *job, maxPending),
		pending:   newSlots(maxPending, maxPerAccount),
		waiting:   newSlots(maxPending/2, maxPerAccount/2),
		backoffs:  backoffs{until: map[string]time.Time{}},
	}
}

// Notify notifies the account's devices, if it has any. It never waits; failures are logged.
func (n *Notifier) Notify(account int64, what Notification) {
	if !n.pending.acquire(account) {
		n.replica.Log.Warn("notification dropped: too many are pending", "account", account)
		return
	}
	n.jobs <- &job{account, what}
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
				defer n.pending.release(j.account)
				if err := n.deliver(ctx, *j); err != nil && ctx.Err() == nil {
					n.replica.Log.Warn("notification failed", "account", j.account, "error", err)
				}
			})
		}
	}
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

// Feature declares push notifications.
func (n *Notifier) Feature() feature.Part {
	return feature.Part{
		Name:  "notifications",
		Pages: func(shell *web.Shell) error { return shell.MountPush(n) },
		Jobs:  feature.Loop("send push notifications", work.External, n.Run),
		None:  feature.Operations | feature.Findings,
	}
}
