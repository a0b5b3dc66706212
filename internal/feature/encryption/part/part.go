// Package part declares encryption at rest to the node: doctor names what is still plain.
package part

import (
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
	"trivet/node/config"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/raft"
)

const (
	pathState = "/encryption"
	// firstLevel is the feature level of the first release that can encrypt.
	firstLevel = 12
)

type part struct {
	*replica.Replica
	backups *backups.Scheduler
}

// Feature declares the feature. Its commands work on the files, and need no operation.
func Feature(r *replica.Replica, scheduler *backups.Scheduler) feature.Part {
	p := part{r, scheduler}
	return feature.Part{
		Name:     "encryption",
		Peers:    map[string]http.Handler{pathState: http.HandlerFunc(serveState)},
		Findings: p.findings,
		None:     feature.Operations | feature.Pages | feature.Jobs,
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
	if m.Level > 0 && m.Level < firstLevel {
		return encryption.Off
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

// findings is empty unless a node is encrypted.
func (p part) findings(ctx context.Context) (found []health.Finding) {
	nodes := p.nodesByState(ctx)
	if len(nodes[encryption.On]) == 0 {
		return nil
	}
	add := func(status health.Status, observed, advice health.Phrase) {
		found = append(found, health.Finding{Check: health.Say("encryption"), Status: status,
			Found: observed, Advice: advice})
	}
	if plain := nodes[encryption.Off]; len(plain) > 0 {
		add(health.Warn, health.Say("encryption-plain", health.Listed(plain)),
			health.Say("encryption-nodes-advice"))
	} else {
		add(health.OK, health.Say("encryption-nodes", health.Listed(nodes[encryption.On])), health.Phrase{})
	}
	if left := encryption.StillPlain(string(p.Dir)); len(left) > 0 {
		add(health.Warn, health.Say("encryption-plain", health.Listed(left)), health.Say("encryption-files-advice"))
	}
	if source := p.keySource(); source.SharesDisk(string(p.Dir)) {
		add(health.Warn, health.Say("encryption-key-beside", source.File), health.Say("encryption-key-advice"))
	}
	status, err := p.backups.Status(ctx)
	if err != nil {
		return found // the check of the backups reports it
	}
	if s := status.Schedule; s.Where != "" && len(s.Recipients) == 0 && !s.Plain {
		add(health.Fail, health.Say("encryption-no-backups", s.Where), health.Say("encryption-schedule-advice"))
	}
	if plain := p.plainDestinations(ctx, status); len(plain) > 0 {
		add(health.Warn, health.Say("encryption-plain-backups", health.Listed(plain)),
			health.Say("encryption-backups-advice"))
	}
	return found
}

// keySource prefers node.toml, which names a master key that has changed since the start.
func (p part) keySource() encryption.Source {
	s := config.Default()
	if s.ReadFile(p.Dir.SettingsFile()) != nil || s.EncryptionKeyFile+s.EncryptionKeyCommand == "" {
		s = p.Settings
	}
	return encryption.Source{File: s.EncryptionKeyFile, Command: s.EncryptionKeyCommand}
}

// plainDestinations returns the places that have or get plain backups.
func (p part) plainDestinations(ctx context.Context, status backups.Status) (places []string) {
	if s := status.Schedule; s.Where != "" && len(s.Recipients) == 0 {
		places = append(places, s.Where)
	}
	if last := status.Last; last.Where != "" && len(last.Backup.Recipients) == 0 {
		places = append(places, last.Where)
	}
	slices.Sort(places)
	return slices.Compact(places)
}
