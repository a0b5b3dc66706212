package outbound

import (
	"context"
	"strings"

	"trivet/node/control"
	"trivet/storage"
)

// NewRoute is the request of 'route set'. The password is never returned.
type NewRoute struct {
	storage.QueueRoute
	Password string `json:"password,omitempty"`
}

func (s *Sender) setRoute(ctx context.Context, in NewRoute) (storage.QueueRoute, error) {
	route := in.QueueRoute
	if route.Password = in.Password; route.User != "" && route.Password == "" {
		var err error
		if route.Password, err = s.storedPassword(ctx, route); err != nil {
			return in.QueueRoute, err
		}
	}
	return in.QueueRoute, s.Store.SetRoute(ctx, route)
}

// storedPassword returns the existing route's password if its user and host are unchanged.
func (s *Sender) storedPassword(ctx context.Context, r storage.QueueRoute) (string, error) {
	domain := strings.ToLower(r.Domain)
	before, err := s.Store.RouteFor(ctx, domain)
	if r.Sender {
		before, err = s.Store.SenderRouteFor(ctx, domain, "")
	}
	if before == nil || before.User != r.User || !strings.EqualFold(before.Host, r.Host) {
		return "", err
	}
	return before.Password, err
}

// OldRoute is the request of 'route remove'.
type OldRoute struct {
	Name   string `json:"name"`
	Sender bool   `json:"sender,omitempty"`
}

func (s *Sender) removeRoute(ctx context.Context, in OldRoute) (control.Removed, error) {
	return control.Removed{Removed: in.Name}, s.Store.RemoveRoute(ctx, in.Name, in.Sender)
}
