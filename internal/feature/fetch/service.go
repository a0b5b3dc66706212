package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/imap/migrate"
	"trivet/internal/auth/remoteauth"
	"trivet/internal/base/printable"
	"trivet/internal/feature/fetch/state"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// The types of the state that callers need.
type (
	Source = state.Source
	Ref    = state.Ref
	Change = state.Change
)

// DefaultMinutes is the usual time between two passes. Gmail asks clients not to poll more often.
const DefaultMinutes = 10

const (
	maxMinutes  = 24 * 60
	maxMessages = 200_000 // in the mailbox of a source
	maxText     = 1024    // bytes of a name or a password
	maxTries    = 30      // logins that a user may cause in an hour; each could be a guess
	loginTime   = 25 * time.Second
)

// Config holds the dependencies of a [Service].
type Config struct {
	Store   *storage.Store
	Log     *slog.Logger
	Now     func() time.Time
	Largest func() int64 // bytes of a message

	// Dial and Transport must reach only the addresses that users may reach.
	Dial      func(ctx context.Context, network, address string) (net.Conn, error)
	Transport http.RoundTripper
	// Prepare filters a message; see [submit.Service.PrepareFetched].
	Prepare func(context.Context, submit.Fetched) ([]storage.Delivery, error)
	// Notify tells the owner of a source about its problem.
	Notify func(context.Context, Source) error
	// Key returns the cluster's secret for sign-ins, and PageURL the address of one of its pages.
	Key     func(context.Context) ([]byte, error)
	PageURL func(path string) (string, error)
}

// Service manages sources and fetches from them. It is safe for concurrent use.
type Service struct {
	cfg   Config
	state *state.Store

	mu    sync.Mutex
	tries map[int64][]time.Time // by account
}

// New returns a Service.
func New(cfg Config) *Service {
	return &Service{cfg: cfg, state: cfg.Store.Fetching, tries: map[int64][]time.Time{}}
}

// Sources returns the sources of an account.
func (s *Service) Sources(ctx context.Context, account int64) ([]Source, error) {
	return s.state.Sources(ctx, account)
}

// Add stores a source after it has opened its mailbox. With newOnly, the messages that are there now
// are never fetched. Adding a source again replaces its login and its options.
func (s *Service) Add(ctx context.Context, source Source, newOnly bool) (_ Source, err error) {
	if err := normalize(&source); err != nil {
		return Source{}, err
	}
	if err := s.try(ctx, &source, newOnly); err != nil {
		return Source{}, err
	}
	if source.ID, err = s.state.Save(ctx, source); err != nil {
		return Source{}, err
	}
	return s.state.Source(ctx, source.Ref)
}

// normalize checks what a user has entered, and fills in the defaults.
func normalize(source *Source) error {
	server, err := migrate.ParseServer(strings.ToLower(source.Server))
	if err != nil {
		return &Failure{ProblemServer, err}
	}
	source.Server, source.Minutes = server.URL(), cmp.Or(source.Minutes, DefaultMinutes)
	if source.Mailbox == "" || strings.EqualFold(source.Mailbox, storage.Inbox) {
		source.Mailbox = storage.Inbox
	}
	if source.User == "" || slices.ContainsFunc(
		[]string{source.Server + source.User + source.Mailbox, source.Password},
		func(text string) bool { return len(text) > maxText || !printable.IsLine(text) }) {
		return invalid(fmt.Errorf("give a user name; the names together, and the password, "+
			"must each be one line of at most %d bytes", maxText))
	}
	if source.Pin, err = remoteauth.ParsePin(source.Pin); err != nil {
		return invalid(err)
	}
	return checkMinutes(source.Minutes)
}

func checkMinutes(minutes int64) error {
	if minutes < 1 || minutes > maxMinutes {
		return invalid(fmt.Errorf("the interval must be 1 to %d minutes", maxMinutes))
	}
	return nil
}

func invalid(err error) error {
	return &storage.Error{Op: "fetch mail", Kind: storage.KindInvalid, Err: err}
}

// try checks that a pass over a new source can work, and sets its start.
func (s *Service) try(ctx context.Context, source *Source, newOnly bool) error {
	ctx, cancel := context.WithTimeout(ctx, loginTime)
	defer cancel()
	now := s.cfg.Now()
	r, err := s.open(ctx, source)
	if err != nil {
		return err
	}
	defer r.Close()
	if newOnly && len(r.uids) > 0 {
		source.Start, source.StartTime = r.key(r.uids[len(r.uids)-1]), now.UnixMilli()
	}
	if source.Delete {
		return r.delete(ctx, nil)
	}
	return nil
}

// Change changes the options of a source, and makes it due at once.
func (s *Service) Change(ctx context.Context, c Change) error {
	if c.Minutes != nil {
		if err := checkMinutes(*c.Minutes); err != nil {
			return err
		}
	}
	return s.state.Change(ctx, c)
}

// Remove deletes a source with its credentials. The fetched mail stays.
func (s *Service) Remove(ctx context.Context, r Ref) error { return s.state.Remove(ctx, r) }

// CountTry counts a login at another server that a user asks for, and refuses too many.
func (s *Service) CountTry(account int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Now()
	tries := slices.DeleteFunc(s.tries[account], func(t time.Time) bool { return now.Sub(t) >= time.Hour })
	if len(tries) >= maxTries {
		return &Failure{ProblemOften, errors.New("too many logins at other servers")}
	}
	s.tries[account] = append(tries, now)
	return nil
}
