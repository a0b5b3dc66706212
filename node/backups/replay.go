package backups

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"trivet/backup"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/storage"
)

// replayBatch is the number of commands in one transaction of a replay.
const replayBatch = 512

// Replay advances a store that holds the backup of p to p itself.
func Replay(
	ctx context.Context, r *backup.Repository, p backup.Point, store *storage.Store, progress func(done, of int64),
) error {
	if p.Index <= p.Backup.Applied {
		return nil
	}
	key, err := store.Setting(ctx, settingLogKey)
	if err != nil {
		return fmt.Errorf("read the key of the log from backup %s: %w", p.Backup.ID, err)
	}
	return r.WithLogKey(key).Replay(ctx, p, func(entries []backup.Entry) error {
		for some := range slices.Chunk(entries, replayBatch) {
			batch := make([]storage.Entry, len(some))
			for i, e := range some {
				batch[i] = storage.Entry{Index: e.Index, Data: e.Data}
			}
			if _, err := store.Machine().Apply(batch); err != nil {
				return fmt.Errorf("replay the log: %w", err)
			}
		}
		return nil
	}, progress)
}

// locate returns the state to restore from. The default is the newest backup, because the end of
// the log is the state that the node has anyway.
func (p *Part) locate(ctx context.Context) (backup.Point, error) {
	if p.At != "" {
		return p.Repository.Locate(ctx, p.At)
	}
	b, err := p.Repository.Find(ctx, "")
	return b.Point(), err
}

// laterStates returns a note if the restore reads a backup although the log has later states.
func (p *Part) laterStates(ctx context.Context, point backup.Point) []string {
	if p.At != "" && p.At != point.Backup.ID {
		return nil
	}
	ranges, err := p.Repository.Ranges(ctx)
	if err != nil {
		return []string{"the log, which may have later states, cannot be listed: " + err.Error()}
	}
	for _, r := range slices.Backward(ranges) {
		if r.Lineage == point.Backup.Lineage && r.Last > point.Index {
			return []string{fmt.Sprintf("this is the backup of %s, without what arrived after it; "+
				"the log has later times, up to %s: select one with --at",
				point.Time.Local().Format(time.DateTime), r.Until.Local().Format(time.DateTime))}
		}
	}
	return nil
}

// liveDatabase returns the database that has the requested name today, or the zero value.
func (p *Part) liveDatabase(ctx context.Context) (d storage.Database, err error) {
	var live []storage.Database
	if p.Database != "" {
		err = p.ask(ctx, "database.list", control.Nothing{}, &live)
	}
	d, _ = find(live, func(d storage.Database) bool { return d.Name == p.Database })
	return d, err
}

func databasePart(id int64) string { return fmt.Sprintf("databases/%d.db", id) }

func (e *excerpt) replays() bool { return e.point.Index > e.backup.Applied }

// unpackForReplay unpacks e.database, so that the replay changes it. The replay passes over the
// other databases of the backup, as on a node whose copies are missing.
func (e *excerpt) unpackForReplay(ctx context.Context) error {
	name := databasePart(e.database.ID)
	if !e.replays() || e.parts[name] == nil {
		return nil
	}
	return e.unpack(ctx, name, e.folder.Path("state/"+name))
}

func (e *excerpt) replay(ctx context.Context) error {
	defer e.progress.End()
	return Replay(ctx, e.repository, e.point, e.store, e.progress.Restoring)
}

// withDatabase calls read with the path of a database's file as of e.point.
func (e *excerpt) withDatabase(ctx context.Context, d storage.Database, read func(path string) error) error {
	if slices.Contains(e.backup.Lacks, d.Name) {
		return fmt.Errorf("%w; choose an earlier backup", e.backup.Incomplete())
	}
	if err := e.disk.Check(e.disk.Dir, 2*d.Bytes); err != nil { // the file, and the new database
		return err
	}
	name, scratch := databasePart(d.ID), e.folder.Path(fmt.Sprintf("state/%d.sqlite", d.ID))
	defer os.RemoveAll(scratch) // make room for a site's next database
	if !e.replays() {
		if err := e.unpack(ctx, name, scratch); err != nil {
			return err
		}
		return read(scratch)
	}
	if e.parts[name] != nil && d.ID != e.database.ID { // only the replay has shown that it is needed
		again := &excerpt{source: e.source, folder: datadir.Dir(scratch), database: d}
		return again.use(ctx, func() error { return again.withDatabase(ctx, d, read) })
	}
	if _, behind := e.store.Machine().BehindCopies()[d.ID]; behind {
		return errors.New("database " + d.Name + " was damaged at that time; choose an earlier time, or a backup")
	}
	return read(e.folder.Path("state/" + name))
}
