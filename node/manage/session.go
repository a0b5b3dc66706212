package manage

import (
	"context"
	"time"

	"trivet/node/control"
)

// WebSession is a browser that is logged in.
type WebSession struct {
	ID      int64     `json:"id"`
	Remote  string    `json:"remote"` // IP address of the last use
	Client  string    `json:"client"` // the browser's description of itself
	Created time.Time `json:"created"`
	Used    time.Time `json:"used"`
}

// SessionEnded identifies the web session to end. An ID of 0 means all sessions of the account.
type SessionEnded struct {
	Address string `json:"address"`
	ID      int64  `json:"id,omitempty"`
}

func (d *Directory) sessionOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"session.list": control.Op(d.listSessions),
		"session.end":  control.Op(d.endSession),
	}
}

func (d *Directory) listSessions(ctx context.Context, in control.Named) ([]WebSession, error) {
	account, err := d.Store.AccountByAddress(ctx, in.Name)
	if err != nil {
		return nil, err
	}
	sessions, err := d.Store.WebSessions(ctx, account.ID)
	out := make([]WebSession, len(sessions))
	for i, s := range sessions {
		out[i] = WebSession{s.ID, s.Address, s.Client, s.Created, s.Used}
	}
	return out, err
}

func (d *Directory) endSession(ctx context.Context, in SessionEnded) (SessionEnded, error) {
	account, err := d.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return in, err
	}
	in.Address = account.Address
	if in.ID == 0 {
		return in, d.endWebSessions(ctx, account.ID)
	}
	return in, d.Store.EndWebSession(ctx, account.ID, in.ID)
}
