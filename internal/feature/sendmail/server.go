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
	// Ready returns why the node cannot store a message now.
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
		if err := s.Ready(); err != nil {
			answer(conn, busy(err.Error()))
			continue
		}

		uid, err := peerOf(conn)
		if err != nil || !s.enter(uid) {
			answer(conn, busy("too many messages are being sent at once"))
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

// refund undoes [Server.spend] for a message that will be offered again.
func (s *Server) refund(uid uint32, recipients int) {
	s.with(uid, func(u *usage) {
		u.sent = storage.SubmissionLimit{Messages: max(u.sent.Messages-1, 0), Recipients: max(u.sent.Recipients-int64(recipients), 0)}
	})
}

func (s *Server) receive(ctx context.Context, conn io.Reader, uid uint32) Result {
	in := bufio.NewReaderSize(conn, maxEnvelope)
	e, err := readEnvelope(in)
	if err != nil {
		return failure(exitData, "the list of recipients is too long, or cannot be read")
	}
	return s.take(ctx, uid, e, in)
}

func readEnvelope(in *bufio.Reader) (e Envelope, _ error) {
	line, err := in.ReadSlice('\n')
	if err == nil {
		err = json.Unmarshal(line, &e)
	}
	return e, err
}

// take delivers a Unix user's message, within that user's limits.
func (s *Server) take(ctx context.Context, uid uint32, e Envelope, content io.Reader) Result {
	if !s.spend(uid, len(e.To)) {
		return failure(exitTemporary, "this user has sent as much as the policies submission-messages and submission-recipients allow in an hour")
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	note, err := s.send(ctx, loginOf(uid), e, &exactly{io.LimitedReader{R: content, N: e.Size}})
	if err == nil {
		return Result{Text: note}
	}

	result := s.resultOf(err)
	if !result.bounced {
		s.refund(uid, len(e.To))
	}
	return result
}

func (s *Server) resultOf(err error) Result {
	if r, ok := errors.AsType[Result](err); ok {
		return r
	}

	refusal := s.Submitter().Refusal("sendmail", err)
	if refusal.Temporary() {
		return failure(exitTemporary, "%s", refusal.Text)
	}
	return Result{Status: statusOf(refusal), Text: "the message was sent to nobody: " + refusal.Text, bounced: true}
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
