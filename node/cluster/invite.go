package cluster

import (
	"context"
	"crypto/sha256"
	"time"

	"trivet/node/config"
	"trivet/node/replica"
	"trivet/storage"
)

// InvitationRequest is the request of `trivet cluster invite`.
type InvitationRequest struct {
	Valid   time.Duration `json:"valid"`
	Replica bool          `json:"replica"`
}

// Invitation is the JSON output of `trivet cluster invite`.
type Invitation struct {
	Token   string    `json:"token"`
	Expires time.Time `json:"expires"`
	Replica bool      `json:"replica"`
	Command string    `json:"command"`

	Address     string   `json:"address"` // at which the other machine must reach this node
	Listener    Listener `json:"listener"`
	ServiceName string   `json:"service_name,omitempty"`
	Encrypted   bool     `json:"encrypted,omitempty"` // the new node should have a master key
}

// invite opens the cluster listener if necessary, and creates a join token. Only the hash of its
// secret is stored.
func (m *Membership) invite(ctx context.Context, in InvitationRequest) (Invitation, error) {
	const op = "invite a node"
	a, err := m.authority(ctx)
	if err != nil {
		return Invitation{}, &storage.Error{
			Op:   op,
			Kind: storage.KindUnavailable,
			Err:  err,
			Hint: "try again in a moment",
		}
	}
	listener, err := m.listenHere(ctx, ListenRequest{Name: config.ListenCluster})
	if err != nil {
		return Invitation{}, err
	}
	encrypted, err := m.encrypted(ctx)
	if err != nil {
		return Invitation{}, err
	}

	t := Token{authority: a.hash(), expires: m.Now().Add(in.Valid)}
	if t.addresses, err = m.memberAddresses(ctx); err != nil {
		return Invitation{}, replica.StorageError(err)
	}
	if t.secret, err = a.newSecret(); err != nil {
		return Invitation{}, err
	}
	if err := m.Store.CreateInvitation(ctx, sha256.Sum256(t.secret[:]), t.expires,
		in.Replica); err != nil {
		return Invitation{}, err
	}
	return Invitation{
		Token:   t.String(),
		Expires: t.expires.UTC().Truncate(time.Second),
		Replica: in.Replica,
		Command: "trivet cluster join " + t.String(),

		Address:     m.address(),
		Listener:    listener,
		ServiceName: m.ServiceName(),
		Encrypted:   encrypted,
	}, nil
}

// memberAddresses returns the members' cluster addresses, this node's first.
func (m *Membership) memberAddresses(ctx context.Context) ([]string, error) {
	members, err := m.Raft.Members(ctx)
	if err != nil {
		return nil, err
	}
	addresses := []string{m.address()}
	for _, member := range members {
		if member.ID != m.ID() && len(addresses) < maxAddresses &&
			len(member.Address) <= maxAddress {
			addresses = append(addresses, member.Address)
		}
	}
	return addresses, nil
}

// address returns the address at which other nodes reach this node. The node must have a cluster
// listener.
func (m *Membership) address() string {
	return m.Settings.AdvertisedAddress(m.Listening()[config.ListenCluster].Addr())
}
