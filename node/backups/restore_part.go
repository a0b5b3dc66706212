package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"trivet/backup"
	"trivet/imap/migrate"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/transfer"
	"trivet/storage"
)

// Part selects an account, a database or a site to restore into the running node. If all are
// empty, the caller restores a whole data directory instead.
type Part struct {
	Account, Into string
	Database, As  string
	Site          string
	// To is the account that receives the data of Account, or owns Database. Empty means the same
	// account as in the backup.
	To string
	// Missing restores only the messages that Account lacks.
	Missing bool
	// Folder, Calendar and AddressBook limit the restore of Account.
	Folder, Calendar, AddressBook string
	// Plain accepts a node that is not encrypted, although the backed-up one was.
	Plain bool
	// Opens lets the deployments of Site admit more visitors than the present ones.
	Opens bool

	Dir        datadir.Dir // data directory of the running node
	Repository *backup.Repository
	At         string // see [backup.Repository.Locate]; empty means the newest backup
	Progress   RestoreProgress
	// AsOf is set by a restore to the time of the state that it has read.
	AsOf time.Time
	// Notes is set by a restore to remarks on its source.
	Notes []string

	requester storage.Account // who asked in the console, if anybody
	revives   bool            // Account is brought back if it was removed
	revived   string          // how that was done, if it was
}

// Check returns an error if the fields contradict each other.
func (p *Part) Check() error {
	switch {
	case p.Account != "" && p.Database != "", p.Site != "" && p.Account+p.Database != "":
		return errors.New("give only one of --account, --database and --site")
	case p.Account == "" && (p.Into != "" || p.Missing || !p.wholeAccount()):
		return errors.New("--into, --missing, --folder, --calendar and --address-book need --account")
	case p.Into != "" && p.Folder == "" && !p.wholeAccount():
		return errors.New("--into is only for mail")
	case p.As != "" && p.Database == "":
		return errors.New("--as needs --database")
	case p.To != "" && p.Account+p.Database == "":
		return errors.New("--to needs --account or --database")
	}
	return nil
}

// RestoreProgress receives the number of bytes read from a backup, and then the progress of the
// import.
type RestoreProgress interface {
	Restoring(done, of int64)
	migrate.Progress
}

// withState opens the backed-up state in a temporary directory, calls take, and removes the
// directory. It aborts before the running node would run out of space for mail.
func (p *Part) withState(ctx context.Context, take func(context.Context, *excerpt) error) (err error) {
	point, err := p.locate(ctx)
	if err != nil {
		return err
	}
	if err := p.ask(ctx, "status", control.Nothing{}, &control.Nothing{}); err != nil {
		// Fail early if the node is not running.
		return err
	}
	live, err := p.liveDatabase(ctx)
	if err != nil {
		return err
	}
	p.AsOf = point.Time
	p.Notes = p.laterStates(ctx, point)
	if !point.Backup.Claimed && point.Index == point.Backup.Applied { // its node may have been behind
		alternatives, err := p.Repository.Alternatives(ctx, point.Backup)
		if err != nil {
			return err
		}
		p.Notes = append(p.Notes, alternatives...)
	}
	release, err := p.Repository.Lease(ctx, point.Backup)
	if err != nil {
		p.Notes = append(p.Notes, err.Error())
	}
	defer release()
	// Open the backup first, so that a wrong key does not discard an earlier download.
	reading, cancel := context.WithCancel(ctx)
	defer cancel()
	archive, err := p.Repository.Browse(reading, point.Backup)
	if err != nil {
		return err
	}
	if err := p.refusePlain(archive.Notes()); err != nil {
		return err
	}

	folder := datadir.Dir(filepath.Join(string(p.Dir), "local", "restore"))
	if p.requester.ID != 0 { // leave the operator's lock and downloads alone
		folder += "-console"
	}
	if err := folder.Create(); err != nil {
		return err
	}
	unlock, err := folder.Lock()
	if err != nil {
		return err
	}
	defer unlock()
	defer func() {
		unneeded := string(folder)
		if errors.Is(err, errResumable) && p.requester.ID == 0 {
			unneeded = folder.Path("state")
		}
		err = errors.Join(err, os.RemoveAll(unneeded))
	}()
	if err := os.RemoveAll(folder.Path("state")); err != nil { // left by an interrupted restore
		return err
	}
	disk := transfer.Reserve(ctx, p.Dir)
	return disk.Guard(ctx, disk.Dir, func(ctx context.Context) error {
		defer context.AfterFunc(ctx, cancel)()
		e := &excerpt{folder: folder, database: live, source: source{repository: p.Repository,
			point: point, backup: point.Backup, parts: archive.Parts(), disk: disk,
			progress: p.Progress, remote: backup.Remote(p.Repository.String())}}
		return e.use(ctx, func() (err error) {
			if e.people, err = p.matchPeople(ctx, e); err != nil {
				return err
			}
			return take(ctx, e)
		})
	})
}

// ask calls an operation of the running node.
func (p *Part) ask(ctx context.Context, operation string, in, out any) error {
	return control.NewClient(p.Dir).Ask(ctx, operation, in, out)
}

// HasRoomFor returns an error if the disk of d has too little free space to restore b.
func HasRoomFor(d datadir.Dir, b backup.Backup) error {
	disk := datadir.DiskSpace{Path: string(d)}
	if free, ok := disk.Free(time.Now()); ok && free < uint64(b.Size) {
		return fmt.Errorf("the restore needs %s, but only %s is free in %s",
			config.Size(b.Size).Rounded(), config.Size(free).Rounded(), d)
	}
	return nil
}

// meteredReader reports the number of bytes read.
type meteredReader struct {
	*backup.Contents
	total int64
	reach func(done, of int64)
}

// Metered returns a reader of contents that reports its progress to reach.
func Metered(contents *backup.Contents, reach func(done, of int64)) io.Reader {
	return &meteredReader{contents, 0, reach}
}

func (m *meteredReader) Read(p []byte) (int, error) {
	n, err := m.Contents.Read(p)
	m.total += int64(n)
	m.reach(m.total, m.Size())
	return n, err
}
