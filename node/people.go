package node

import (
	"trivet/web/sso"
)

func (n *Node) mountProvisioning() error {
	n.provision.Mount(n.shell, n.directory.Operations())
	return nil
}

func (n *Node) mountSignOn() error {
	return sso.Mount(n.shell, sso.Config{Providers: n.sso, Issuer: n.sso.Issuer, Store: n.Store,
		Now: n.Now, Barrier: n.ReadBarrier, Host: oauthHost{n}})
}
