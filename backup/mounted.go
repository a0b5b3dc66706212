package backup

import (
	"context"
	"errors"
	"os"
	"slices"
)

// markerPrefix has an object for each cluster, by origin, whose schedule uses a directory. An empty
// mount point has none.
const markerPrefix = "destination/"

// ErrNoMarker means that a directory is not the one that was chosen for the backups.
var ErrNoMarker = errors.New("the directory lacks this cluster's marker: its disk is not mounted, or was replaced")

// Mark accepts a directory as the destination of the cluster with the given origin. A bucket needs no
// marker, because nothing takes its place while it is away.
func (r *Repository) Mark(ctx context.Context, origin string) error {
	f, ok := r.folder()
	if !ok {
		return nil
	}
	return f.Put(ctx, markerPrefix+origin, []byte("Backups are written here only while this file exists.\n"))
}

// WhileMarked returns a copy of r whose requests fail with [ErrNoMarker] while the marker is missing.
// A directory that has backups of the cluster gets its marker by itself.
func (r *Repository) WhileMarked(origin string) *Repository {
	guarded := *r
	if f, ok := r.store.(folder); ok {
		guarded.store = markedFolder{f, r, origin}
	}
	return &guarded
}

// CheckMarker returns the error that any request to a result of [Repository.WhileMarked] would have now.
func (r *Repository) CheckMarker(ctx context.Context) error {
	if m, ok := r.store.(markedFolder); ok {
		return m.check(ctx)
	}
	return nil
}

// folder returns the directory of r, if it is in one.
func (r *Repository) folder() (folder, bool) {
	if m, ok := r.store.(markedFolder); ok {
		return m.folder, true
	}

	f, ok := r.store.(folder)
	return f, ok
}

// markedFolder is a [Store] that looks for its marker before each request.
type markedFolder struct {
	folder
	unguarded *Repository
	origin    string
}

func (m markedFolder) check(ctx context.Context) error {
	if _, err := os.Stat(m.path(markerPrefix + m.origin)); !missing(err) {
		return err
	}

	backups, _, err := m.unguarded.List(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(backups, func(b Backup) bool { return b.origin() == m.origin }) {
		return ErrNoMarker
	}
	return m.unguarded.Mark(ctx, m.origin)
}

func (m markedFolder) Put(ctx context.Context, name string, data []byte) error {
	if err := m.check(ctx); err != nil {
		return err
	}
	return m.folder.Put(ctx, name, data)
}

func (m markedFolder) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	if err := m.check(ctx); err != nil {
		return nil, err
	}
	return m.folder.Get(ctx, name, limit)
}

func (m markedFolder) List(ctx context.Context, prefix string, each func(Object) error) error {
	if err := m.check(ctx); err != nil {
		return err
	}
	return m.folder.List(ctx, prefix, each)
}

func (m markedFolder) Delete(ctx context.Context, name string) error {
	if err := m.check(ctx); err != nil {
		return err
	}
	return m.folder.Delete(ctx, name)
}
