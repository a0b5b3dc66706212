package zone

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strings"
	"time"

	"trivet/node/clock"
	"trivet/node/cluster"
	"trivet/node/internal/dnsprovider"
	"trivet/storage"
)

const (
	// publishFolder has the publishState of each domain, among the certificate files.
	publishFolder = "dns/domains/"
	// publishTimeout limits one change of a domain's records.
	publishTimeout = 2 * time.Minute
	// lockLife also covers reverting a change that timed out, so the lock is never extended.
	lockLife = publishTimeout + time.Minute
	lockPoll = 200 * time.Millisecond
)

// publishState is the replicated state of a domain whose records are or were published.
type publishState struct {
	Domain string `json:"domain"`
	// Lineage identifies the cluster in which an administrator applied the plan. It is empty if
	// publishing is off. A restored or recovered state has another lineage and leaves the zone alone:
	// it may be a copy made for a trial, or know only keys that have since been withdrawn.
	Lineage    string `json:"lineage"`
	RotateDays int64  `json:"rotate_days"`
	// Owned are the records that Trivet added, or found exactly as it would add them. Only they are
	// removed without the administrator's word.
	Owned []dnsprovider.Record `json:"owned"`
	// Visible has the time since which all name servers answer with a next key, by selector.
	Visible map[string]time.Time `json:"visible,omitempty"`

	// The outcome of the last upkeep.
	Input    string    `json:"input"` // digest of the keys and the policy that it worked on
	Checked  time.Time `json:"checked"`
	Next     time.Time `json:"next"`
	Problem  string    `json:"problem,omitempty"`
	Waiting  bool      `json:"waiting,omitempty"` // Problem is that a key is not visible yet
	Failures int       `json:"failures,omitempty"`
}

func (s publishState) enabled() bool { return s.Lineage != "" }

// digest returns a short hash of texts.
func digest(texts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(texts, "\n")))
	return hex.EncodeToString(sum[:8])
}

// lineage identifies this cluster by its certificate authority, which a restore replaces.
func (z *Zones) lineage(ctx context.Context) (string, error) {
	authority, err := z.Store.Setting(ctx, cluster.SettingAuthority)
	return digest(string(authority)), err
}

// publishState returns the state of a domain, which has the defaults if it was never published.
func (z *Zones) publishState(ctx context.Context, domain string) (publishState, error) {
	state := publishState{Domain: domain, RotateDays: defaultRotateDays}
	value, err := z.Store.CertificateFile(ctx, publishFolder+domain)
	if err == nil {
		err = json.Unmarshal(value, &state)
	} else if storage.KindOf(err) == storage.KindNotFound {
		err = nil
	}
	return state, err
}

func (z *Zones) publishStates(ctx context.Context) ([]publishState, error) {
	files, err := z.Store.CertificateFiles(ctx, publishFolder)
	if err != nil {
		return nil, err
	}
	states := make([]publishState, len(files))
	for i, f := range files {
		if states[i], err = z.publishState(ctx, strings.TrimPrefix(f.Name, publishFolder)); err != nil {
			return nil, err
		}
	}
	return states, nil
}

// publisher changes the records of one domain under a cluster-wide lock.
type publisher struct {
	zones *Zones
	lock  storage.CertificateLock
	state publishState
}

// withPublisher calls do while it holds a domain's lock. Taking the lock is a write, so do reads
// the current state on any node.
func (z *Zones) withPublisher(
	ctx context.Context, domain string, do func(context.Context, *publisher) error,
) (err error) {
	p := &publisher{zones: z}
	for {
		p.lock, err = z.Store.LockCertificates(ctx, publishFolder+domain, z.ID(), lockLife)
		if err == nil {
			break
		}
		if storage.KindOf(err) != storage.KindExists || !clock.Sleep(ctx, lockPoll) {
			return err
		}
	}
	defer func() {
		if err := z.Store.UnlockCertificates(context.WithoutCancel(ctx), p.lock); err != nil {
			z.Log.Info("cannot release a lock; it will expire", "lock", p.lock.Name, "error", err)
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	if p.state, err = z.publishState(ctx, domain); err != nil {
		return err
	}
	return do(ctx, p)
}

// save stores the state, also after a timeout, unless the lock was lost.
func (p *publisher) save(ctx context.Context) error {
	value, err := json.Marshal(p.state)
	if err != nil {
		return err
	}
	return p.zones.Store.PutCertificateFile(context.WithoutCancel(ctx),
		publishFolder+p.state.Domain, value, []storage.CertificateLock{p.lock})
}
