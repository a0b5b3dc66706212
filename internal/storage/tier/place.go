package tier

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Bucket holds the objects of one place.
type Bucket interface {
	// Put stores an object durably.
	Put(ctx context.Context, name string, data []byte) error
	// Read copies a range of an object to w. It fails with fs.ErrNotExist if the object is missing
	// or too short.
	Read(ctx context.Context, name string, start, length int64, w io.Writer) error
	// Sizes returns the sizes of all objects by name.
	Sizes(ctx context.Context) (map[string]int64, error)
	// Delete removes an object, which may be missing.
	Delete(ctx context.Context, name string) error
}

// Destination is a directory or an S3 URL. Access holds secrets that only the [Connector] reads.
type Destination struct{ Location, Access string }

// Connector returns the bucket at a destination, without contacting it.
type Connector func(Destination) (Bucket, error)

// Connect enables access to the destinations.
func (s *Store) Connect(c Connector) { s.connector.Store(&c) }

// Policy says which mail moves where. The zero Policy keeps all mail on the nodes.
type Policy struct {
	Destination
	After time.Duration // the age at which a body moves
	Cache int64         // bytes on each node
}

// place is a row of tier_place.
type place struct {
	Policy
	folder         string
	current, owned bool
}

func (p place) path() string { return p.Location + "/" + p.folder }

const placeColumns = "location, access, after, cache, folder, current, owner <> 'other'"

func scanPlace(st *sqlite.Stmt) place {
	return place{Policy{Destination{st.ColumnText(0), st.ColumnText(1)},
		time.Duration(st.ColumnInt64(2)) * time.Millisecond, st.ColumnInt64(3)},
		st.ColumnText(4), st.ColumnBool(5), st.ColumnBool(6)}
}

func (s *Store) places(ctx context.Context, where string, args ...any) ([]place, error) {
	return engine.List(ctx, s.engine, "SELECT "+placeColumns+" FROM tier_place WHERE "+where, scanPlace, args...)
}

// currentPlace returns the place for new objects, or the zero place.
func (s *Store) currentPlace(ctx context.Context) (place, error) {
	found, err := s.places(ctx, "current")
	if len(found) == 0 {
		return place{}, err
	}
	return found[0], err
}

// Policy returns the current policy.
func (s *Store) Policy(ctx context.Context) (Policy, error) {
	p, err := s.currentPlace(ctx)
	return p.Policy, err
}

func (s *Store) bucket(p place) (Bucket, error) {
	d := Destination{p.path(), p.Access}
	if b, ok := s.buckets.Load(d); ok {
		return b.(Bucket), nil
	}
	connect := s.connector.Load()
	if connect == nil {
		return nil, errors.New("tiered storage is not connected")
	}
	b, err := (*connect)(d)
	if err == nil {
		s.buckets.Store(d, b)
	}
	return b, err
}

// Each place has a marker. Without it, a volume that is not mounted would look like an empty place.
const (
	markerName = "README"
	markerText = "Trivet keeps the bodies of old mail here. Do not change or delete these files.\n"
)

var errNoMarker = errors.New("mount its volume, or run 'trivet storage repair' if it is lost")

// reach returns the bucket of a place whose marker is readable.
func (s *Store) reach(ctx context.Context, p place) (Bucket, error) {
	b, err := s.bucket(p)
	if err == nil {
		err = b.Read(ctx, markerName, 0, 1, io.Discard)
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%s is missing; %w", p.path(), errNoMarker)
	}
	return b, err
}

func (s *Store) writeMarker(ctx context.Context, p place) error {
	b, err := s.bucket(p)
	if err != nil {
		return err
	}
	return b.Put(ctx, markerName, []byte(markerText))
}

// placeInUse selects the places that mail depends on.
const placeInUse = "current OR folder IN (SELECT folder FROM tier_object WHERE bodies > 0)"

// Probe returns an error if this node cannot read a place that is in use. It ends with ctx even if
// a network file system hangs.
func (s *Store) Probe(ctx context.Context) error {
	select {
	case r := <-s.probing.DoChan("", func() (any, error) { return nil, s.probe(s.cache.ctx) }):
		return r.Err
	case <-ctx.Done():
		return errors.New("the destination does not answer")
	}
}

func (s *Store) probe(ctx context.Context) error {
	places, err := s.places(ctx, placeInUse)
	for _, p := range places {
		if _, err := s.reach(ctx, p); err != nil {
			return err
		}
	}
	return err
}

// Configure sets the policy. The mover then moves bodies from other destinations to the new one, or
// back to the nodes.
func (s *Store) Configure(ctx context.Context, to Policy) error {
	return s.configureAs(ctx, "self", to)
}

func (s *Store) configureAs(ctx context.Context, owner string, to Policy) error {
	b := configure{Location: to.Location, Access: to.Access, After: to.After.Milliseconds(),
		Cache: to.Cache, Owner: owner}
	if to.Location == "" {
		return s.engine.Decide(ctx, s.configure, b)
	}
	if owner == "self" {
		if err := s.findKnown(ctx, &b); err != nil {
			return err
		}
	}
	if b.Folder == "" {
		b.Folder = "mail-" + randomName()[:12]
		if err := s.writeMarker(ctx, place{Policy: to, folder: b.Folder}); err != nil {
			return err
		}
	}
	return s.engine.Decide(ctx, s.configure, b)
}

// findKnown fills in the places that b's destination has already. With other credentials, the same
// location may be another provider's bucket.
func (s *Store) findKnown(ctx context.Context, b *configure) error {
	known, err := s.places(ctx, "location = ? AND ("+placeInUse+") ORDER BY current", b.Location)
	for _, p := range known {
		same := p.Access == b.Access
		p.Access = b.Access
		if _, err := s.reach(ctx, p); errors.Is(err, errNoMarker) && !same {
			continue
		} else if err != nil {
			return err
		}
		b.Reached = append(b.Reached, p.folder)
		if p.owned {
			b.Folder = p.folder
		}
	}
	return err
}

func randomName() string { return strings.ToLower(rand.Text()) }
