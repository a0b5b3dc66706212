package alerts

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"trivet/node/notify"
	"trivet/web"
)

const hookTimeout = 15 * time.Second

// receiver is a destination for alerts: a mail address, a webhook or push.
type receiver struct {
	name string
	url  string // the webhook's URL, which is a secret
	send func(context.Context, Message) error
}

// key returns the hash that identifies the receiver in a ledger.
func (r receiver) key() string {
	sum := sha256.Sum256([]byte(r.name + r.url))
	return hex.EncodeToString(sum[:4])
}

// administrators returns the addresses of the enabled administrators, if alerts go to them. A demo
// keeps its sample mailboxes as they are.
func (m *Monitor) administrators(ctx context.Context, s settings) []string {
	if !s.toAdministrators() || m.Settings.Demonstrates() && s.Administrators == nil {
		return nil
	}

	addresses, err := m.Store.People.Administrators(ctx)
	if err != nil && ctx.Err() == nil {
		m.Log.Warn("cannot find the administrators, who get the alerts", "error", err)
	}
	return addresses
}

func (m *Monitor) receivers(ctx context.Context, s settings) (all []receiver) {
	listed := func(address string) bool { return slices.Contains(s.Mail, address) }
	for _, address := range slices.Concat(s.Mail, slices.DeleteFunc(m.administrators(ctx, s), listed)) {
		all = append(all, receiver{address, "", func(ctx context.Context, what Message) error {
			return m.mail.SendUrgent(ctx, what.ID, address, what.title, what.Text)
		}})
	}
	if s.Webhook != "" {
		all = append(all, receiver{"webhook", s.Webhook,
			func(ctx context.Context, what Message) error { return m.post(ctx, s.Webhook, what) }})
	}
	if s.Push {
		all = append(all, receiver{"push", "", m.pushToAdministrators})
	}
	return all
}

// post sends a message to a webhook. It avoids [http.Client], which would follow a redirect with a
// GET and put the secret URL into errors.
func (m *Monitor) post(ctx context.Context, url string, what Message) error {
	ctx, cancel := context.WithTimeout(ctx, hookTimeout)
	defer cancel()
	body, err := json.Marshal(what)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return errNoURL
	}
	request.Header.Set("Content-Type", "application/json")
	if user := request.URL.User; user != nil {
		password, _ := user.Password()
		request.SetBasicAuth(user.Username(), password)
	}
	response, err := m.hooks.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("%s answers with status %d", request.URL.Host, response.StatusCode)
	}
	return nil
}

var errNoDevice = errors.New("no administrator has turned notifications on, " +
	"at /account/notifications")

// pushToAdministrators queues a push notification for every enabled administrator. The notifier
// handles retries.
func (m *Monitor) pushToAdministrators(ctx context.Context, what Message) error {
	accounts, err := m.Store.Accounts(ctx)
	if err != nil {
		return err
	}
	outcome := errNoDevice
	for _, a := range accounts {
		if !a.Admin || a.Disabled {
			continue
		}
		if devices, err := m.push.Subscriptions(ctx, a.ID); err != nil {
			return err
		} else if len(devices) > 0 {
			outcome = nil
			m.push.Notify(a.ID, notify.Notification{Title: web.Verbatim(what.title),
				Body: web.Verbatim(what.body), Path: "/admin/alerts", Tag: string(what.Topic) + " " + what.Finding})
		}
	}
	return outcome
}
