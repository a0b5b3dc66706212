package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"syscall"
	"time"

	"trivet/node/clock"
	"trivet/node/datadir"
)

// lateTimeout is how long a starting node waits for a volume or network address that may appear
// late during boot. After that the process exits with the error, and the service manager restarts
// it.
const (
	lateTimeout = time.Minute
	latePoll    = 200 * time.Millisecond
)

// WaitFor retries a startup step, for up to a minute, while it fails because a volume, an address
// or DNS is not available yet. It returns nil if ctx ends.
func WaitFor(ctx context.Context, log *slog.Logger, step func() error) error {
	began := time.Now()
	warned := false
	for {
		err := step()
		if err == nil || !isTransient(err) || time.Since(began) > lateTimeout {
			return err
		}

		if !warned {
			warned = true
			log.Warn("waiting for a volume, network address or DNS to become available", "error", err, "limit",
				lateTimeout)
		}

		if !clock.Sleep(ctx, latePoll) {
			return nil
		}
	}
}

// isTransient reports whether err may go away by waiting.
func isTransient(err error) bool {
	var volume *datadir.VolumeError
	var name *net.DNSError
	return errors.As(err, &volume) || errors.Is(err, syscall.EADDRNOTAVAIL) ||
		errors.As(err, &name) && !name.IsNotFound
}
