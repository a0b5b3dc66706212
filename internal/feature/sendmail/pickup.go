package sendmail

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	// retryAfter is the pause before a message is offered again.
	retryAfter = time.Minute
	// staleAfter is the age at which a file that is no message is removed. Until then, it may be being written.
	staleAfter = 24 * time.Hour
)

var errNoMessage = errors.New("the file is a link, is unfinished, or was not written by sendmail")

// Pickup empties a maildrop. It is not safe for concurrent use.
type Pickup struct {
	Server   *Server
	Maildrop Maildrop
	Log      *slog.Logger

	deferred map[string]deferral // by file name
}

// deferral is a failed attempt.
type deferral struct {
	at  time.Time
	err error
}

// Run offers the waiting messages to the node, the oldest first. It returns why one still waits, if any does.
func (p *Pickup) Run(ctx context.Context) (waits error) {
	files, err := p.list()
	if err != nil {
		return err
	}

	deferred := map[string]deferral{}
	for _, info := range files {
		last := p.deferred[info.Name()]
		if time.Since(last.at) >= retryAfter && ctx.Err() == nil && p.Server.Ready() == nil {
			last = deferral{time.Now(), p.take(ctx, info)}
		}

		if last.err != nil {
			deferred[info.Name()] = last
		}
		if last.err != nil && !errors.Is(last.err, errNoMessage) {
			waits = fmt.Errorf("%s: %w", p.Maildrop.path(info.Name()), last.err)
		}
	}

	p.deferred = deferred
	return waits
}

// list returns the files by age, but no more of one user than sendmail would leave.
func (p *Pickup) list() (files []fs.FileInfo, _ error) {
	counts := map[uint32]int{}
	for info, err := range p.Maildrop.files() {
		if err != nil {
			return nil, err
		}

		uid, _ := ownerOf(info)
		if counts[uid]++; counts[uid] <= maxWaiting {
			files = append(files, info)
		}
	}

	slices.SortFunc(files, func(a, b fs.FileInfo) int { return a.ModTime().Compare(b.ModTime()) })
	return files, nil
}

// take delivers or bounces a message, and then removes its file. After a crash in between, the node knows the ID.
func (p *Pickup) take(ctx context.Context, info fs.FileInfo) error {
	path := p.Maildrop.path(info.Name())
	err := errNoMessage
	if info.Mode().IsRegular() && !strings.HasSuffix(info.Name(), unfinished) {
		err = p.offer(ctx, info.Name())
	}

	switch {
	case errors.Is(err, errNoMessage) && time.Since(info.ModTime()).Abs() > staleAfter:
		p.Log.Warn("a file in the maildrop is removed", "file", path, "error", err)
	case err != nil:
		return err
	}
	return os.Remove(path)
}

// offer returns nil if the node has dealt with a message. Its sender is the file's owner. A link could make that anybody,
// and so could a file that somebody else has written for another purpose, which therefore must name itself.
func (p *Pickup) offer(ctx context.Context, name string) error {
	file, err := openUnlinked(p.Maildrop.path(name))
	if err != nil {
		return err
	}
	defer file.Close()

	info, err := file.Stat()
	if err != nil {
		return err
	}
	uid, links := ownerOf(info)
	if !info.Mode().IsRegular() || links != 1 {
		return errNoMessage
	}

	in := bufio.NewReaderSize(file, maxEnvelope)
	e, err := readEnvelope(in)
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
		return err
	}
	if err != nil || e.ID != name || e.Size >= info.Size() {
		return errNoMessage
	}

	if result := p.Server.take(ctx, uid, e, in); result.Status != 0 && !result.bounced {
		return result
	}
	return nil
}
