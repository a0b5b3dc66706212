package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/node/clock"
	"trivet/node/datadir"
	"trivet/raft"
	"trivet/storage/engine"
)

// migratedFile exists in DATA/cluster once a release after [engine.MinRelease] has opened a member's state. It
// spares reading the level, for which SQLite would have to write to the files of a killed node.
const migratedFile = "migrated"

// releaseTimeout is how long a member has to tell its release.
const releaseTimeout = 2 * time.Second

// RefuseOldMembers must precede opening the state in dir, which migrates it for good. It returns an error if
// that has not happened yet, and a member runs a release before [engine.MinRelease]. It changes no file.
func RefuseOldMembers(ctx context.Context, dir datadir.Dir, node string) error {
	peers, err := dir.Peers()
	if err != nil || len(peers) == 0 || dir.Cluster().Has(migratedFile) {
		return err
	}

	own := &identity{node: node, now: clock.New()}
	if err := own.load(dir); err != nil {
		return err
	}

	old := oldMembers(ctx, own, peers)
	if len(old) == 0 {
		return ctx.Err()
	}
	return fmt.Errorf("this release cannot run beside one before %s, but %s. The data in %s is unchanged. "+
		"Stop all nodes, install this release on each, and start them; or return to this node's former release, "+
		"and upgrade node by node to %[1]s first", engine.MinRelease, strings.Join(old, ", and "), dir)
}

// NoteMigration records that the state in dir is about to be opened, after which the former release is no way back.
func NoteMigration(dir datadir.Dir) error {
	peers, err := dir.Peers()
	if err != nil || len(peers) == 0 || dir.Cluster().Has(migratedFile) {
		return err
	}
	return datadir.WriteFile(dir.Cluster().Path(migratedFile), nil)
}

// oldMembers describes the members at some addresses that run a release before [engine.MinRelease].
func oldMembers(ctx context.Context, own *identity, addresses []string) []string {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()

	old := make([]string, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() {
			member, err := raft.AskRelease(ctx, raft.Config{ClientTLS: own.clientTLS}, address)
			if err == nil && member.Level < engine.MinLevel { // one that is stopped is the usual case
				old[i] = describeRelease(member)
			}
		})
	}

	asking.Wait()
	return slices.DeleteFunc(old, func(description string) bool { return description == "" })
}
