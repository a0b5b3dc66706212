package raft

import (
	"crypto/cipher"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	hraft "github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/metadb"
)

// A copy of the log has these names in turn, inside the log's directory, which may be a mount point.
const (
	copyPartial  = "copy.partial"  // it is being written
	copyComplete = "copy.complete" // the old files are being deleted
	copyMoving   = "copy.moving"   // its files are being moved into their place
)

// copyBatchBytes is how much of the log is copied with one fsync.
const copyBatchBytes = 4 << 20

// stableKeys are the library's names for the term and the vote.
var stableKeys = []string{keyCurrentTerm, "LastVoteTerm", "LastVoteCand"}

// Reencrypt rewrites the log of a stopped node with the cipher to, or plain if that is nil. It reads
// plain entries and those of cfg.Cipher. After an interruption it must be repeated before the node
// starts.
func Reencrypt(cfg Config, to cipher.AEAD, progress func(done, of uint64)) error {
	if err := installCopy(cfg.Dir); err != nil {
		return err
	}

	target := cfg
	target.Dir = filepath.Join(cfg.Dir, copyPartial)
	target.Cipher = to

	err := offline("reencrypt", cfg, func(_ Config, source *logStore) error {
		return offline("reencrypt", target, func(_ Config, copied *logStore) error {
			return source.copyTo(copied, progress)
		})
	})
	if err == nil {
		err = renameIn(cfg.Dir, copyPartial, copyComplete)
	}
	return errors.Join(err, installCopy(cfg.Dir))
}

// CheckLog reads all entries of a stopped node's log.
func CheckLog(cfg Config) error {
	return offline("check", cfg, func(_ Config, log *logStore) error {
		return log.eachBatch(func([]*hraft.Log) error { return nil }, func(_, _ uint64) {})
	})
}

// copyTo copies the entries, the term and the vote into an empty log.
func (s *logStore) copyTo(to *logStore, progress func(done, of uint64)) error {
	if err := s.eachBatch(to.StoreLogs, progress); err != nil {
		return err
	}

	for _, key := range stableKeys {
		value, err := s.Get([]byte(key))
		if err == nil && len(value) > 0 {
			err = to.Set([]byte(key), value)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// eachBatch passes all entries to use, in order.
func (s *logStore) eachBatch(use func([]*hraft.Log) error, progress func(done, of uint64)) error {
	first, err := s.FirstIndex()
	if err != nil {
		return err
	}

	last := s.last.Load()
	for next := first; next > 0 && next <= last; {
		batch, err := s.readBatch(next)
		if err != nil {
			return err
		}
		if err := use(batch); err != nil {
			return err
		}

		next += uint64(len(batch))
		progress(next-first, last-first+1)
	}
	return nil
}

// readBatch returns about copyBatchBytes of the entries from an index on.
func (s *logStore) readBatch(index uint64) (batch []*hraft.Log, _ error) {
	for size := 0; size < copyBatchBytes && index <= s.last.Load(); index++ {
		e := new(hraft.Log)
		if err := s.read(index, e); err != nil {
			return nil, err
		}
		batch = append(batch, e)
		size += len(e.Data) + entryOverhead
	}
	return batch, nil
}

// installCopy replaces the log by a complete copy, if there is one, and deletes an incomplete one.
func installCopy(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, copyComplete)); err == nil {
		err := eachLogFile(dir, func(name string) error { return os.Remove(filepath.Join(dir, name)) })
		if err == nil {
			err = renameIn(dir, copyComplete, copyMoving)
		}
		if err != nil {
			return err
		}
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	err := eachLogFile(filepath.Join(dir, copyMoving), func(name string) error {
		return renameIn(dir, filepath.Join(copyMoving, name), name)
	})
	if err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(filepath.Join(dir, copyMoving)), os.RemoveAll(filepath.Join(dir, copyPartial)))
}

// eachLogFile calls change for the segments in dir and for their list, and makes the result durable.
func eachLogFile(dir string, change func(name string) error) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}

	for _, e := range entries {
		if e.Name() != metadb.FileName && filepath.Ext(e.Name()) != ".wal" {
			continue
		}
		if err := change(e.Name()); err != nil {
			return err
		}
	}
	return syncDir(dir)
}

// renameIn durably renames a file in dir.
func renameIn(dir, from, to string) error {
	if err := os.Rename(filepath.Join(dir, from), filepath.Join(dir, to)); err != nil {
		return err
	}
	return syncDir(dir)
}
