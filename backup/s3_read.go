package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"trivet/internal/base/work"
)

// The S3 client repeats a failed request for a few seconds, but not one whose response breaks off.
const (
	// maxRetries limits the consecutive retries that make no progress. The pause before each one
	// doubles, so together they outlast an outage of about two minutes.
	maxRetries = 10
	// stallTimeout is how long a download may go without receiving a byte.
	// With its retries, a download waits at least a minute and a half for the server.
	stallTimeout = 30 * time.Second
)

var readBackoff = work.Backoff{First: 100 * time.Millisecond, Max: time.Minute}

var errStalled = errors.New("the server stopped sending")

// retry calls attempt until it succeeds, fails permanently, or keeps failing without progress.
func retry(ctx context.Context, transient func(error) bool, attempt func() (progress int, err error)) error {
	for failures, best := 0, 0; ; failures++ {
		progress, err := attempt()
		if err == nil || !transient(err) {
			return err
		}
		if progress > best {
			failures, best = 0, progress
		}
		if failures == maxRetries {
			return fmt.Errorf("gave up after %d retries: %w", maxRetries, err)
		}
		if !work.Sleep(ctx, readBackoff.After(failures+1)) {
			return ctx.Err()
		}
	}
}

// isTransient reports whether err is a network failure or a temporary refusal.
func isTransient(err error) bool {
	status := minio.ToErrorResponse(err).StatusCode
	return status == 0 || status >= http.StatusInternalServerError ||
		status == http.StatusRequestTimeout || status == http.StatusTooManyRequests
}

// Get implements [Store]. It continues a broken download where it stopped.
func (b *bucket) Get(ctx context.Context, name string, limit int64) ([]byte, error) {
	var data bytes.Buffer
	err := retry(ctx, isTransient, func() (int, error) {
		err := b.getRest(ctx, name, &data, limit+1)
		return data.Len(), err
	})
	if err == nil && int64(data.Len()) > limit {
		err = errLarger(limit)
	}
	return data.Bytes(), b.explain(err)
}

// getRest appends the rest of an object to data, up to a total of limit bytes.
func (b *bucket) getRest(ctx context.Context, name string, data *bytes.Buffer, limit int64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(stallTimeout, func() { cancel(errStalled) })
	defer stall.Stop()
	// Ask for the last byte again: an empty range would be refused.
	from := max(data.Len()-1, 0)
	var options minio.GetObjectOptions
	if from > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", from))
	}
	body, _, header, err := minio.Core{Client: b.client}.GetObject(ctx, b.name, b.key(name), options)
	if err != nil {
		return err
	}
	defer body.Close()
	if header.Get("Content-Range") == "" { // the server sends the whole object
		from = 0
	}
	data.Truncate(from)
	_, err = data.ReadFrom(watchedReader{io.LimitReader(body, limit-int64(from)), stall, stallTimeout})
	return err
}

// watchedReader restarts a stall timer at each read.
type watchedReader struct {
	io.Reader
	stall *time.Timer
	limit time.Duration
}

func (r watchedReader) Read(p []byte) (int, error) {
	r.stall.Reset(r.limit)
	return r.Reader.Read(p)
}

// isBrokenOff reports whether a connection failed during a response.
func isBrokenOff(err error) bool {
	_, unanswered := errors.AsType[*url.Error](err)
	_, network := errors.AsType[net.Error](err)
	return !unanswered && (network || errors.Is(err, io.ErrUnexpectedEOF))
}

// List implements [Store]. It continues a listing that breaks off. Unlike Get, it does not wait for
// an unreachable server: every command lists first, and a wrong endpoint must fail quickly.
func (b *bucket) List(ctx context.Context, prefix string, each func(Object) error) error {
	options := minio.ListObjectsOptions{Prefix: b.key(prefix), Recursive: true}
	listed := 0
	var stopped error
	err := retry(ctx, isBrokenOff, func() (int, error) {
		for o := range b.client.ListObjectsIter(ctx, b.name, options) {
			if o.Err != nil {
				return listed, o.Err
			}
			name := strings.TrimPrefix(strings.TrimPrefix(o.Key, b.prefix), "/")
			if stopped = each(Object{Name: name, Size: o.Size, Modified: o.LastModified}); stopped != nil {
				break
			}
			listed, options.StartAfter = listed+1, o.Key
		}
		return listed, nil
	})
	return cmp.Or(stopped, b.explain(err), ctx.Err())
}
