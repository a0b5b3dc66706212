package cluster

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"trivet/auth"
	"trivet/internal/base/crypt"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/feature/founding"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/health"
	"trivet/node/pki"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
	"trivet/storage/engine"
)

// Membership manages this node's membership in the cluster and reports on the other nodes.
type Membership struct {
	*replica.Replica
	serving func() error // returns why the node is not serving, or nil

	// Certificates must be set before the node starts. It is not an argument of New because the
	// certificate manager depends on the membership.
	Certificates Certificates
	// Features clean up after a removed node.
	Features []feature.Part
	// Description, if not nil, admits the machines that have it too. It must be set before the node starts.
	Description *founding.Description
	// WantedName is the service name that the node was started with, if any. It is set like Description.
	WantedName string
	// ListenGiven reports that the node was started with listeners that replace those of node.toml.
	ListenGiven bool

	admitting atomic.Bool // set by Gather; the cluster port opens before the store can write
	identity  *identity
	opening   sync.Mutex // serialises the opening of listeners
	loginKey  []byte
	lastHosts atomic.Pointer[[]Host]

	runningFormer atomic.Pointer[[]string] // see findFormer
}

// Certificates gives access to the certificates that clients and other mail servers see.
type Certificates interface {
	// Standing returns the hash of the public key served for a name, and whether clients trust its
	// certificate.
	Standing(name string) (key string, trusted bool)
	// EnsureSelfSigned keeps the self-signed certificate valid for the names of all nodes.
	EnsureSelfSigned(ctx context.Context) error
}

// New returns the membership of a replica whose log is not open yet: see [Membership.Configure].
func New(r *replica.Replica, serving func() error) *Membership {
	return &Membership{Replica: r, serving: serving, identity: &identity{node: r.ID(), now: r.Now}}
}

// Names of replicated settings.
const (
	SettingAuthority    = "cluster.ca.cert"
	settingAuthorityKey = "cluster.ca.key"
	settingNode         = "cluster.node." // followed by the node's name
	settingLoginKey     = "login.key"
)

// Timing of the membership loop in Run.
const (
	membershipUnsettled = 200 * time.Millisecond // interval while work remains
	peersPoll           = 500 * time.Millisecond // how soon a single node notices its first peer
	membershipSettled   = 10 * time.Second
	membershipTimeout   = 5 * time.Second // for one round, or one request to another node
)

// nodeRecord holds what the state stores about a node in addition to the Raft configuration. It
// outlives the node's removal, so that names are never reused.
type nodeRecord struct {
	Key     []byte `json:"key,omitempty"` // SHA-256 of its public key
	Replica bool   `json:"replica,omitempty"`
	Removed bool   `json:"removed,omitempty"`
}

func (m *Membership) nodeRecord(ctx context.Context, id string) (nodeRecord, error) {
	var record nodeRecord
	value, err := m.Store.Setting(ctx, settingNode+id)
	if err == nil {
		err = json.Unmarshal(value, &record)
	}
	return record, err
}

func (m *Membership) setNodeRecord(ctx context.Context, id string, record nodeRecord) error {
	value, err := json.Marshal(record)
	if err != nil {
		return err
	}
	return m.Store.SetSetting(ctx, settingNode+id, value)
}

// barred reports whether a node was removed, as far as this node knows.
func (m *Membership) barred(id string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), membershipTimeout)
	defer cancel()
	record, err := m.nodeRecord(ctx, id)
	return err == nil && record.Removed
}

// authority returns the cluster's certificate authority; KindNotFound before it was made.
func (m *Membership) authority(ctx context.Context) (authority, error) {
	certificate, err := m.Store.Setting(ctx, SettingAuthority)
	if err != nil {
		return authority{}, err
	}
	key, err := m.Store.Setting(ctx, settingAuthorityKey)
	if err != nil {
		return authority{}, err
	}
	return parseAuthority(certificate, key)
}

// setAuthority replaces the authority. The certificate is written last, so a reader that sees it
// also sees its key.
func (m *Membership) setAuthority(ctx context.Context, a authority) error {
	key, err := x509.MarshalECPrivateKey(a.key)
	if err != nil {
		return err
	}
	if err := m.Store.SetSetting(ctx, settingAuthorityKey, key); err != nil {
		return err
	}
	return m.Store.SetSetting(ctx, SettingAuthority, a.certificate.Raw)
}

// EnsureShared creates the login key, this node's record and the certificate authority if they do
// not exist yet.
func (m *Membership) EnsureShared(ctx context.Context) error {
	if _, err := m.Store.Setting(ctx,
		settingLoginKey); storage.KindOf(err) == storage.KindNotFound {
		if err := m.Store.SetSetting(ctx, settingLoginKey, m.loginKey); err != nil {
			return err
		}
	}
	if err := os.Remove(m.Dir.SecretFile()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		// Earlier releases kept the login key in this file.
		return err
	}
	if _, err := m.nodeRecord(ctx, m.ID()); storage.KindOf(err) == storage.KindNotFound {
		if err := m.setNodeRecord(ctx, m.ID(), nodeRecord{}); err != nil {
			return err
		}
	}
	if _, err := m.authority(ctx); storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	a, err := newAuthority(m.Now())
	if err != nil {
		return err
	}
	return m.setAuthority(ctx, a)
}

