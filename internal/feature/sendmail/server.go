package sendmail

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"trivet/internal/mail/submit"
	"trivet/storage"
)

const (
	maxEnvelope = 256 << 10 // bytes
	maxOpen     = 8         // connections of one user
)

// Server is the node's end.
type Server struct {
	Store     *storage.Store
	Submitter func() *submit.Service
	Hostname  func() string
	// Outside returns the policy sendmail-outside.
	Outside func() string
	// Ready, if set, returns why the node cannot store a message now. The caller then waits.
	Ready func() error

	mu    sync.Mutex
	users map[uint32]*usage
}

// usage counts what a Unix user does on this node.
type usage struct {
	open  int
	since time.Time
	sent  storage.SubmissionLimit
}

// Listen opens the socket for a data directory.
func Listen(dir string) (*net.UnixListener, error) {
	socket, _, err := socketOf(dir)
	if err != nil {
		return nil, err
	}
	return net.ListenUnix("unix", socket)
}

// Serve takes messages until ctx ends or l fails, and closes l.
func (s *Server) Serve(ctx context.Context, l *net.UnixListener) error {
	var running sync.WaitGroup
	defer running.Wait()
	defer l.Close()
	defer context.AfterFunc(ctx, func() { l.Close() })()

	for {
		conn, err := l.AcceptUnix()
		if err != nil {
			return err
		}

		_ = conn.SetDeadline(time.Now().Add(timeout)) // an open connection takes it
		if s.Ready != nil {
			if err := s.Ready(); err != nil {
				answer(conn, Result{Status: exitTemporary, Text: "the message was not sent: " + err.Error(), Busy: true})
				continue
			}
		}

		uid, err := peerOf(conn)
		if err != nil || !s.enter(uid) {
			answer(conn, Result{exitTemporary, "the message was not sent: too many are being sent at once", true})
			continue
		}

		running.Go(func() {
			defer s.with(uid, func(u *usage) { u.open-- })
			defer context.AfterFunc(ctx, func() { conn.SetReadDeadline(time.Now()) })()
			answer(conn, s.receive(ctx, conn, uid))
		})
	}
}

func answer(conn net.Conn, r Result) {
	_ = json.NewEncoder(conn).Encode(r) // a caller without an answer reports that
	conn.Close()
}

func (s *Server) with(uid uint32, do func(*usage)) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.users == nil {
		s.users = map[uint32]*usage{}
	}
	if s.users[uid] == nil {
		s.users[uid] = new(usage)
	}
	do(s.users[uid])
}

func (s *Server) enter(uid uint32) (ok bool) {
	s.with(uid, func(u *usage) {
		if ok = u.open < maxOpen; ok {
			u.open++
		}
	})
	return ok
}

// spend applies the hourly limits of accounts to each Unix user but root.
func (s *Server) spend(uid uint32, recipients int) (ok bool) {
	limit := s.Submitter().Policy().Hourly
	within := func(used, limit int64) bool { return limit == 0 || used <= limit }

	s.with(uid, func(u *usage) {
		if time.Since(u.since) > time.Hour {
			u.since, u.sent = time.Now(), storage.SubmissionLimit{}
		}

		next := storage.SubmissionLimit{Messages: u.sent.Messages + 1, Recipients: u.sent.Recipients + int64(recipients)}
		if ok = uid == 0 || within(next.Messages, limit.Messages) && within(next.Recipients, limit.Recipients); ok {
			u.sent = next
		}
	})
	return ok
}

func (s *Server) receive(ctx context.Context, conn io.Reader, uid uint32) Result {
	var e Envelope
	in := bufio.NewReaderSize(conn, maxEnvelope)
	if line, err := in.ReadSlice('\n'); err != nil || json.Unmarshal(line, &e) != nil {
		return failure(exitData, "the list of recipients is too long, or cannot be read")
	}
	if !s.spend(uid, len(e.To)) {
		return failure(exitTemporary, "this user has sent as much as the policies submission-messages and submission-recipients allow in an hour")
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	note, err := s.send(ctx, loginOf(uid), e, &exactly{io.LimitedReader{R: in, N: e.Size}})
	if err != nil {
		return s.resultOf(err)
	}
	return Result{Text: note}
}

func (s *Server) resultOf(err error) Result {
	if r, ok := errors.AsType[Result](err); ok {
		return r
	}

	refusal := s.Submitter().Refusal("sendmail", err)
	if refusal.Temporary() {
		return failure(exitTemporary, "%s", refusal.Text)
	}
	return failure(statusOf(refusal), "the message was sent to nobody: %s", refusal.Text)
}

// statusOf returns the exit status for a permanent refusal.
func statusOf(refusal *submit.Error) int {
	switch refusal.Enhanced[1] {
	case 1: // RFC 3463: addressing
		return exitNoUser
	case 7: // policy
		return exitDenied
	}
	return exitData
}

// exactly fails if a message ends before its announced size, as when the caller is killed.
type exactly struct{ io.LimitedReader }

func (r *exactly) Read(p []byte) (int, error) {
	n, err := r.LimitedReader.Read(p)
	if err == io.EOF && r.N > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}
