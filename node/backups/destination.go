package backups

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"

	"trivet/backup"
	"trivet/internal/storage/owner"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

// pathDestination is the peer endpoint that asks a node to test the destination of a new schedule.
const pathDestination = "/backup-place"

// destinationTimeout limits one node's test of a destination.
const destinationTimeout = 20 * time.Second

type (
	destinationRequest struct {
		Where  string        `json:"where"`
		Access backup.Access `json:"access"`
		Mark   string        `json:"mark"` // name of the test object written by the requesting node
	}
	// Trial is the result of testing the destination of a new schedule.
	Trial struct {
		// Untried lists the nodes that could become leader but could not be reached.
		Untried    []string          `json:"untried,omitempty"`
		Versioning backup.Versioning `json:"versioning,omitzero"`
		// Expiring is set if the retention got shorter. It counts the backups that the next one will remove.
		Expiring *int `json:"expiring,omitempty"`
	}
)

// testDestination has every voting node test the destination of a schedule, because whichever node
// leads writes the backups itself. Only the home of a directory tests that alone.
func (s *Scheduler) testDestination(
	ctx context.Context, schedule Schedule, repository *backup.Repository,
) (tried Trial, err error) {
	members, err := s.Raft.Members(ctx)
	if err != nil {
		return tried, replica.StorageError(err)
	}
	if s.homeOf(ctx, schedule.Where) == s.ID() {
		members = nil
	}

	ctx, cancel := context.WithTimeout(ctx, destinationTimeout*3/2)
	defer cancel()
	err = repository.Try(ctx, func(mark string) error {
		answers := make(chan error, len(members))
		for _, m := range members {
			go func() {
				if m.ID == s.ID() || m.Role == raft.RoleLearner {
					answers <- nil
					return
				}
				answers <- s.askDestination(ctx, m.ID,
					destinationRequest{schedule.Where, schedule.Access, mark})
			}()
		}
		var problems []error
		for range members {
			var unasked *unreachableNode
			switch err := <-answers; {
			case errors.As(err, &unasked):
				tried.Untried = append(tried.Untried, unasked.id)
			case err != nil:
				problems = append(problems, err)
			}
		}
		return errors.Join(problems...)
	})
	if err := s.destinationError(schedule.Where, err); err != nil {
		return tried, err
	}

	tried.Versioning = repository.Versioning(ctx)
	return tried, s.listVoters(ctx, schedule.Where, members)
}

// listVoters records that the voters among members share a directory.
func (s *Scheduler) listVoters(ctx context.Context, where string, members []raft.Member) error {
	if len(members) == 0 || !filepath.IsAbs(where) {
		return nil
	}

	seen := seenBy{Where: where}
	for _, m := range members {
		if m.Role != raft.RoleLearner {
			seen.Nodes = append(seen.Nodes, m.ID)
		}
	}
	return s.SaveSetting(ctx, settingSeenBy, seen)
}

// unreachableNode is the error for a node that does not answer, or whose release cannot test
// destinations.
type unreachableNode struct {
	id  string
	err error
}

func (e *unreachableNode) Error() string {
	return fmt.Sprintf("node %s cannot be asked: %v", e.id, e.err)
}

func (s *Scheduler) askDestination(ctx context.Context, id string, in destinationRequest) error {
	client := s.Raft.Client()
	if client == nil {
		return &unreachableNode{id, errors.New("this node has no listener for other nodes")}
	}
	err := control.AskPeer(ctx, client, s.Raft.PeerURL(id, pathDestination), in, &control.Nothing{})
	if kind := storage.KindOf(err); err != nil && kind == storage.KindUnavailable {
		return &unreachableNode{id, err}
	}
	return err
}

// serveDestination tests a destination at another node's request.
func (s *Scheduler) serveDestination(r *http.Request, in destinationRequest) (control.Nothing, error) {
	ctx, cancel := context.WithTimeout(r.Context(), destinationTimeout)
	defer cancel()
	repository, err := Open(in.Where, &in.Access, backup.Keys{})
	if err == nil {
		err = repository.Sees(ctx, in.Mark)
	}
	if err == nil {
		err = repository.Try(ctx, func(string) error { return nil })
	}
	return control.Nothing{}, s.destinationError(in.Where, err)
}

