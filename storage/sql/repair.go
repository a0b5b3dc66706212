package sql

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"trivet/storage/engine"
)

// Copies gives access to other nodes' copies of databases.
type Copies interface {
	// Others lists the other nodes and reports whether this node leads.
	Others(ctx context.Context) (others []CopyHolder, leads bool, err error)
	// Ask returns the output of [engine.Engine.SendDatabase] on node, once that node has applied
	// the given log index.
	Ask(ctx context.Context, node string, id int64, applied uint64) (io.ReadCloser, error)
}

// CopyHolder is another node.
type CopyHolder struct {
	Node  string
	Votes bool
}

// Behind returns a channel that signals when [Store.MendDatabases] may have work.
func (s *Store) Behind() <-chan struct{} { return s.behind.Changed() }

// MendDatabases replaces each local database copy that failed to apply a change with another node's
// copy. If no node has one and this node leads, it quarantines the database. settled is false if
// any copy is still behind.
//
// A copy that is behind needs no log entries, so the log may be truncated meanwhile. Its marker file
// is removed only once the new file and the state are durable.
func (s *Store) MendDatabases(ctx context.Context, from Copies) (settled bool) {
	settled = true
	for id := range s.engine.Machine().BehindCopies() {
		whole, err := s.repairDatabase(ctx, from, id)
		if err != nil {
			s.engine.Logger().Warn(
				"this node has no current copy of a database yet; will retry",
				"database", id, "error", err)
		}
		settled = settled && whole
	}
	return settled
}

// repairDatabase does the work of [Store.MendDatabases] for one database, and reports whether the local
// copy is current afterwards. It proposes a quarantine only if every voter has answered.
func (s *Store) repairDatabase(ctx context.Context, from Copies, id int64) (whole bool, err error) {
	whole, best, known, err := s.engine.Machine().Rejoin(id)
	if whole || err != nil {
		return whole, err
	}

	reason := best.Reason
	others, leads, err := from.Others(ctx)
	if err != nil {
		return false, err
	}

	var unreachable error // a voting member may have a copy
	for _, o := range others {
		head, err := s.askForCopy(ctx, from, o.Node, id, known.Changed)
		switch {
		case err != nil && o.Votes:
			unreachable = errors.Join(unreachable, fmt.Errorf("node %s: %w", o.Node, err))
		case err != nil:
		case head.Whole:
			whole, _, _, err = s.engine.Machine().Rejoin(id)
			return whole, err
		case head.Index > best.Index:
			best = engine.BehindCopy{Version: head.Version, Index: head.Index, Pages: head.Pages}
		}
	}

	// A node that already has the latest version detects that itself.
	hasLatest := best.Index == known.Changed
	alreadyLost := known.Quarantined && best.Index == 0
	if unreachable != nil || !leads || hasLatest || alreadyLost {
		return false, unreachable
	}

	if best.Index == 0 {
		reason += "; no node has a copy that can be read"
	}

	s.engine.Logger().Error("no node could apply the last change of a database: it is quarantined",
		"database", id, "version", best.Version, "reason", reason)
	return false, s.engine.Decide(ctx, kindQuarantineDatabase,
		quarantineDatabase{ID: id, Changed: known.Changed,
			Was: best.Index, Version: best.Version, Pages: best.Pages, Reason: reason})
}

// askForCopy requests a database from one node and installs the copy if it is current.
func (s *Store) askForCopy(ctx context.Context, from Copies, node string, id int64,
	applied uint64) (head engine.CopyHead, err error) {
	answer, err := from.Ask(ctx, node, id, applied)
	if err != nil {
		return head, err
	}
	defer answer.Close()

	in := bufio.NewReader(answer)
	line, err := in.ReadSlice('\n')
	if err != nil {
		return head, err
	}
	if err := json.Unmarshal(line, &head); err != nil || !head.Whole {
		return head, err
	}
	return head, s.engine.Machine().TakeCopy(id, in)
}
