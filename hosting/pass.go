package hosting

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"trivet/auth"
	"trivet/storage"
)

// pass is a token that ties a webmail session to one environment. It is invalid elsewhere, and once
// the session has ended.
type pass struct{ account, session, expires int64 }

// seal signs a pass for a host name and a purpose.
func (e *environment) seal(ctx context.Context, p pass, host, purpose string) (string, error) {
	key, err := e.server.cfg.Node.LoginKey(ctx)
	if err != nil {
		return "", err
	}
	text := fmt.Sprintf("%d.%d.%d", p.account, p.session, p.expires)
	mac := hmac.New(sha256.New, key)
	if host != e.Hosts[0] { // a name under a wildcard may lead to somebody else's server
		fmt.Fprintln(mac, host)
	}
	fmt.Fprintln(mac, text, e.site.ID, e.Name, purpose)
	return fmt.Sprintf("%s.%x", text, mac.Sum(nil)), nil
}

// unseal verifies a sealed pass. It returns the zero pass if it is forged or expired.
func (v *Visit) unseal(ctx context.Context, sealed, purpose string) (p pass, err error) {
	_, _ = fmt.Sscanf(sealed, "%d.%d.%d.", &p.account, &p.session, &p.expires) // compared below
	genuine, err := v.seal(ctx, p, v.host, purpose)
	if err != nil || !hmac.Equal([]byte(genuine), []byte(sealed)) || p.expires < time.Now().Unix() {
		return pass{}, err
	}
	return p, nil
}

// enterByPass logs in the pass's account if its session is still valid.
func (v *Visit) enterByPass(ctx context.Context, p pass) error {
	cfg := &v.server.cfg
	sessions, err := cfg.Store.WebSessions(ctx, p.account)
	i := slices.IndexFunc(sessions, func(w storage.WebSession) bool { return w.ID == p.session })
	if i < 0 {
		return err
	}
	account, err := cfg.Store.Account(ctx, p.account)
	if err != nil || account.Disabled {
		return err
	}
	// A node without a quorum trusts no session, but still serves public content.
	who, err := cfg.Connections.Session(account, channel(v.Client, auth.ServiceSite), sessions[i])
	if err == nil {
		v.enter(account, who)
	}
	return nil
}
