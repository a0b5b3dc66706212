package cluster

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"trivet/internal/feature/founding"
	"trivet/node/clock"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

const (
	// pathFounding takes the messages of package founding, which need no certificate.
	pathFounding = "/founding"
	// founderFile exists in DATA/cluster from the founding until a second node votes.
	founderFile = "founder"
	// settingReplacing has the cluster address of an evicted node, until another is a member there.
	settingReplacing = "cluster.replacing"
	// admissionLife is the lifetime of the invitation that an admitted newcomer gets.
	admissionLife = time.Hour
)

// sendFounding implements [founding.Transport].
func sendFounding(ctx context.Context, name string, request []byte) (answer []byte, err error) {
	anyServer := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true, // the messages are sealed with the cluster's secret
	}
	err = clusterAsk(ctx, anyServer, name, pathFounding, request, &answer)
	if unreachable, is := errors.AsType[*unreachableError](err); is {
		return nil, unreachable
	}
	return answer, err
}

func foundingHandler(answer func(context.Context, []byte) ([]byte, error)) http.Handler {
	return control.PeerHandler(func(r *http.Request, request []byte) ([]byte, error) {
		return answer(r.Context(), request)
	})
}

func (m *Membership) answerNewcomer(ctx context.Context, request []byte) ([]byte, error) {
	if m.Description == nil {
		return nil, errors.New("that node belongs to a cluster, but was not started with 'trivet start --members'")
	}
	if m.HasOldState() {
		return nil, errors.New("that node waits for the upgrade of its cluster; see 'trivet cluster status' there")
	}
	if !m.admitting.Load() {
		return nil, errors.New("that node is starting")
	}

	member := founding.Member{Description: m.Description, Send: sendFounding, Cluster: described{m}}
	return member.Answer(ctx, request)
}

// Gather begins to admit the newcomers of the description. On a node that has just founded the
// cluster it then waits until another votes, or ctx ends: before that, mail would have one copy.
func (m *Membership) Gather(ctx context.Context) {
	m.admitting.Store(true)

	dir := m.Dir.Cluster()
	if m.Description == nil || !dir.Has(founderFile) {
		return
	}

	m.Log.Info("waiting for a second node; mail services start afterwards")
	for !m.hasSecondVoter(ctx) {
		if !clock.Sleep(ctx, membershipUnsettled) {
			return
		}
	}

	if err := errors.Join(os.Remove(dir.Path(founderFile)), datadir.SyncDir(string(dir))); err != nil {
		m.Log.Warn("cannot record that the founding is complete", "error", err)
	}
}

func (m *Membership) hasSecondVoter(ctx context.Context) bool {
	members, err := m.Raft.Members(ctx)
	return err == nil && QuorumOf(members).Voters > 1
}

// described implements [founding.Cluster].
type described struct{ *Membership }

func (d described) Holders(ctx context.Context, name string) (nodes []string, removed bool, err error) {
	if err := d.ReadBarrier(ctx); err != nil {
		return nil, false, fmt.Errorf("it needs a majority to admit a node; if two nodes have lost their data, "+
			"run 'trivet cluster recover' on the third: %w", err)
	}

	// The configuration of a new cluster lacks the founder's address, at which the newcomer will look.
	if err := d.Raft.Advertise(ctx, d.address()); err != nil {
		return nil, false, replica.StorageError(err)
	}

	members, err := d.Raft.Members(ctx)
	if err != nil {
		return nil, false, replica.StorageError(err)
	}
	for _, member := range members {
		if strings.EqualFold(member.Address, name) {
			nodes = append(nodes, member.ID)
		}
	}

	var node string
	err = d.LoadSetting(ctx, settingRemovedAt(name), &node)
	return nodes, node != "", err
}

func (d described) Evict(ctx context.Context, node string) error {
	members, err := d.Raft.Members(ctx)
	if err != nil {
		return replica.StorageError(err)
	}

	index := slices.IndexFunc(members, func(m raft.Member) bool { return m.ID == node })
	if index < 0 {
		return nil // another member has evicted it
	}
	if members[index].InContact() { // the leader may resolve the name differently
		return fmt.Errorf("node %s has this name, and was in contact a moment ago", node)
	}
	if missing := withoutMajority(members, node); len(missing) > 0 {
		return fmt.Errorf("node %s cannot be replaced until %s is back", node, strings.Join(missing, ", "))
	}

	if err := d.SaveSetting(ctx, settingReplacing, members[index].Address); err != nil {
		return err
	}
	if err := d.awaitSuccessor(ctx, node, members[index].Address); err != nil {
		return err
	}
	if err := d.noteWiped(ctx, node, members[index].Address); err != nil {
		return err
	}
	if err := d.bar(ctx, node); err != nil {
		return err
	}
	if err := d.Raft.Remove(ctx, node); err != nil {
		return replica.StorageError(err)
	}

	report := d.forget(ctx, node, "", true) // its host name stays in use
	d.Log.Warn("removed a node that has lost its data; it joins again under a new ID", "node", node,
		"done", report.Cleared)
	return nil
}

func (d described) Invite(ctx context.Context) (string, error) {
	invitation, err := d.invite(ctx, InvitationRequest{Valid: admissionLife})
	return invitation.Token, err
}

// settingRemovedAt names the setting with the ID of the node that an administrator has removed at a
// cluster address. It is empty once another node has been invited there.
func settingRemovedAt(address string) string {
	name := "cluster.removed." + strings.ToLower(address)
	return name[:min(len(name), storage.MaxSettingName)]
}

// Replacing returns the cluster address of a node that has lost its data and is about to return, or "".
func (m *Membership) Replacing(ctx context.Context) (address string, err error) {
	err = m.LoadSetting(ctx, settingReplacing, &address)
	return address, err
}

// reclaimAddress forgets that an earlier node was evicted or removed at this member's address.
func (m *Membership) reclaimAddress(ctx context.Context) error {
	replacing, err := m.Replacing(ctx)
	if err == nil && strings.EqualFold(replacing, m.address()) {
		err = m.SaveSetting(ctx, settingReplacing, "")
	}
	if err != nil {
		return err
	}

	setting := settingRemovedAt(m.address())
	var removed string
	if err := m.LoadSetting(ctx, setting, &removed); err != nil || removed == "" || removed == m.ID() {
		return err
	}
	return m.SaveSetting(ctx, setting, "")
}
