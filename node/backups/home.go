package backups

import (
	"context"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"trivet/internal/base/work"
	"trivet/node/control"
	"trivet/node/health"
)

// The leader writes the scheduled backups, unless their directory is on one node's own disk, as when a single
// server has grown to three. That node is then their home, and writes them whichever node leads.
//
// Each node that finds the directory's marker lists itself as having it, and stays listed. So a shared
// directory whose mount has failed on two nodes does not pass for the third one's own disk.

const (
	// settingSeenBy holds a seenBy.
	settingSeenBy = "backup.seen-by"
	// pathHome is the peer endpoint at which the home reports the problems of its directory.
	pathHome = "/backup-home"
	// turnPause is how long a node waits before it takes the backups over. The node that wrote them stops within
	// backupPoll, or within an election if it is cut off.
	turnPause = 3 * backupPoll
)

// seenBy lists the nodes that have, or once had, a scheduled directory.
type seenBy struct {
	Where string   `json:"where"`
	Nodes []string `json:"nodes"`
}

// nodesWith returns the members that are listed as having a destination.
func (s *Scheduler) nodesWith(ctx context.Context, where string) ([]string, error) {
	if !filepath.IsAbs(where) {
		return nil, nil
	}

	var seen seenBy
	if err := s.LoadSetting(ctx, settingSeenBy, &seen); err != nil || seen.Where != where {
		return nil, err
	}
	return slices.DeleteFunc(seen.Nodes, func(id string) bool { return !s.Raft.HasMember(id) }), nil
}

// homeOf returns the only node that has a destination, or "". Other checks report an unreadable state.
func (s *Scheduler) homeOf(ctx context.Context, where string) string {
	if nodes, _ := s.nodesWith(ctx, where); len(nodes) == 1 {
		return nodes[0]
	}
	return ""
}

// otherHome is like homeOf, but returns "" at the home itself.
func (s *Scheduler) otherHome(ctx context.Context, where string) string {
	if home := s.homeOf(ctx, where); home != s.ID() {
		return home
	}
	return ""
}

// refuseElsewhere returns an error if a destination is on another node's own disk.
func (s *Scheduler) refuseElsewhere(ctx context.Context, where string) error {
	home := s.otherHome(ctx, where)
	if home == "" || s.checkMarker(ctx, where) == nil { // this node may share the directory, and not be listed yet
		return nil
	}
	return control.Invalid("use "+where, "the directory is on the disk of node %s; do this on that node", home)
}

// listSelf lists this node if it has the scheduled directory. An entry that another node overwrites is made again.
func (s *Scheduler) listSelf(ctx context.Context, where string) error {
	if !filepath.IsAbs(where) || s.Dir.Replica() {
		return nil
	}

	nodes, err := s.nodesWith(ctx, where)
	if err != nil || slices.Contains(nodes, s.ID()) || s.checkMarker(ctx, where) != nil {
		return err
	}
	return s.SaveSetting(ctx, settingSeenBy, seenBy{where, append(nodes, s.ID())})
}

// turn says which node writes the scheduled backups.
type turn struct {
	home string    // empty: the leader
	from time.Time // until then, this node does not write them
}

// followHome keeps s.turn up to date.
func (s *Scheduler) followHome(ctx context.Context) error {
	var schedule Schedule
	if err := s.LoadSetting(ctx, settingBackupSchedule, &schedule); err != nil {
		return err
	}

	next := &turn{home: s.homeOf(ctx, schedule.Where)}
	if last := s.turn.Load(); last == nil || last.home != next.home {
		if last != nil && !s.writes() {
			next.from = time.Now().Add(turnPause)
		}
		s.turn.Store(next)
	}

	if s.Raft.Ready() != nil || s.Gate.Holds(work.External) { // a copy finds every marker
		return nil
	}
	return s.listSelf(ctx, schedule.Where)
}

// writes reports whether it is this node's turn to write the scheduled backups. It does not block.
func (s *Scheduler) writes() bool {
	switch t := s.turn.Load(); {
	case t == nil:
		return s.Leads()
	case time.Now().Before(t.from):
		return false
	case t.home == "":
		return s.Leads()
	default:
		return t.home == s.ID() && (s.Leads() || s.Raft.Ready() == nil)
	}
}

// judgeDirectory returns the problems of the scheduled destination that show on this node.
func (s *Scheduler) judgeDirectory(ctx context.Context, status Status) []health.Finding {
	return slices.Concat(identified(s.judgeDestination(ctx, status), health.Say("backup-destination", s.ID())),
		identified(s.judgeRoom(ctx, status), health.Say("backup-room")))
}

func (s *Scheduler) serveHome(r *http.Request, _ control.Nothing) ([]health.Finding, error) {
	status, err := s.Status(r.Context())
	if err != nil {
		return nil, err
	}
	return s.judgeDirectory(r.Context(), status), nil
}

// askHome returns the problems of a destination that is on another node's disk, or nothing if it is not.
func (s *Scheduler) askHome(ctx context.Context, where string) (found []health.Finding) {
	home := s.otherHome(ctx, where)
	if home == "" {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, control.PeerTimeout)
	defer cancel()

	client := s.Raft.Client()
	if client != nil && control.AskPeer(ctx, client, s.Raft.PeerURL(home, pathHome), control.Nothing{}, &found) == nil {
		return found
	}
	return identified(finding(health.Fail, health.Say("backup-home-down", where, home), health.Say("backup-home-down-advice")),
		health.Say("backup-destination", home))
}
