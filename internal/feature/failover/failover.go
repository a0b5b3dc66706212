// Package failover holds the logic of the three ways in which clients reach a working node: the
// configurations of HAProxy and keepalived, and the policy for DNS records. node/internal/steering
// applies them to a cluster and has the feature.Part. The folder cmd has the commands.
package failover

// The names of the operations.
const (
	OpHAProxy    = "cluster.failover.haproxy"
	OpKeepalived = "cluster.failover.keepalived"
	OpDNS        = "cluster.failover.dns"
)

// HAProxyRequest is the request of [OpHAProxy].
type HAProxyRequest struct {
	Bind string `json:"bind" help:"IP address on which HAProxy listens; default: all"`
}

// KeepalivedRequest is the request of [OpKeepalived].
type KeepalivedRequest struct {
	Address   string `json:"address"`
	Interface string `json:"interface" help:"network interface for the address; default: the one in its network"`
}

// Recipe is the result of [OpHAProxy] and [OpKeepalived].
type Recipe struct {
	Configuration string   `json:"configuration"`
	Todo          []string `json:"todo"` // what else the administrator must do
}

// DNSRequest is the request of [OpDNS].
type DNSRequest struct {
	Apply bool `json:"apply" help:"publish the addresses of the ready nodes with a short TTL, and turn failover on"`
	TTL   int  `json:"ttl" help:"with --apply: the TTL in seconds; default: 60, or the provider's minimum"`
	Off   bool `json:"off" help:"withdraw no more addresses"`
}

// DNSStatus is the result of [OpDNS].
type DNSStatus struct {
	Name      string    `json:"name"`
	On        bool      `json:"on"`
	Addresses []Address `json:"addresses"`
	Todo      []string  `json:"todo"`
}

// Address describes an address that the service name has, or should have.
type Address struct {
	Type  string `json:"type"`
	Value string `json:"value"`
	TTL   int    `json:"ttl"`
	Node  string `json:"node"`  // empty if it is no node's
	State string `json:"state"` // published, withdrawn, missing, or unknown without a DNS provider
}
