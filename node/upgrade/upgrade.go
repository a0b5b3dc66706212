package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"trivet/internal/feature/encryption"
	"trivet/internal/node/answers"
	"trivet/internal/storage/owner"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/transfer"
	"trivet/storage/engine"
)

// Upgrade holds the options of an upgrade.
type Upgrade struct {
	Dir       datadir.Dir
	Binary    string // path of the new release's binary
	CheckOnly bool
	Backup    string // backup to test on; empty: a copy of the running node's state
	Identity  string // file with the key of Backup
	Work      string // where copies are made; empty: in Dir
	Install   string // shell command for each node; empty: the operator does it
	Patience  time.Duration
	Progress  io.Writer

	// With CheckOnly, the views and saved queries run under both releases for at most CompareTime.
	CompareTime time.Duration
	Old         string // path of the binary in use; empty: it is searched for

	trialKey []byte          // the master key of the trial restores of an encrypted node
	queries  []answers.Query // to compare
}

// workPrefix begins the name of the directory with the copies.
const workPrefix = "upgrade-"

// Result is the JSON output of `trivet upgrade`.
type Result struct {
	control.Release
	Messages  int64    `json:"messages"`
	Bytes     int64    `json:"bytes"`
	Databases int      `json:"databases"`
	Changes   []string `json:"changes"` // what the release treats differently than earlier ones
	Upgraded  []string `json:"upgraded"`
	WayBack   string   `json:"way_back,omitempty"` // file with the rollback instructions

	Compared    int      `json:"compared"`               // views and saved queries; Changes names those that differ
	NotCompared []string `json:"not_compared,omitempty"` // the others, with the reasons
}

// Run tests the release and, unless CheckOnly is set, installs it on all nodes. After an
// interruption, a new run continues with the remaining nodes.
func (u Upgrade) Run(ctx context.Context) (r Result, err error) {
	if u.Binary, err = filepath.Abs(u.Binary); err != nil {
		return r, err
	}
	if err := u.ask(ctx, u.Binary, &r.Release, "version"); err != nil || r.Level < engine.MinLevel {
		return r, errors.Join(fmt.Errorf("%s is no later release of Trivet", u.Binary), err)
	}
	if !u.CheckOnly {
		if err := u.mayBegin(ctx, r.Release); err != nil {
			return r, err
		}
	}
	if u.Work, err = os.MkdirTemp(cmp.Or(u.Work, string(u.Dir)), workPrefix); err != nil {
		return r, fmt.Errorf("%w; name a directory for the copies with --work", err)
	}
	id, err := u.try(ctx, &r)
	if err != nil || u.CheckOnly {
		return r, errors.Join(err, os.RemoveAll(u.Work))
	}
	r.WayBack = filepath.Join(u.Work, "way-back.txt")
	steps := fmt.Appendf(nil, wayBack, r.Release, u.Dir, u.Backup, id)
	if err := datadir.WriteFile(r.WayBack, steps); err != nil {
		return r, err
	}
	if err := u.handOver(); err != nil {
		return r, err
	}
	for _, change := range r.Changes {
		u.say("%s", change)
	}
	u.say("only --check compares the answers of views and saved queries")
	u.say("the copy is verified; rollback instructions are in %s", r.WayBack)
	if r.Upgraded, err = u.roll(ctx, r.Release); err != nil {
		err = fmt.Errorf("%w; run this again to go on, or see %s", err, r.WayBack)
	}
	return r, err
}

// try tests the release on copies. It returns the ID of the backup that they were made from.
func (u *Upgrade) try(ctx context.Context, r *Result) (id string, err error) {
	if encryption.InEffect(string(u.Dir)) || u.Backup != "" { // a given backup may be that of an encrypted node
		u.trialKey = encryption.NewMasterKey()
	}

	disk := transfer.Reserve(ctx, u.Dir)
	err = disk.Guard(ctx, u.Work, func(ctx context.Context) (err error) {
		id, err = u.check(ctx, r, disk)
		return err
	})
	if err != nil {
		return "", err
	}

	if u.queries != nil {
		u.compareAnswers(ctx, r, disk, id)
	}
	if ctx.Err() != nil {
		return "", fmt.Errorf("the check was interrupted: %w", ctx.Err())
	}
	return id, os.RemoveAll(string(u.copy()))
}

// handOver makes the owner of the data directory the owner of the copy kept there. An upgrade does
// not switch to that user, because its install command needs root.
func (u *Upgrade) handOver() error {
	user, err := owner.Of(string(u.Dir))
	if err != nil || user.IsRoot() || !owner.Current().IsRoot() ||
		filepath.Dir(u.Work) != filepath.Clean(string(u.Dir)) {
		return err
	}
	return user.Take(u.Work)
}

const wayBack = `How to downgrade from %v

While a node still runs the earlier release, nothing is lost. For each upgraded node in turn:
  1. On a node of the earlier release: make it the leader ('trivet cluster transfer NODE'), then
     'trivet cluster remove UPGRADED-NODE' and 'trivet cluster invite'.
  2. On the upgraded machine: stop Trivet, move its data directory aside, install the earlier
     release, run the command of the invitation, and start Trivet.

Once all nodes are upgraded, only the state of before is left: what came since is lost.
If an interrupted run had upgraded this node already, follow the file of that run instead: the
earlier release cannot open a copy made afterwards. With tiered storage, the copy refers to objects
that may be deleted after a day; later, restore a backup instead.
  1. Stop all nodes, and install the earlier release on them.
  2. Here (with --identity FILE if the backup is encrypted, and --encryption-key-file FILE if the node is):
       trivet restore '%[3]s' --at %[4]s --data '%[2]s.back'
  3. Put that directory in the place of %[2]s, with the same owner, and start Trivet.
     In a container, mount a new volume at %[2]s.back for step 2, and then run Trivet on that volume.
  4. Join the other nodes with empty data directories: 'trivet cluster invite'.
  5. Resume the backups, and the rest, with the commands that 'trivet waiting' lists.
`

func (u *Upgrade) say(format string, args ...any) { fmt.Fprintf(u.Progress, format+"\n", args...) }