// readLoginKey returns the key from which salts for nonexistent users are derived: the shared key,
// or a candidate for it if the state has none yet.
func (m *Membership) readLoginKey(ctx context.Context) ([]byte, error) {
	key, err := m.Store.Setting(ctx, settingLoginKey)
	if err == nil || storage.KindOf(err) != storage.KindNotFound {
		return key, err
	}
	key, err = crypt.ReadFile(m.Dir.SecretFile()) // where earlier releases kept it
	if errors.Is(err, fs.ErrNotExist) {
		return auth.NewSecret(), nil
	}
	if err != nil {
		return nil, fmt.Errorf("login key: %w", err)
	}
	return key, nil
}

// ReadSharedLoginKey reads the login key again, because the state may have been replaced by another
// node's. It falls back to this node's candidate.
func (m *Membership) ReadSharedLoginKey(ctx context.Context) ([]byte, error) {
	key, err := m.Store.Setting(ctx, settingLoginKey)
	if storage.KindOf(err) == storage.KindNotFound {
		return m.loginKey, nil
	}
	return key, err
}

// renewCertificate renews this node's cluster certificate if it is due.
func (m *Membership) renewCertificate(ctx context.Context) error {
	now := m.Now()
	if !m.identity.due(now) {
		return nil
	}
	a, err := m.authority(ctx)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil // not caught up yet, or no authority was created yet
	}
	if err != nil {
		return err
	}
	if err := m.identity.renew(a, m.Dir, now); err != nil {
		return err
	}
	m.Log.Info("this node has a new certificate", "until",
		m.identity.current.Load().certificate.NotAfter)
	return nil
}

// Run keeps this node's published details, its list of peers and its certificate up to date until
// ctx ends. The first node that joins starts a round early.
func (m *Membership) Run(ctx context.Context) {
	for ctx.Err() == nil {
		single := m.Raft.Single()
		due, pause := time.Now(), membershipUnsettled
		if m.SettleOnce(ctx) {
			due, pause = due.Add(membershipSettled), work.Slow(peersPoll, !m.listens())
		}
		for work.Rest(ctx, pause) {
			if time.Now().After(due) || m.Raft.Single() != single {
				break
			}
		}
		if err := m.recordFirstPeers(ctx); err != nil {
			m.Log.Warn("cannot save the list of peers", "error", err)
		}
	}
}

// recordFirstPeers saves the members that have joined a single node since the last round. Without
// them, the offline commands would take the stopped node for the only one.
func (m *Membership) recordFirstPeers(ctx context.Context) error {
	peers, err := m.Dir.Peers()
	if err != nil || len(peers) > 0 || m.Raft.Single() {
		return err
	}
	members, err := m.Raft.Members(ctx) // this node's own view, once ctx has ended
	if err != nil {
		return err
	}
	return m.Dir.WritePeers(members, m.ID())
}

// SettleOnce performs one round of Run, and reports whether no work remains.
func (m *Membership) SettleOnce(ctx context.Context) bool {
	look, cancel := context.WithTimeout(ctx, membershipTimeout)
	defer cancel()
	if err := m.settle(look); err != nil {
		m.Log.Debug("cluster membership is not up to date yet", "error", err)
		return false
	}
	return true
}

// settle performs one round of Run. It returns nil if no work remains.
func (m *Membership) settle(ctx context.Context) error {
	if m.listens() {
		if err := m.renewCertificate(ctx); err != nil {
			m.Log.Warn("cannot renew this node's certificate; will retry", "error", err)
		}
	}
	if err := m.Raft.Ready(); err != nil {
		return err
	}
	raised := m.RaiseLevel(ctx)
	if m.Store.Level() < engine.MinLevel {
		return errLevelWaits
	}
	if m.Leads() {
		// Catch up first, or a setting that is committed but not yet applied would look missing.
		if _, err := m.Raft.ReadIndex(ctx); err != nil {
			return err
		}
		if err := errors.Join(m.EnsureShared(ctx),
			m.Certificates.EnsureSelfSigned(ctx)); err != nil {
			return err
		}
	}
	if _, err := m.LoadNames(ctx); err != nil {
		return err
	}
	m.adoptName(ctx)
	if err := m.refreshHosts(ctx); err != nil {
		return err
	}
	if !m.listens() {
		return raised
	}
	members, err := m.Raft.Members(ctx)
	if err != nil {
		return err
	}
	m.Store.SetRebuilds(len(members) > 1)
	id := m.ID()
	if !slices.ContainsFunc(members, func(member raft.Member) bool { return member.ID == id }) {
		m.Log.Warn("this node is not a member of its cluster: it was removed; stop it, " +
			"and join again with an empty data directory")
		return nil
	}
	if err := m.Dir.WritePeers(members, id); err != nil {
		return err
	}
	if err := errors.Join(m.succeed(ctx), m.reclaimAddress(ctx)); err != nil {
		return err
	}
	if m.Dir.Joining() {
		if err := m.Dir.EndJoining(); err != nil {
			return err
		}
	}
	return raised
}

