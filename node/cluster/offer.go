package cluster

import (
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"trivet/egress"
	"trivet/node/config"
	"trivet/node/replica"
)

// inheritedKeys names the settings that should be the same on all nodes.
var inheritedKeys = []string{
	"heartbeat", "imap-message-limit", "max-message-size", "proxy-protocol", "virtual-address",
}

type offerRequest struct {
	Secret []byte `json:"secret"`
}

// offer describes the cluster to a machine that is about to join.
type offer struct {
	Listen   map[string]string `json:"listen"`   // the answering node's listeners for clients
	Settings map[string]string `json:"settings"` // its values of inheritedKeys
	Members  []string          `json:"members"`  // cluster addresses of the nodes that are ready
	From     string            `json:"from"`     // IP address from which the request came
}

// serveOffer answers the holder of an invitation, which stays unused.
func (m *Membership) serveOffer(r *http.Request, in offerRequest) (offer, error) {
	if err := m.checkInvited(r.Context(), in.Secret); err != nil {
		return offer{}, err
	}
	members, err := m.Raft.Members(r.Context())
	if err != nil {
		return offer{}, replica.StorageError(err)
	}
	o := offer{Listen: m.Listening().Addresses(), Settings: map[string]string{}}
	for name, address := range m.Settings.Listen {
		if strings.HasSuffix(address, ":0") { // any free port will do
			o.Listen[name] = address
		}
	}
	delete(o.Listen, config.ListenCluster)
	o.From, _, _ = net.SplitHostPort(r.RemoteAddr)
	for _, member := range members {
		if member.Ready {
			o.Members = append(o.Members, member.Address)
		}
	}
	for _, k := range m.Settings.Keys() {
		if slices.Contains(inheritedKeys, k.Name) {
			o.Settings[k.Name] = k.Value.String()
		}
	}
	return o, nil
}

// addresses returns where the members listen. A first node has its name in place of an address
// until the log has recorded one; the token has its address.
func (o offer) addresses(t Token) []string {
	if len(o.Members) == 1 && !strings.Contains(o.Members[0], ":") {
		return t.addresses
	}
	return o.Members
}

// apply copies the offered listeners and settings to s, except those that the operator has given.
func (o offer) apply(s *config.Settings, given func(key string) bool) error {
	for _, k := range s.Keys() {
		if value := o.Settings[k.Name]; value != "" && !given(k.Name) {
			if err := k.Value.Set(value); err != nil {
				return fmt.Errorf("the cluster's setting %s: %w", k.Name, err)
			}
		}
	}
	if given(config.KeyListen) {
		return nil
	}
	listen := config.ListenMap{config.ListenCluster: s.Listen[config.ListenCluster]}
	for name, address := range o.Listen {
		listen[name] = o.counterpart(address)
	}
	return s.Listen.Set(listen.String())
}

// counterpart returns the address on the joining machine for another node's listener. It has the
// same port, and is public only if the other is.
func (o offer) counterpart(address string) string {
	host, port, _ := net.SplitHostPort(address)
	ip, _ := netip.ParseAddr(host)
	from, _ := netip.ParseAddr(o.From)
	switch {
	case listensEverywhere(address), egress.IsPublic(ip):
		return ":" + port
	case !ip.IsLoopback() && from.IsValid() && !egress.IsPublic(from):
		return net.JoinHostPort(o.From, port)
	}
	return net.JoinHostPort("127.0.0.1", port)
}

// lacking returns the names of the offered listeners that listen does not have.
func (o offer) lacking(listen config.ListenMap) []string {
	names := slices.Sorted(maps.Keys(o.Listen))
	return slices.DeleteFunc(names, func(name string) bool { return listen[name] != "" })
}
