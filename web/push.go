package web

import (
	"cmp"
	"context"
	"encoding/base64"
	"html/template"
	"net/http"

	"trivet/internal/base/sidebar"
	"trivet/storage"
)

const pushPath = "/account/notifications"

// Pusher stores the Web Push subscriptions of browsers.
type Pusher interface {
	// PublicKey returns the key that browsers subscribe with, in base64url.
	PublicKey(ctx context.Context) (string, error)
	Subscriptions(ctx context.Context, account int64) ([]storage.PushSubscription, error)
	Subscribe(ctx context.Context, s storage.PushSubscription) error
	Unsubscribe(ctx context.Context, account int64, endpoint string) error
}

type pushPages struct {
	shell  *Shell
	pusher Pusher
	page   *template.Template
}

// MountPush adds the page that turns notifications on and off for a browser.
//
// A push notification is tried three times, and pending ones are lost when a node stops. A device gets at
// most three every two seconds.
func (s *Shell) MountPush(pusher Pusher) error {
	page := s.LazyPage(ownTemplates, "templates/push.html")
	p := pushPages{s, pusher, page}
	user := Access{Role: User, Body: maxLoginBody}
	s.AddSettings(sidebar.Account, sidebar.Link{Path: pushPath, Label: "push.title"})
	s.Mount("GET "+pushPath, user, p.show)
	s.Mount("POST "+pushPath, user, p.subscribe)
	s.Mount("POST "+pushPath+"/off", user, p.unsubscribe)
	return nil
}

// endpoint returns the push endpoint of the visitor's browser, or "" if it has not subscribed.
func (p pushPages) endpoint(ctx context.Context, v *Visit) (string, error) {
	all, err := p.pusher.Subscriptions(ctx, v.Account.ID)
	for _, s := range all {
		if s.Session == v.Session.ID {
			return s.Endpoint, nil
		}
	}
	return "", err
}

func (p pushPages) show(w http.ResponseWriter, r *http.Request, v *Visit) error {
	key, keyErr := p.pusher.PublicKey(r.Context())
	endpoint, err := p.endpoint(r.Context(), v)
	if err := cmp.Or(keyErr, err); err != nil {
		return err
	}

	data := struct {
		Key string
		On  bool
	}{key, endpoint != ""}

	return p.shell.Render(w, r, v, View{Title: "push.title", Page: p.page, Data: data,
		Narrow: true, Modules: []string{"push.js"}})
}

func (p pushPages) subscribe(w http.ResponseWriter, r *http.Request, v *Visit) error {
	key, keyErr := base64.RawURLEncoding.DecodeString(r.PostFormValue("p256dh"))
	secret, err := base64.RawURLEncoding.DecodeString(r.PostFormValue("auth"))
	if err := cmp.Or(keyErr, err); err != nil {
		return Refusal(storage.KindInvalid, "push.failed", err)
	}

	err = p.pusher.Subscribe(r.Context(), storage.PushSubscription{
		Account: v.Account.ID, Session: v.Session.ID,
		Endpoint: r.PostFormValue("endpoint"), PublicKey: key, Secret: secret,
	})
	if err != nil {
		return err
	}

	http.Redirect(w, r, pushPath, http.StatusSeeOther)
	return nil
}

func (p pushPages) unsubscribe(w http.ResponseWriter, r *http.Request, v *Visit) error {
	endpoint, err := p.endpoint(r.Context(), v)
	if endpoint != "" {
		err = p.pusher.Unsubscribe(r.Context(), v.Account.ID, endpoint)
	}
	if err != nil {
		return err
	}

	http.Redirect(w, r, pushPath, http.StatusSeeOther)
	return nil
}
