package backup

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
)

// trialPrefix holds the small test objects of [Repository.Try]. An object left by an interrupted
// test is harmless.
const trialPrefix = "trial/"

// ErrElsewhere means that this node cannot see an object that another node has just written.
var ErrElsewhere = errors.New("a test file written by one node is not visible to another; all nodes must share the directory, for example over NFS")

// String returns the canonical form of the repository's location.
func (r *Repository) String() string { return r.store.String() }

// Try tests the location by writing, reading and deleting a small object. Before the deletion it
// calls others with the object's name, so that other nodes can pass it to [Repository.Sees].
func (r *Repository) Try(ctx context.Context, others func(mark string) error) error {
	mark := rand.Text()
	if err := r.store.Put(ctx, trialPrefix+mark, []byte(mark)); err != nil {
		return fmt.Errorf("cannot write a test file: %w", err)
	}
	err := r.Sees(ctx, mark)
	if errors.Is(err, ErrElsewhere) {
		err = errors.New("the test file cannot be read back")
	}
	if err == nil {
		err = others(mark)
	}
	if removal := r.store.Delete(ctx, trialPrefix+mark); removal != nil {
		err = errors.Join(err, fmt.Errorf("cannot delete the test file, so old backups could not be pruned: %w", removal))
	}
	return err
}

// Sees checks that the test object of [Repository.Try] is readable from this node.
func (r *Repository) Sees(ctx context.Context, mark string) error {
	data, err := r.store.Get(ctx, trialPrefix+mark, int64(len(mark)))
	if missing(err) || err == nil && string(data) != mark {
		return ErrElsewhere
	}
	if err != nil {
		return fmt.Errorf("cannot read the test file: %w", err)
	}
	return nil
}