// destinationError wraps err with this node's name and a hint. If err is nil, it fails only for a
// directory that systemd deletes with the service.
func (s *Scheduler) destinationError(where string, err error) error {
	var typed *storage.Error
	if err == nil && !backup.Remote(where) && isPrivateTmp(where) {
		err = errors.New("the path is in the service's private temporary directory, " +
			"which is removed when it stops")
	}
	if err == nil || errors.As(err, &typed) { // already wrapped by another node
		return err
	}
	return &storage.Error{
		Op:   fmt.Sprintf("try %s on node %s", where, s.Settings.Node),
		Kind: storage.KindInvalid,
		Err:  err,
		Hint: remedyFor(where, err).String(),
	}
}

// isPrivateTmp reports whether path is in a directory that systemd deletes when the service stops
// (PrivateTmp).
func isPrivateTmp(path string) bool {
	mounts, _ := procfs.GetMounts() // a system without /proc has no systemd either
	for _, m := range mounts {
		if datadir.Within(path, m.MountPoint) && strings.Contains(m.Root, "/systemd-private-") {
			return true
		}
	}
	return false
}

// Remedy tells the operator how to fix a destination that a node cannot use.
type Remedy struct {
	Advice health.Phrase `json:"advice"`
	Paste  string        `json:"paste,omitempty"` // shell commands, one per line
}

// String formats the remedy as the hint of an error.
func (r Remedy) String() string {
	if r.Paste == "" {
		return r.Advice.String()
	}
	return r.Advice.String() + ":\n" + r.Paste
}

// remedyFor suggests a fix for a failure to write to a directory. systemd makes paths read-only
// unless the service's unit names them.
func remedyFor(where string, err error) Remedy {
	if backup.Remote(where) {
		return Remedy{}
	}
	name := "trivet"
	if who, err := user.Current(); err == nil {
		name = who.Username
	}
	service := os.Getenv("INVOCATION_ID") != "" // systemd started this process
	owned := fmt.Sprintf("sudo install -d -m 700 -o %s %s", name, shellQuoted(where))
	switch {
	case isFull(err):
		return Remedy{Advice: health.Say("backup-room-advice", shellWord(where))}
	case service && (datadir.Within(where, "/home") || datadir.Within(where, "/root")):
		return Remedy{Advice: health.Say("place-home")}
	case service && errors.Is(err, syscall.EROFS):
		return Remedy{health.Say("place-service"), strings.Join([]string{owned,
			"sudo mkdir -p /etc/systemd/system/trivet.service.d",
			// The minus sign lets the service start without the backup disk. Percent signs are
			// doubled because systemd treats them as specifiers.
			`printf '[Service]\nReadWritePaths="-%s"\n' ` + shellQuoted(strings.ReplaceAll(where,
				"%", "%%")) + " | sudo tee /etc/systemd/system/trivet.service.d/backups.conf",
			"sudo systemctl daemon-reload && sudo systemctl restart trivet"}, "\n")}
	case errors.Is(err, syscall.EROFS):
		return Remedy{Advice: health.Say("place-readonly")}
	case errors.Is(err, os.ErrPermission) && exists(filepath.Join(where, "backups")):
		return Remedy{health.Say("place-make"), owner.Current().ChownCommand(where)}
	case errors.Is(err, os.ErrPermission), errors.Is(err, os.ErrNotExist):
		return Remedy{health.Say("place-make"), owned}
	}
	return Remedy{}
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func shellQuoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// PeerHandlers returns the handlers with which other nodes ask this node about a destination.
func (s *Scheduler) PeerHandlers() map[string]http.Handler {
	return map[string]http.Handler{
		pathDestination: control.PeerHandler(s.serveDestination),
		pathHome:        control.PeerHandler(s.serveHome),
	}
}

// Open opens the backups in a directory or, with access, in a bucket.
func Open(location string, access *backup.Access, keys backup.Keys) (*backup.Repository, error) {
	return openWithClock(location, access, keys, time.Now)
}

func openWithClock(
	location string, access *backup.Access, keys backup.Keys, now func() time.Time,
) (*backup.Repository, error) {
	store, err := backup.Open(location, access)
	if errors.Is(err, backup.ErrLocation) {
		return nil, config.Usagef("%w", err)
	}
	if err != nil {
		return nil, err
	}
	return backup.NewRepository(store, keys, now)
}
