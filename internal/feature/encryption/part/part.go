// Package part declares encryption at rest to the node: its policy, the change of the master key, and
// the findings on that key and on what is still plain.
package part

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"sync"

	"trivet/internal/base/crypt"
	"trivet/internal/feature"
	"trivet/internal/feature/encryption"
	"trivet/node/backups"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/raft"
)

const pathState = "/encryption"

type part struct {
	*replica.Replica
	backups      *backups.Scheduler
	savedAtStart encryption.Source // see [part.keySource]
}

// Feature declares the feature. The commands that convert a node work on its files, and need no operation.
func Feature(r *replica.Replica, scheduler *backups.Scheduler) feature.Part {
	p := part{r, scheduler, savedSource(r.Dir)}
	return feature.Part{
		Name:       "encryption",
		Operations: control.Merge(ShowPolicy.Bind(p.policy), Require.Bind(p.require), Rotate.Bind(p.rotate)),
		Reads:      []string{ShowPolicy.Name},
		Changes:    []string{Require.Name, Rotate.Name},
		Repairs:    []string{Rotate.Name},
		Peers:      map[string]http.Handler{pathState: http.HandlerFunc(serveState)},
		Findings: []feature.Check{
			{Topic: health.Encryption, Run: p.findings},
			{Topic: health.Encryption, Scope: feature.Machine, Run: p.checkKeyFile},
			{Topic: health.Encryption, Scope: feature.Machine, Slow: true, Run: p.checkKeyCommand},
			{Topic: health.Setup, Scope: feature.Machine, Run: p.checkDisk},
		},
		None: feature.Pages | feature.Jobs,
	}
}

func ownState() encryption.State {
	if crypt.On() {
		return encryption.On
	}
	return encryption.Off
}

func serveState(w http.ResponseWriter, _ *http.Request) {
	_ = json.NewEncoder(w).Encode(ownState()) // fails only if the other node is gone
}

// stateOf returns "" for a node that does not answer, which other checks report.
func (p part) stateOf(ctx context.Context, m raft.Member) (state encryption.State) {
	if !m.InContact() {
		return ""
	}

	response, err := p.GetFromPeer(ctx, m.ID, pathState)
	if err != nil {
		return ""
	}
	defer response.Body.Close()
	_ = json.NewDecoder(io.LimitReader(response.Body, 100)).Decode(&state) // leaves it empty
	return state
}

// nodesByState returns the sorted names of the nodes.
func (p part) nodesByState(ctx context.Context) map[encryption.State][]string {
	ctx, cancel := context.WithTimeout(ctx, 2*replica.StatusTimeout)
	defer cancel()
	members, _ := p.Raft.Members(ctx) // other checks report the error
	members = slices.DeleteFunc(members, func(m raft.Member) bool { return m.ID == p.ID() })
	states := make([]encryption.State, len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() { states[i] = p.stateOf(ctx, m) })
	}
	asking.Wait()
	nodes := map[encryption.State][]string{ownState(): {p.ID()}}
	for i, m := range members {
		nodes[states[i]] = append(nodes[states[i]], m.ID)
		slices.Sort(nodes[states[i]])
	}
	return nodes
}

func finding(status health.Status, found, advice health.Phrase) health.Finding {
	return health.Finding{ID: health.IDOf(advice, advice.Args...), Check: health.Say("encryption"), Status: status,
		Found: found, Advice: advice}
}

// findings is empty unless a node is encrypted, or the cluster requires encryption.
func (p part) findings(ctx context.Context) (found []health.Finding) {
	required, _ := p.policy(ctx, control.Nothing{}) // other checks report an unreadable state
	nodes := p.nodesByState(ctx)
	expected := len(nodes[encryption.On]) > 0 || required.Nodes

	switch plain := nodes[encryption.Off]; {
	case !expected:
	case len(plain) == 0:
		found = append(found, finding(health.OK, health.Say("encryption-nodes", health.Listed(nodes[encryption.On])), health.Phrase{}))
	default:
		f := finding(health.Warn, health.Say("encryption-plain", health.Listed(plain)), health.Say("encryption-nodes-advice"))
		if required.Nodes {
			f.Status = health.Fail
		}
		found = append(found, f)
	}

	if expected || required.Backups {
		found = append(found, p.checkBackups(ctx)...)
	}
	return found
}

// checkBackups reports the plain backups that are being made, and those that are left.
func (p part) checkBackups(ctx context.Context) (found []health.Finding) {
	status, statusErr := p.backups.Status(ctx)
	left, err := p.backups.PlainCopies(ctx)
	if cmp.Or(statusErr, err) != nil {
		return nil // the check of the backups reports it
	}

	if s := status.Schedule; s.Where != "" && len(s.Recipients) == 0 && !s.Plain {
		found = append(found, finding(health.Fail, health.Say("encryption-no-backups", s.Where), health.Say("encryption-schedule-advice")))
	}

	current := plainDestinations(status)
	if len(current) > 0 {
		found = append(found, finding(health.Warn, health.Say("encryption-plain-backups", health.Listed(current)),
			health.Say("encryption-backups-advice")))
	}

	for _, c := range left {
		what := health.Say("plain-left", c.Where, c.Backups)
		if c.Log {
			what = health.Say("plain-log-left", c.Where, c.Backups)
		}
		if !slices.Contains(current, c.Where) {
			found = append(found, finding(health.Warn, what, health.Say("plain-left-advice", c.Where)))
		}
	}
	return found
}

// checkDisk reports what a thief of this node's disk would get despite the encryption.
func (p part) checkDisk(context.Context) (found []health.Finding) {
	if !crypt.On() {
		return nil
	}

	if left := encryption.StillPlain(string(p.Dir)); len(left) > 0 {
		found = append(found, finding(health.Warn, health.Say("encryption-plain", health.Listed(left)), health.Say("encryption-files-advice")))
	}
	if source := p.keySource(); source.SharesDisk(string(p.Dir)) {
		found = append(found, finding(health.Warn, health.Say("encryption-key-beside", source.File), health.Say("encryption-key-advice")))
	}
	return found
}

// plainDestinations returns the places that have or get plain backups.
func plainDestinations(status backups.Status) (places []string) {
	if s := status.Schedule; s.Where != "" && len(s.Recipients) == 0 {
		places = append(places, s.Where)
	}
	if last := status.Last; last.Where != "" && len(last.Backup.Recipients) == 0 {
		places = append(places, last.Where)
	}
	slices.Sort(places)
	return slices.Compact(places)
}
