package cluster

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"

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
	Named    bool              `json:"named"`    // the service has a name

	Encrypted bool `json:"encrypted,omitempty"` // see [Membership.encrypted]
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
	o := offer{Listen: m.Listening().Addresses(), Settings: m.inheritedSettings(), Named: m.ServiceName() != ""}
	for name, address := range m.Settings.Listen {
		if portOf(address) == "0" { // any free port will do
			o.Listen[name] = address
		}
	}
	delete(o.Listen, config.ListenCluster)
	o.From, _, _ = net.SplitHostPort(r.RemoteAddr)
	o.Members = []string{m.address()} // the log may still have an earlier address, or none
	for _, member := range members {
		if member.Ready && member.ID != m.ID() {
			o.Members = append(o.Members, member.Address)
		}
	}

	o.Encrypted, err = m.encrypted(r.Context())
	return o, err
}

// inheritedSettings returns this node's values of inheritedKeys.
func (m *Membership) inheritedSettings() map[string]string {
	values := map[string]string{}
	for _, k := range m.Settings.Keys() {
		if slices.Contains(inheritedKeys, k.Name) {
			values[k.Name] = k.Value.String()
		}
	}
	return values
}

// inherit copies the cluster's values to s, except those that the operator has given.
func inherit(s *config.Settings, values map[string]string, given func(key string) bool) error {
	for _, k := range s.Keys() {
		if value := values[k.Name]; value != "" && !given(k.Name) {
			if err := k.Value.Set(value); err != nil {
				return fmt.Errorf("the cluster's setting %s: %w", k.Name, err)
			}
		}
	}
	return nil
}

// apply copies the offered listeners and settings to s, except those that the operator has given.
func (o offer) apply(s *config.Settings, given func(key string) bool) error {
	if err := inherit(s, o.Settings, given); err != nil {
		return err
	}
	if given(config.KeyListen) {
		return nil
	}
	return s.Listen.Set(o.listeners(s.Listen).String())
}

// listeners returns those of the joining node. Nodes that share a service name need equal ports.
// Otherwise the defaults stay, and further services are added if their ports are free.
func (o offer) listeners(defaults config.ListenMap) config.ListenMap {
	listen := maps.Clone(defaults)
	if o.Named {
		listen = config.ListenMap{config.ListenCluster: defaults[config.ListenCluster]}
	}
	for name, theirs := range o.Listen {
		address := o.counterpart(theirs)
		if o.Named || listen[name] == "" && isFree(address, defaults) {
			listen[name] = address
		}
	}
	return listen
}

// isFree reports whether neither a planned listener nor another program has the port of address.
func isFree(address string, planned config.ListenMap) bool {
	for _, other := range planned {
		if portOf(other) == portOf(address) {
			return false
		}
	}
	l, err := net.Listen("tcp", address)
	if err == nil {
		l.Close()
	}
	return !errors.Is(err, syscall.EADDRINUSE) // the server may have more rights than this command
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address) // the settings have checked it
	return port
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

// differences returns warnings about the offered services that clients would not find at listen.
func (o offer) differences(listen config.ListenMap) (warnings []string) {
	var lacking, moved []string
	for _, name := range slices.Sorted(maps.Keys(o.Listen)) {
		if listen[name] == "" {
			lacking = append(lacking, name)
		} else if portOf(listen[name]) != portOf(o.Listen[name]) {
			moved = append(moved, name)
		}
	}
	if len(lacking) > 0 {
		warnings = append(warnings, "unlike the others, this node will not serve "+strings.Join(lacking, ", "))
	}
	if len(moved) > 0 {
		warnings = append(warnings, "the others have different ports for "+strings.Join(moved, ", "))
	}
	return warnings
}
