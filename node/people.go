package node

import (
	"context"

	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
	assistantpart "trivet/internal/feature/assistant/part"
	"trivet/node/control"
	"trivet/web/sso"
)

func (n *Node) mountProvisioning() error {
	n.provision.Mount(n.shell, n.operations())
	return nil
}

func (n *Node) mountSignOn() error {
	return sso.Mount(n.shell, sso.Config{Providers: n.sso, Issuer: n.sso.Issuer, Store: n.Store,
		Now: n.Now, Barrier: n.ReadBarrier, Host: oauthHost{n}, Assistants: assistantpart.NewConsent(n.shell, n.Store)})
}

func (n *Node) accountsFeature() feature.Part {
	lock := func(ctx context.Context, address string) (held, scheduled int, _ error) {
		locked, err := n.access.Lock(ctx, control.Named{Name: address})
		return locked.Held, locked.Scheduled, err
	}
	return accountpart.Accounts{Replica: n.Replica, Mail: n.mail, Calendars: n.calendars.Service, Lock: lock,
		Forms: n.directory.FormsFor}.Feature()
}
