package notify

import (
	"context"
	"strings"

	"golang.org/x/net/publicsuffix"

	"trivet/node/replica"
	"trivet/storage"
	"trivet/web"
	"trivet/webpush"
)

// settingKey names the secret behind the VAPID key, which all nodes share.
const settingKey = "push.key"

func (n *Notifier) key(ctx context.Context) (webpush.Key, error) {
	secret, err := replica.SharedSecret(ctx, n.replica.Store, settingKey)
	if err != nil {
		return webpush.Key{}, err
	}
	return webpush.NewKey(secret)
}

// Sender returns the sender of this cluster. All nodes get the same, and so share their tokens.
func (n *Notifier) Sender(ctx context.Context) (webpush.Sender, error) {
	key, err := n.key(ctx)
	if err != nil {
		return webpush.Sender{}, err
	}
	domains, err := n.replica.Store.Domains(ctx)
	return webpush.Sender{Transport: n.transport, Key: key, Now: n.now,
		Contact: contact(domains, n.replica.PublicName())}, err
}

// contact returns the operator's contact for push services. Apple refuses one whose name is not
// public, such as localhost, which a host name often is and a mail domain seldom.
func contact(domains []storage.Domain, host string) string {
	for _, d := range domains {
		suffix, icann := publicsuffix.PublicSuffix(d.Name)
		if icann || strings.Contains(suffix, ".") {
			return "mailto:postmaster@" + d.Name
		}
	}
	return "https://" + host
}

func browserOf(s storage.PushSubscription) webpush.Subscription {
	return webpush.Subscription{Endpoint: s.Endpoint, PublicKey: s.PublicKey, Secret: s.Secret}
}

// PublicKey implements [web.Pusher].
func (n *Notifier) PublicKey(ctx context.Context) (string, error) {
	key, err := n.key(ctx)
	return key.Public, err
}

// Subscriptions implements [web.Pusher].
func (n *Notifier) Subscriptions(
	ctx context.Context, account int64,
) ([]storage.PushSubscription, error) {
	return n.replica.Store.PushSubscriptions(ctx, account)
}

// Subscribe implements [web.Pusher]. It first sends a test notification, so that an unreachable
// device is refused at once.
func (n *Notifier) Subscribe(ctx context.Context, s storage.PushSubscription) error {
	err := browserOf(s).Check()
	if err == nil {
		err = n.send(ctx, s, Notification{Title: web.NewPhrase("push.first"), Path: "/"})
	}
	if err != nil {
		return web.Refusal(storage.KindInvalid, "push.failed", err)
	}
	return n.replica.Store.SubscribePush(ctx, s)
}

// Unsubscribe implements [web.Pusher].
func (n *Notifier) Unsubscribe(ctx context.Context, account int64, endpoint string) error {
	return n.replica.Store.UnsubscribePush(ctx, account, endpoint)
}
