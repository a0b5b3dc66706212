package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"trivet/dns"
	"trivet/internal/base/barrier"
	"trivet/internal/base/crypt"
	"trivet/internal/base/memo"
	"trivet/internal/base/memory"
	"trivet/internal/base/work"
	"trivet/internal/feature/encryption"
	"trivet/internal/feature/gate"
	"trivet/internal/node/policy"
	"trivet/internal/storage/dispatch"
	"trivet/node/clock"
	"trivet/node/config"
	"trivet/node/datadir"
	"trivet/raft"
	"trivet/storage"
)

// Replica is one copy of the replicated state, with what every part of a node needs to work on it.
// No field changes once the log is open.
type Replica struct {
	Config
	Now      func() time.Time // the wall clock
	Store    *storage.Store
	Raft     *raft.Node // nil until OpenLog
	Resolver *dns.Resolver
	Disk     *datadir.DiskSpace
	Gate     *gate.Gate
	Memory   *memory.Budget // for requests

	Dispatcher *dispatch.Dispatcher

	pending     map[string]*pendingListener
	names       nameCache
	policies    policy.Cache
	emptyTables memo.Cache[string, bool]
	reads       barrier.Group
	failpoint   func(site string) error
	servingSQL  atomic.Int64 // SQL requests from other nodes in progress
}

// Config configures a replica. The caller must hold the lock of Dir.
type Config struct {
	Dir       datadir.Dir
	Settings  config.Settings
	Listeners config.Listeners // those opened at the start; see [Replica.Listening]
	Log       *slog.Logger
	Version   string // of this binary
}

// Open opens the state for reading. Writes need [Replica.OpenLog] and [Replica.Attach].
func Open(c Config, observer storage.SQLObserver) (r *Replica, err error) {
	g := &gate.Gate{Clock: gate.NewClock(clock.New())}
	r = &Replica{Config: c, Gate: g, Now: g.Clock.Now, Disk: &datadir.DiskSpace{Path: string(c.Dir)}}
	// The log's index advances after the caches are reset, and the store's before.
	r.Dispatcher = dispatch.New(r.ReadBarrier, func() uint64 { return r.Raft.Status().Applied })
	r.pending = pendingListeners(c.Listeners)
	r.Memory = memory.New(int64(c.Settings.RequestMemory))
	if r.failpoint, err = parseFailpoints(os.Getenv(FailpointVariable)); err != nil {
		return nil, err
	}
	if r.Resolver, err = r.NewResolver(); err != nil {
		return nil, err
	}
	peers, err := c.Dir.Peers()
	if err != nil {
		return nil, err
	}
	r.Store, err = storage.Open(storage.Config{
		Dir:         string(c.Dir),
		Node:        r.ID(),
		Rebuilds:    c.Listeners[config.ListenCluster] != nil && len(peers) > 0,
		Logger:      c.Log,
		Failpoint:   r.failpoint,
		PackBytes:   int64(c.Settings.PackSize),
		SQL:         c.Settings.SQLLimits(),
		SQLObserver: observer,
		Now:         r.Now,
		Short:       r.diskLow,
		Filling:     r.diskFilling,
		MayExpire:   func() bool { return !g.Holds(work.Destructive) },
	})
	if err != nil {
		return r, err
	}
	g.Single = len(peers) == 0
	if err := r.loadGate(); err != nil {
		return nil, errors.Join(err, r.Store.Close())
	}
	return r, nil
}

// SalvageLog calls [raft.Salvage]. The log must not be open.
func (r *Replica) SalvageLog(ctx context.Context) (raft.Salvaged, error) {
	ahead, err := r.Store.Gate.LastIndex(ctx)
	if err != nil {
		return raft.Salvaged{}, err
	}
	return raft.Salvage(RaftConfig(r.Dir, r.Settings, r.Log, nil), stateMachine{r.Store.Machine()}, ahead)
}

// OpenLog opens the Raft log, which replays the entries that the state lacks. network adds the peer
// transport to the configuration.
func (r *Replica) OpenLog(network func(*raft.Config) error) (err error) {
	c := RaftConfig(r.Dir, r.Settings, r.Log, r.failpoint)
	c.Opening = r.Store.BeginEpoch
	if err := network(&c); err != nil {
		return err
	}

	opened := make(chan struct{})
	defer close(opened)
	if afterLoss := c.AfterLoss; afterLoss != nil {
		c.AfterLoss = func(ctx context.Context, behind uint64) error {
			<-opened // it uses r.Raft
			return afterLoss(ctx, behind)
		}
	}

	r.Raft, err = raft.Open(c, stateMachine{r.Store.Machine()})
	return err
}