// Configure loads what the node needs from the state at its start, and adds the peer transport to
// the Raft configuration. A node without a cluster listener gets the transport too, unless it is
// offline, so that it can open the listener later.
func (m *Membership) Configure(to *raft.Config) (err error) {
	ctx := context.Background()
	if m.loginKey, err = m.readLoginKey(ctx); err == nil {
		_, err = m.LoadNames(ctx)
	}
	if err != nil && m.Store.Damaged() == nil {
		return err
	}
	to.AfterLoss = m.leap
	listener := m.ToServe()[config.ListenCluster]
	if listener == nil {
		return nil
	}
	to.Address = m.ID() // as in the configuration of a new cluster
	if m.listens() {
		to.Address = m.address()
		if err := m.loadCredentials(ctx); err != nil {
			return err
		}
	}
	peers, err := m.Dir.Peers()
	if err != nil {
		return err
	}
	to.Barred = m.barred
	to.Version, to.Level = m.Version, storage.Level
	to.Listener = listener
	to.ServerTLS, to.ClientTLS = m.identity.serverTLS, m.identity.clientTLS
	to.Joining, to.Peers, to.Replica = m.Dir.Joining(), m.withDescribed(peers), m.Dir.Replica()
	to.Hosts = m.hostAddresses
	to.Public = map[string]http.Handler{
		pathJoin:     control.PeerHandler(m.admit),
		pathOffer:    control.PeerHandler(m.serveOffer),
		pathCallBack: control.PeerHandler(m.callBack),
		pathFounding: foundingHandler(m.answerNewcomer),
	}
	return nil
}

// loadCredentials reads this node's certificate, and issues one if it is missing or due.
func (m *Membership) loadCredentials(ctx context.Context) error {
	if err := m.identity.load(m.Dir); err != nil {
		return err
	}
	if err := m.renewCertificate(ctx); err != nil && m.Store.Damaged() == nil {
		return err
	}
	return nil
}

// ResetAuthority replaces the certificate authority, which invalidates the certificates of all
// nodes, and deletes the local cluster files.
func (m *Membership) ResetAuthority(ctx context.Context) error {
	if err := m.rememberFormer(ctx); err != nil {
		return err
	}
	a, err := newAuthority(time.Now())
	if err != nil {
		return err
	}
	if err := m.setAuthority(ctx, a); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(string(m.Dir.Cluster())), datadir.SyncDir(string(m.Dir)))
}

// Operations returns the control operations for cluster membership.
func (m *Membership) Operations() map[string]control.Operation {
	return map[string]control.Operation{
		"status":            control.Op(m.Status),
		"cluster.invite":    control.Op(m.invite),
		"cluster.listen":    control.Op(m.listen),
		"cluster.name":      control.Op(m.SetName),
		"cluster.name.show": control.Op(m.showName),
		"cluster.remove":    control.Op(m.removeNode),
		"cluster.transfer":  control.Op(m.transfer),
		"cluster.skip":      control.Op(m.skipEntry),
		"cluster.trust":     control.Op(m.trustCopies),
	}
}

// Created returns when the cluster was created, restored or recovered, which is when its authority
// was generated.
func (m *Membership) Created(ctx context.Context) time.Time {
	a, err := m.authority(ctx)
	if err != nil {
		return m.Now() // other checks report an unreadable state
	}
	return a.certificate.NotBefore.Add(pki.ClockAllowance)
}

// Feature declares the membership of the cluster.
func (m *Membership) Feature() feature.Part {
	return feature.Part{
		Name:       "cluster",
		Operations: m.Operations(),
		Reads:      []string{"cluster.name.show", "status"},
		Changes: []string{
			"cluster.invite", "cluster.listen", "cluster.name", "cluster.remove", "cluster.skip",
			"cluster.transfer", "cluster.trust",
		},
		Once:    []string{"cluster.invite", "cluster.remove"},
		Repairs: []string{"cluster.listen", "cluster.skip", "cluster.transfer", "cluster.trust"},
		Peers:   m.PeerHandlers(),
		Jobs: func() []work.Job {
			return append(feature.Loop("publish this node's details", work.Internal, m.Run)(), m.formerJob())
		},
		EarlyJobs: feature.Loop("follow the service name", work.Internal, m.followName),
		Findings: []feature.Check{
			{Topic: health.Node, Scope: feature.Machine, Run: m.addressFindings},
			{Topic: health.Node, Run: m.formerFindings},
			{Topic: health.Disk, Run: m.wipedFindings},
			{Topic: health.Setup, Scope: feature.Machine, Run: m.descriptionFindings},
		},
		None: feature.Pages,
	}
}
