package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"
)

// Store holds named objects. Its methods are safe for concurrent use.
type Store interface {
	// Put stores an object atomically. The object is durable when Put returns nil.
	Put(ctx context.Context, name string, data []byte) error
	// Get reads an object of at most limit bytes. It fails with fs.ErrNotExist if there is no such
	// object.
	Get(ctx context.Context, name string, limit int64) ([]byte, error)
	// List calls each for the objects whose names begin with prefix, which ends in a slash, in any order.
	List(ctx context.Context, prefix string, each func(Object) error) error
	// Delete removes an object. A missing object is not an error.
	Delete(ctx context.Context, name string) error
	// String returns the location, without credentials.
	String() string
}

// Object describes an object found by [Store.List].
type Object struct {
	Name     string
	Size     int64
	Modified time.Time
}

const schemeS3 = "s3://"

// ErrLocation means that a location is neither a directory nor an S3 URL.
var ErrLocation = errors.New("a backup must be stored in a directory or in s3://BUCKET/PREFIX")

// Open opens a location: a directory, which need not exist yet, or s3://BUCKET/PREFIX. access may
// be nil for a directory.
func Open(location string, access *Access) (Store, error) {
	if rest, ok := strings.CutPrefix(location, schemeS3); ok {
		bucket, prefix, _ := strings.Cut(rest, "/")
		if bucket == "" {
			return nil, fmt.Errorf("%w, not in %q", ErrLocation, location)
		}
		return openS3(bucket, strings.Trim(prefix, "/"), access)
	}
	if location == "" || strings.Contains(location, "://") {
		return nil, fmt.Errorf("%w, not in %q", ErrLocation, location)
	}
	path, err := filepath.Abs(location)
	if err != nil {
		return nil, err
	}
	return folder(path), nil
}

// Remote reports whether a location is in S3 rather than in a local directory.
func Remote(location string) bool { return strings.HasPrefix(location, schemeS3) }

func missing(err error) bool { return errors.Is(err, fs.ErrNotExist) }
