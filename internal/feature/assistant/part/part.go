// Package part declares assistants: their route, operations and pages.
package part

import (
	"context"
	"net/http"

	"trivet/auth"
	"trivet/internal/auth/oauth"
	"trivet/internal/feature"
	"trivet/internal/feature/assistant"
	"trivet/internal/mail"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/node/sso"
	"trivet/storage"
)

type assistants struct {
	*replica.Replica
	sso *sso.Service
}

// Feature declares assistants.
func Feature(r *replica.Replica, signOn *sso.Service, mail *mail.Service, connections *auth.Connections) feature.Part {
	a := assistants{r, signOn}
	server := &assistant.Server{Store: r.Store, Mail: mail, Issuer: signOn.Issuer, Connections: connections,
		Memory: r.Memory, Log: r.Log, Version: r.Version, Barrier: r.ReadBarrier}

	return feature.Part{
		Name: "assistants",
		Operations: control.Merge(On.Bind(a.turnOn), Off.Bind(a.turnOff), Status.Bind(a.status),
			Add.Bind(a.add), List.Bind(a.list), Show.Bind(a.show), Remove.Bind(a.remove)),
		Reads:    []string{Status.Name, List.Name, Show.Name},
		Changes:  []string{On.Name, Off.Name, Add.Name, Remove.Name},
		Handlers: func() map[string]http.Handler { return map[string]http.Handler{oauth.MCPPath: server} },
		Pages:    a.mount,
		Data:     accountData,
		None:     feature.Findings | feature.Jobs, // doctor checks the issuer for all clients of OAuth
	}
}

var accountData = feature.Declare(feature.Data{
	Kind:      "assistant",
	Tables:    "assistant_call",
	List:      listItems,
	Views:     feature.Show(feature.Access, revokeItem),
	Lock:      feature.Harmless, // an assistant is a device, and a lock-out revokes all devices
	Removal:   feature.Final,
	Departure: feature.Ends,
	Restore:   feature.OmitAccess,
})

func listItems(ctx context.Context, s *storage.Store, account storage.Account) (items []feature.Item, _ error) {
	all, err := assistant.List(ctx, s, account)
	for _, a := range all {
		items = append(items, feature.Item{Name: a.Name, Detail: a.Reads(), Value: a.ID})
	}
	return items, err
}

func revokeItem(ctx context.Context, s *storage.Store, account storage.Account, item feature.Item) error {
	_, err := s.Identities.RevokeDevices(ctx, account.ID, item.Value.(int64))
	return err
}
