package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"trivet/cmd/trivet/cli"
)

const (
	// stopTimeout is how long a command may take to end after SIGTERM or SIGINT.
	stopTimeout = 3 * time.Second
	// repeatDelay is how long a repeated signal counts as the same one: a terminal and timeout(1)
	// send theirs to the process and to its group. A later one ends the process at once.
	repeatDelay = time.Second
)

// extraStopTime holds the duration set by allowForStopping.
var extraStopTime atomic.Int64

// allowForStopping adds d to stopTimeout, for a command that has sessions to drain.
func allowForStopping(d time.Duration) { extraStopTime.Store(int64(d)) }

// handleSignals returns a context that SIGTERM and SIGINT cancel, and a function that restores the
// default action of both. If the command does not return in time after a signal, because it is
// blocked in a read or a lock, the process exits. That is safe: all commands survive a crash.
func handleSignals() (ctx context.Context, release func()) {
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)

	release = func() { signal.Stop(signals) }
	go func() {
		<-signals
		cancel()
		time.AfterFunc(repeatDelay, release)
		time.Sleep(stopTimeout)
		time.Sleep(time.Duration(extraStopTime.Load()))
		exit := func() { os.Exit(cli.ExitFailed) }
		time.AfterFunc(time.Second, exit) // standard error may be blocked too
		fmt.Fprintln(os.Stderr, "trivet: stopped by a signal before the command was complete")
		exit()
	}()
	return ctx, release
}
