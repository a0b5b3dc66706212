package backups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"trivet/backup"
	"trivet/internal/reserve"
	"trivet/storage"
)

// Pieces of files of which little changes are small, so that little is stored again; those of
// bodies are large, because there are many and they only grow.
const (
	smallPiece = 64 << 10
	largePiece = 1 << 20
)

// shrunk: a sealed pack that has become this many times smaller since it was backed up is read
// again, so that what was deleted can go.
const shrunk = 2

// Metadata go with a state: what is beside it on a node.
type Metadata struct {
	Settings string `json:"settings"` // node.toml
}

// Job is one backup of a state.
type Job struct {
	State      StateSource
	Repository *backup.Repository
	Keys       backup.Keys
	Rate       int64                                // bytes a second; 0: any
	Progress   func(done backup.Progress, of int64) // called often
	// what is not as it should be, and no reason to give up
	Warn     func(format string, args ...any)
	Finished func(context.Context, backup.Backup) error // tells the cluster
	// Disk is that of the node. A backup into a folder there leaves it the space for mail, and for
	// Copies more copies of the state.
	Disk   reserve.Disk
	Copies int64
}

// Run makes the backup. One that lacks a database is kept for the sake of all else, but is a
// failure.
func (j *Job) Run(ctx context.Context) (b backup.Backup, err error) {
	job := *j
	if backup.Remote(j.Repository.String()) {
		job.Disk = reserve.Disk{}
	}
	err = job.Disk.Guard(ctx, j.Repository.String(), func(ctx context.Context) (err error) {
		b, err = job.run(ctx)
		return err
	})
	return b, err
}

// checkRoom refuses the first backup in a folder if the state does not fit there. How much a later
// one adds is not known in advance.
func (j *Job) checkRoom(ctx context.Context, size int64) error {
	refusal := j.Disk.Check(j.Repository.String(), (1+j.Copies)*size)
	if refusal == nil {
		return nil
	}
	earlier, _, err := j.Repository.List(ctx)
	if err == nil && len(earlier) == 0 {
		return refusal
	}
	return err
}

func (j *Job) run(ctx context.Context) (backup.Backup, error) {
	about, err := j.State.about(ctx, stateRequest{Encrypted: len(j.Keys.Recipients()) > 0})
	if err != nil {
		return backup.Backup{}, err
	}
	if about.Behind != "" {
		j.Warn("the backup is of what this node has, and others may have more: %s", about.Behind)
	}
	cluster, err := backup.ParsePair([]byte(about.Key))
	if err != nil {
		return backup.Backup{}, err
	}
	total := int64(0)
	writer, err := j.Repository.Begin(ctx, backup.Plan{
		Lineage:  about.Lineage,
		Since:    about.Since,
		Cluster:  cluster,
		Rate:     j.Rate,
		Progress: func(p backup.Progress) { j.Progress(p, total) },
	})
	if err != nil {
		return backup.Backup{}, err
	}
	defer writer.Close() // its error would hide why the backup was given up
	var known []string
	var ids []int64
	for _, p := range about.Sealed {
		if size, ok := writer.Base(p.Name); ok && size < p.Size*shrunk {
			known, ids, total = append(known, p.Name), append(ids, p.ID), total+size
		}
	}
	state, err := j.State.stream(ctx, streamRequest{Without: ids})
	if err != nil {
		return backup.Backup{}, err
	}
	defer state.Close()
	total += state.size
	if err := j.checkRoom(ctx, total); err != nil {
		return backup.Backup{}, err
	}
	if err := addState(writer, state, about.Sealed, known); err != nil {
		return backup.Backup{}, err
	}
	notes, err := json.Marshal(Metadata{Settings: about.Settings})
	if err != nil {
		return backup.Backup{}, err
	}
	b, err := writer.Finish(backup.Backup{
		Node:    about.Node,
		Release: about.Release,
		Applied: state.applied,
		Lacks:   state.lacks,
	}, notes)
	if err != nil {
		return b, err
	}
	if err := b.Incomplete(); err != nil {
		return b, fmt.Errorf("%w; all else is in it. Back up on another node, or again when "+
			"'trivet doctor' finds them well, or drop them", err)
	}
	return b, j.Finished(ctx, b)
}

// addState adds the parts of a stream, with the packs that are known before its end.
func addState(
	writer *backup.Writer, state io.Reader, sealed []storage.SealedPack, known []string,
) error {
	parts := storage.NewStreamParts(state)
	for {
		from, err := parts.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("read the state: %w", err)
		}
		part := backup.Part{Name: from.Name, Lead: from.Lead, PieceSize: smallPiece, Reader: from}
		if strings.HasPrefix(part.Name, "packs/") {
			part.PieceSize = largePiece
			// Sealed before the stream began. The open one grows, and is sealed under the same
			// name.
			part.Final = slices.ContainsFunc(sealed, func(p storage.SealedPack) bool {
				return p.Name == part.Name
			})
		}
		if part.Name == storage.StreamEnd {
			for _, name := range known {
				if err := writer.Reuse(name); err != nil {
					return err
				}
			}
		}
		if err := writer.Add(part); err != nil {
			return err
		}
	}
}
