package replica

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

const settingNames = "service.names"

// Names holds the host names of the service as a whole, as opposed to those of its nodes.
type Names struct {
	Service string `json:"service_name"` // empty: each node gives clients its own name
	// Former lists earlier service names. They keep their pages, certificates and passkeys.
	Former []string `json:"former_names,omitempty"`
}

// All returns the service name, if there is one, and the former names.
func (n Names) All() []string {
	if n.Service == "" {
		return slices.Clone(n.Former)
	}
	return append([]string{n.Service}, n.Former...)
}

// nameCache spares requests and handshakes a read of the state.
type nameCache struct {
	loading sync.Mutex // keeps an older read from replacing a newer one
	last    atomic.Pointer[Names]
}

// LoadNames reads the names from the state, and remembers them for [Replica.Names].
func (r *Replica) LoadNames(ctx context.Context) (Names, error) {
	r.names.loading.Lock()
	defer r.names.loading.Unlock()
	var names Names
	if err := r.LoadSetting(ctx, settingNames, &names); err != nil {
		return Names{}, err
	}
	r.names.last.Store(&names)
	return names, nil
}

// SaveNames stores the names for all nodes.
func (r *Replica) SaveNames(ctx context.Context, names Names) error {
	if err := r.SaveSetting(ctx, settingNames, names); err != nil {
		return err
	}
	_, err := r.LoadNames(ctx)
	return err
}

// Names returns the names as they were last loaded. The caller must not change them.
func (r *Replica) Names() Names {
	if names := r.names.last.Load(); names != nil {
		return *names
	}
	return Names{}
}

// ServiceName returns the host name under which clients reach any node, or "" if none is set.
func (r *Replica) ServiceName() string { return r.Names().Service }

// PublicName returns the host name to give to clients: the service's, or else this node's.
func (r *Replica) PublicName() string {
	return cmp.Or(r.ServiceName(), strings.ToLower(r.Hostname()))
}

// HasName reports whether a lower-case name is this node's, the service's, or a former one of the
// service.
func (r *Replica) HasName(name string) bool {
	return strings.EqualFold(name, r.Hostname()) || slices.Contains(r.Names().All(), name)
}

// EverNamed reports whether the service has or has had a name.
func (r *Replica) EverNamed(ctx context.Context) (bool, error) {
	var names *Names
	err := r.LoadSetting(ctx, settingNames, &names)
	return names != nil, err
}