// Attach routes the store's writes through the Raft log. observe is called with the duration and
// error of each write.
func (r *Replica) Attach(observe func(took time.Duration, err error)) {
	r.Store.SQLEngine().SetCluster(r.Raft)
	r.Store.Attach(minLevelLog{replicatedLog{node: r.Raft, retryFor: proposeTimeout, observe: observe}, r.Store.Level})
}

// Close stops the log, then the state under it.
func (r *Replica) Close() error {
	r.finishSQL()
	return errors.Join(r.Raft.Close(), r.Store.Close())
}

// RaftConfig returns the Raft configuration for a data directory, without a peer transport.
func RaftConfig(
	dir datadir.Dir, s config.Settings, log *slog.Logger, failpoint func(string) error,
) raft.Config {
	return raft.Config{
		Dir:           dir.Raft(),
		NodeID:        string(s.Node),
		Logger:        log,
		MinFreeBytes:  uint64(s.DiskReserve),
		FreesRoom:     storage.FreesRoom,
		LogBytes:      int64(s.LogKeep),
		SnapshotBytes: int64(s.LogSnapshot),
		SegmentBytes:  min(raft.DefaultSegmentBytes, int(s.LogSnapshot)),
		Cipher:        encryption.LogCipher(crypt.Current()),
		Failpoint:     failpoint,

		DiskTimeout:      time.Duration(s.DiskTimeout),
		HeartbeatTimeout: time.Duration(s.Heartbeat),
		LeaseTimeout:     lease(s),
	}
}

// lease returns how long a leader goes on without a majority. Each check of it wakes the process, so a node that
// starts without a cluster listener takes the longest that Raft allows, and keeps it until its next start. No read
// relies on the lease.
func lease(s config.Settings) time.Duration {
	heartbeat := time.Duration(s.Heartbeat)
	if s.Listen[config.ListenCluster] == "" {
		return heartbeat
	}

	// With one second, it must outlast a pause of 500 ms, 200 ms between two heartbeats, and their round trip.
	return heartbeat - min(heartbeat/5, 50*time.Millisecond)
}

// Effective returns the settings with the cluster's current policies. The caller must not change them.
func (r *Replica) Effective() *config.Settings { return r.policies.Effective(r.Store, &r.Settings) }

// ID returns this node's name in the cluster.
func (r *Replica) ID() string { return string(r.Settings.Node) }

// Leads reports whether this node is the leader.
func (r *Replica) Leads() bool {
	s := r.Raft.Status()
	return s.Role == raft.RoleLeader && s.Leader != "" // a leader that steps down first forgets its name
}

// Work runs background jobs on this node until ctx ends.
func (r *Replica) Work(ctx context.Context, jobs ...work.Job) {
	work.Worker{Leads: r.Leads, LeaderChanged: r.Raft.LeaderChanged, Held: r.Gate.Holds, Empty: r.isEmpty,
		Alone: r.Raft.Single, Log: r.Log}.Run(ctx, jobs...)
}

// AsLeader returns a step for [clock.Every] that runs do only on the leader, and at most once per
// pause of wall clock time.
func (r *Replica) AsLeader(pause time.Duration, do func(context.Context)) func(context.Context) {
	var last time.Time
	return func(ctx context.Context) {
		if now := r.Now(); r.Leads() && now.Sub(last).Abs() >= pause { // a clock may be set back
			last = now
			do(ctx)
		}
	}
}

// GetFromPeer sends a GET request to another node, and fails unless the status is 200. The caller
// closes the body.
func (r *Replica) GetFromPeer(ctx context.Context, id, path string) (*http.Response, error) {
	client := r.Raft.Client()
	if client == nil {
		return nil, errors.New("this node has no listener for other nodes")
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, r.Raft.PeerURL(id, path), nil)
	if err != nil {
		return nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		response.Body.Close()
		return nil, fmt.Errorf("node %s answers %s", id, response.Status)
	}
	return response, nil
}
