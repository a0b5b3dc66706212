package cluster

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"slices"
	"time"

	"trivet/internal/base/work"
	"trivet/node/health"
)

const (
	// settingFormer names the setting with the cluster that the last recovery has left.
	settingFormer = "cluster.former"
	// The nodes of that cluster are looked for this often and this long. Their addresses may pass to strangers.
	formerInterval = 20 * time.Second
	formerLife     = 90 * 24 * time.Hour
)

// formerCluster identifies the nodes that a recovery has shut out.
type formerCluster struct {
	Authority [sha256.Size]byte
	Addresses []string
	Left      time.Time
}

// rememberFormer records the peers and the authority that a recovery is about to replace. It reads both from
// the files, which are deleted last, so it can be repeated.
func (m *Membership) rememberFormer(ctx context.Context) error {
	old := identity{node: m.ID()}
	peers, _ := m.Dir.Peers()
	if len(peers) == 0 || old.load(m.Dir) != nil || old.current.Load() == nil {
		return nil // damaged files must not prevent a recovery
	}

	authority := sha256.Sum256(old.current.Load().authority.Raw)
	return m.SaveSetting(ctx, settingFormer, formerCluster{authority, peers, m.Now()})
}

func (m *Membership) formerJob() work.Job {
	return work.Job{Name: "look for nodes of the former cluster", Effect: work.Requested, EveryNode: true,
		Every: formerInterval, Run: m.findFormer}
}

// findFormer notes the addresses at which a node of the former cluster answers.
func (m *Membership) findFormer(ctx context.Context) error {
	var former formerCluster
	if err := m.LoadSetting(ctx, settingFormer, &former); err != nil {
		return err
	}

	var running []string
	if m.Now().Sub(former.Left) < formerLife {
		running = slices.DeleteFunc(former.Addresses, func(address string) bool { return !former.runsAt(ctx, address) })
	}
	m.runningFormer.Store(&running)
	return nil
}

func (c formerCluster) runsAt(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()

	conn, err := (&tls.Dialer{Config: joinTLS(c.Authority)}).DialContext(ctx, "tcp", address)
	if err == nil {
		conn.Close()
	}
	return err == nil
}

// formerFindings reports that a recovery has left two clusters.
func (m *Membership) formerFindings(context.Context) []health.Finding {
	running := m.runningFormer.Load()
	if running == nil || len(*running) == 0 {
		return nil
	}
	return []health.Finding{{Check: health.Say("two-clusters"), Status: health.Fail,
		Found: health.Say("two-clusters-found", health.Listed(*running)), Advice: health.Say("two-clusters-advice")}}
}
