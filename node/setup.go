package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"time"

	"trivet/internal/node/policy"
	"trivet/node/certs"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
	"trivet/web"
)

// setupTimeout is how long a new node may take to be ready on a slow disk.
const setupTimeout = time.Minute

// FirstAdmin describes the first administrator. Token is the hash of the setup wizard's token; if
// it is zero, there is no wizard link.
type FirstAdmin struct {
	storage.NewAccount
	Token [sha256.Size]byte
}

// SetUp creates the first node of a cluster in an empty directory, whose lock the caller must hold.
// It sets the service name unless that is empty.
func SetUp(ctx context.Context, dir datadir.Dir, admin FirstAdmin, domain, service string, s config.Settings) error {
	first := initialData{admin: admin, domain: domain, service: service}
	first.policies, s = s.CutPolicies()

	return dir.Install(s, func(partial datadir.Dir) error { return bootstrapCluster(ctx, partial, first, s) })
}

// initialData holds the contents of a new cluster.
type initialData struct {
	admin    FirstAdmin
	domain   string
	service  string // the service name, if any
	settings string // a settings text, if any
	policies policy.Values
}

// bootstrapCluster bootstraps a single-node cluster, and creates the domain and its administrator.
func bootstrapCluster(ctx context.Context, dir datadir.Dir, first initialData, s config.Settings) error {
	log := slog.New(slog.DiscardHandler)
	if err := raft.Bootstrap(replica.RaftConfig(dir, s, log, nil)); err != nil {
		return err
	}

	n, err := openOffline(dir, s, log)
	if err != nil {
		return err
	}

	return errors.Join(n.initializeCluster(ctx, first), n.Close())
}

// initializeCluster fills the empty state of a new cluster.
func (n *Node) initializeCluster(ctx context.Context, first initialData) error {
	limited, cancel := context.WithTimeout(ctx, setupTimeout)
	defer cancel()

	if err := n.WaitReady(limited); err != nil {
		return err
	}
	if err := n.cluster.RaiseLevel(limited); err != nil {
		return err
	}

	if err := n.createInitialData(limited, first.admin, first.domain); err != nil {
		return err
	}
	if len(first.policies) > 0 {
		if err := n.SaveSetting(limited, policy.Setting, first.policies); err != nil {
			return err
		}
	}
	if first.service != "" {
		if _, err := n.cluster.SetName(limited, cluster.NameRequest{Name: first.service}); err != nil {
			return err
		}
	}
	if err := n.certs.Load(); err != nil || first.settings == "" {
		return err
	}
	return n.applySettings(ctx, first.settings) // a long text may take longer than setupTimeout
}

func (n *Node) createInitialData(ctx context.Context, admin FirstAdmin, domain string) error {
	if _, err := n.Store.CreateDomain(ctx, domain); err != nil {
		return err
	}
	if err := n.zones.EnsureDKIMKey(ctx, domain); err != nil {
		return err
	}

	account, err := n.Store.CreateAccount(ctx, admin.NewAccount)
	if err != nil {
		return err
	}

	wizard := storage.Pending{Hash: admin.Token, Purpose: storage.PendingSetup, Account: account.ID}
	if admin.Token != [sha256.Size]byte{} {
		if err := n.Store.PutPending(ctx, wizard, web.SetupLife); err != nil {
			return err
		}
	}

	if err := n.directory.AddOperators(ctx, domain, admin.Address); err != nil {
		return err
	}
	return errors.Join(n.cluster.EnsureShared(ctx), n.certs.EnsureSelfSigned(ctx))
}

// SaveSelfSigned writes the self-signed certificate to a file for clients to trust, and returns its
// path.
func (n *Node) SaveSelfSigned(ctx context.Context) (string, error) {
	value, err := n.Store.Setting(ctx, certs.SettingSelfSigned)
	if err != nil {
		return "", err
	}
	path := n.Dir.SelfSignedFile()
	return path, datadir.WriteFile(path, certs.PublicPEM(value))
}
