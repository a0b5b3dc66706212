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
	"trivet/internal/owner"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

// pathPlace is where a node is asked whether it can use a place for backups, of the schedule that
// is about to be set.
const pathPlace = "/backup-place"

// placeTimeout is how long one node may take for that.
const placeTimeout = 20 * time.Second

type (
	placeQuestion struct {
		Where  string        `json:"where"`
		Access backup.Access `json:"access"`
		Mark   string        `json:"mark"` // that the asking node has left there
	}
	// Trial is the answer to who sets a schedule.
	Trial struct {
		// nodes that may come to make backups, and could not be asked
		Untried []string `json:"untried,omitempty"`
	}
)

// tryPlace has every node that may come to lead try the place of a schedule: each makes its backups
// itself.
func (s *Scheduler) tryPlace(
	ctx context.Context, schedule Schedule, repository *backup.Repository,
) (tried Trial, err error) {
	members, err := s.Raft.Members(ctx)
	if err != nil {
		return tried, replica.StorageError(err)
	}
	ctx, cancel := context.WithTimeout(ctx, placeTimeout*3/2)
	defer cancel()
	err = repository.Try(ctx, func(mark string) error {
		answers := make(chan error, len(members))
		for _, m := range members {
			go func() {
				if m.ID == s.ID() || m.Role == raft.RoleLearner {
					answers <- nil
					return
				}
				answers <- s.askPlace(ctx, m.ID,
					placeQuestion{schedule.Where, schedule.Access, mark})
			}()
		}
		var problems []error
		for range members {
			var unasked *unaskedNode
			switch err := <-answers; {
			case errors.As(err, &unasked):
				tried.Untried = append(tried.Untried, unasked.id)
			case err != nil:
				problems = append(problems, err)
			}
		}
		return errors.Join(problems...)
	})
	return tried, s.placeProblem(schedule.Where, err)
}

// unaskedNode is one that does not answer, or has a release that cannot.
type unaskedNode struct {
	id  string
	err error
}

func (e *unaskedNode) Error() string {
	return fmt.Sprintf("node %s cannot be asked: %v", e.id, e.err)
}

func (s *Scheduler) askPlace(ctx context.Context, id string, in placeQuestion) error {
	client := s.Raft.Client()
	if client == nil {
		return &unaskedNode{id, errors.New("this node has no listener for other nodes")}
	}
	err := control.AskPeer(ctx, client, s.Raft.PeerURL(id, pathPlace), in, &control.Nothing{})
	if kind := storage.KindOf(err); err != nil && kind == storage.KindUnavailable {
		return &unaskedNode{id, err}
	}
	return err
}

// servePlace answers another node.
func (s *Scheduler) servePlace(r *http.Request, in placeQuestion) (control.Nothing, error) {
	ctx, cancel := context.WithTimeout(r.Context(), placeTimeout)
	defer cancel()
	repository, err := Open(in.Where, &in.Access, backup.Keys{})
	if err == nil {
		err = repository.Sees(ctx, in.Mark)
	}
	if err == nil {
		err = repository.Try(ctx, func(string) error { return nil })
	}
	return control.Nothing{}, s.placeProblem(in.Where, err)
}

// placeProblem says which node cannot use a place, and what to do about it; nil stays nil.
func (s *Scheduler) placeProblem(where string, err error) error {
	var typed *storage.Error
	if err == nil && !backup.Remote(where) && passingFolder(where) {
		err = errors.New("the service has a folder for temporary files of its own, " +
			"which is removed when it stops")
	}
	if err == nil || errors.As(err, &typed) { // that of another node
		return err
	}
	return &storage.Error{
		Op:   fmt.Sprintf("try %s on node %s", where, s.Settings.Node),
		Kind: storage.KindInvalid,
		Err:  err,
		Hint: remedyFor(where, err).String(),
	}
}

// passingFolder reports whether a folder is one that systemd removes with the service (PrivateTmp).
func passingFolder(path string) bool {
	mounts, _ := procfs.GetMounts() // where there is no such list, there is no systemd
	for _, m := range mounts {
		if datadir.Within(path, m.MountPoint) && strings.Contains(m.Root, "/systemd-private-") {
			return true
		}
	}
	return false
}

// Remedy is what to do about a place that a node cannot use.
type Remedy struct {
	Advice health.Phrase `json:"advice"`
	Paste  string        `json:"paste,omitempty"` // commands for it, each a line
}

// String is the hint of an error.
func (r Remedy) String() string {
	if r.Paste == "" {
		return r.Advice.String()
	}
	return r.Advice.String() + ":\n" + r.Paste
}

// remedyFor tells from the error why a node cannot write into a folder. systemd keeps a service
// from all that its unit does not name.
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
	case service && (datadir.Within(where, "/home") || datadir.Within(where, "/root")):
		return Remedy{Advice: health.Say("place-home")}
	case service && errors.Is(err, syscall.EROFS):
		return Remedy{health.Say("place-service"), strings.Join([]string{owned,
			"sudo mkdir -p /etc/systemd/system/trivet.service.d",
			// A minus sign: the mail does not wait for a disk with backups. A percent sign is a
			// specifier there.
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

// PeerHandlers answer other nodes that ask to try a destination.
func (s *Scheduler) PeerHandlers() map[string]http.Handler {
	return map[string]http.Handler{
		pathPlace: control.PeerHandler(s.servePlace),
	}
}

// Open opens the backups in a directory or, with access, in a bucket.
func Open(location string, access *backup.Access, keys backup.Keys) (*backup.Repository, error) {
	store, err := backup.Open(location, access)
	if errors.Is(err, backup.ErrLocation) {
		return nil, config.Usagef("%w", err)
	}
	if err != nil {
		return nil, err
	}
	return backup.NewRepository(store, keys, time.Now)
}

// RefusePlain keeps a forgotten --recipient from writing for everybody what was secret before.
func RefusePlain(ctx context.Context, repository *backup.Repository) error {
	all, _, err := repository.List(ctx) // a damaged backup must not prevent the next one
	if err != nil || len(all) == 0 {
		return err
	}
	last := all[len(all)-1]
	if len(last.Recipients) == 0 {
		return nil
	}
	return config.Usagef("the backups there are encrypted: give --recipient %s, or --plain",
		strings.Join(last.Recipients, " --recipient "))
}
