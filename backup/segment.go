package backup

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fxamacker/cbor/v2"
)

const (
	logPrefix = "log/"
	// indexesPerDirectory groups segments, so that a new leader finds the end of the log without
	// listing all of it.
	indexesPerDirectory = 1000
	// logRequests is the number of segments that are read or deleted at a time.
	logRequests = 16
)

// Entry is a command of the replicated log.
type Entry struct {
	_     struct{} `cbor:",toarray"`
	Index uint64
	Time  int64 // Unix nanoseconds
	Data  []byte
}

// Segment describes an object with the log entries whose index is in (After, Last]. Its name holds
// all its fields, so the chain can be checked and pruned without a key.
type Segment struct {
	Lineage     string
	After, Last uint64
	// Until is the time of entry Last. In an empty segment, which is a heartbeat, it is a time at
	// which the log still ended at Last.
	Until time.Time

	sum  sum
	size int64
}

// segmentBody is the content of a segment. It repeats the position, to reveal a renamed object.
type segmentBody struct {
	Position string  `cbor:"1,keyasint"`
	Entries  []Entry `cbor:"2,keyasint"`
}

func (s Segment) isHeartbeat() bool { return s.After == s.Last }

func (s Segment) directory() string {
	return fmt.Sprintf("%s%s/%017d/", logPrefix, s.Lineage, s.After/indexesPerDirectory)
}

func (s Segment) position() string {
	return fmt.Sprintf("%s%020d-%020d-%d", s.directory(), s.After, s.Last, s.Until.UnixNano())
}

func (s Segment) name() string { return s.position() + "-" + s.sum.String() }

// parseSegment parses the name of an object, and reports whether it is that of a segment.
func parseSegment(o Object) (s Segment, ok bool) {
	path := strings.Split(o.Name, "/")
	if len(path) != 4 {
		return s, false
	}
	var until int64
	var hash []byte
	_, err := fmt.Sscanf(path[3], "%d-%d-%d-%x", &s.After, &s.Last, &until, &hash)
	copy(s.sum[:], hash)
	s.Lineage, s.Until, s.size = path[1], time.Unix(0, until).UTC(), o.Size
	return s, err == nil && s.After <= s.Last && s.name() == o.Name
}

// WithLogKey returns a copy of r that signs segments with key, and refuses to read those that are
// not signed with it. Encryption alone proves no origin, because the recipients' keys are public.
func (r *Repository) WithLogKey(key []byte) *Repository {
	keyed := *r
	keyed.logKey = key
	return &keyed
}

// mac returns the HMAC that follows the compressed body of a segment.
func (r *Repository) mac(body []byte) []byte {
	h := hmac.New(sha256.New, r.logKey)
	h.Write(body)
	return h.Sum(nil)
}

// authenticate removes the HMAC from a decrypted segment, and checks it if r has the key.
func (r *Repository) authenticate(data []byte) ([]byte, error) {
	body := data[:max(0, len(data)-sha256.Size)]
	if r.logKey != nil && !hmac.Equal(data[len(body):], r.mac(body)) {
		return nil, errors.New("the segment was not written by the cluster; " +
			"restore an earlier time, and check who can write to the destination")
	}
	return body, nil
}

// PutSegment compresses, encrypts and stores a segment. Segments may overlap.
func (r *Repository) PutSegment(ctx context.Context, s Segment, entries []Entry) (Segment, error) {
	data, err := cbor.Marshal(segmentBody{s.position(), entries})
	if err == nil {
		data = r.codec.encoder.EncodeAll(data, nil)
		data, err = r.keys.seal(append(data, r.mac(data)...))
	}
	if err != nil {
		return s, err
	}
	s.sum = sha256.Sum256(data)
	return s, r.store.Put(ctx, s.name(), data)
}

// DeleteSegment deletes a stored segment.
func (r *Repository) DeleteSegment(ctx context.Context, s Segment) error {
	return r.store.Delete(ctx, s.name())
}

// Segments lists all segments, by lineage and in the order of the log.
func (r *Repository) Segments(ctx context.Context) ([]Segment, error) {
	return r.listSegments(ctx, logPrefix)
}

func (r *Repository) listSegments(ctx context.Context, prefix string) (all []Segment, err error) {
	err = r.store.List(ctx, prefix, func(o Object) error {
		if s, ok := parseSegment(o); ok {
			all = append(all, s)
		}
		return nil
	})
	slices.SortFunc(all, func(a, b Segment) int {
		return cmp.Or(strings.Compare(a.Lineage, b.Lineage), cmp.Compare(a.After, b.After),
			cmp.Compare(a.Last, b.Last), a.Until.Compare(b.Until))
	})
	return all, err
}

// Follow returns the last segment of the log that continues s, or s itself. It passes over small
// gaps, because the segments right after s may have been pruned.
func (r *Repository) Follow(ctx context.Context, s Segment) (Segment, error) {
	for listed := ""; ; {
		next := Segment{Lineage: s.Lineage, After: s.Last}.directory()
		if next == listed {
			return s, nil
		}
		found, err := r.listSegments(ctx, next)
		if err != nil {
			return s, err
		}
		for _, other := range found {
			if other.Last > s.Last {
				s = other
			}
		}
		listed = next
	}
}

var errSegmentDamaged = errors.New("is missing or damaged")

func (s Segment) errDamaged() error {
	return fmt.Errorf("the log after index %d %w: %s", s.After, errSegmentDamaged, s.name())
}

// getSegment fetches a segment and verifies its hash.
func (r *Repository) getSegment(ctx context.Context, s Segment) ([]byte, error) {
	data, err := r.store.Get(ctx, s.name(), maxBlobObject)
	if missing(err) || err == nil && sha256.Sum256(data) != s.sum {
		err = s.errDamaged()
	}
	return data, err
}

// readSegment returns the entries of a segment.
func (r *Repository) readSegment(ctx context.Context, s Segment) ([]Entry, error) {
	if s.isHeartbeat() {
		return nil, nil // it may have been replaced since it was listed
	}
	data, err := r.getSegment(ctx, s)
	if err != nil {
		return nil, err
	}
	if isSealed(data) {
		data, err = r.keys.open(data)
	}
	if err == nil {
		data, err = r.authenticate(data)
	}
	if err == nil {
		data, err = r.codec.decoder.DecodeAll(data, nil)
	}
	var body segmentBody
	if err == nil {
		err = indexDecoding.Unmarshal(data, &body)
	}
	if err == nil && body.Position != s.position() {
		err = errors.New("the segment was renamed")
	}
	if err != nil {
		return nil, fmt.Errorf("read the log after index %d: %w", s.After, err)
	}
	return body.Entries, nil
}
