package mail

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"time"

	"trivet/internal/base/concurrent"
	"trivet/internal/base/work"
	"trivet/internal/mail/emails"
	"trivet/internal/mail/mailindex"
	"trivet/internal/mail/submissions"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// pollInterval is how often the leader looks for due messages and snoozes.
const pollInterval = 500 * time.Millisecond

// Sender submits the messages that users write, and the notices about them; [submit.Service] is one.
// It refuses with a [*submit.Error].
type Sender interface {
	Check(ctx context.Context, r submit.Request) error
	Send(ctx context.Context, r submit.Request) error
	SendOwn(ctx context.Context, o submit.Own) error
	PrepareOwn(ctx context.Context, o submit.Own) ([]storage.Delivery, error)
}

// Config holds the dependencies of a [Service].
type Config struct {
	Store Store
	// Index is the Store's index of threads, dates and changes. Without it, lists and threads read
	// whole mailboxes, and there are no states.
	Index  *mailindex.Index
	Sender Sender
	// MaxMessageSize returns the size in bytes above which Sender refuses a message. It may be nil.
	MaxMessageSize func() int64
	// Submissions is needed only for [User.Send].
	Submissions *submissions.Store
	// DirectoryVersion, if set, grows whenever an address changes. It lets identities be cached.
	DirectoryVersion func() uint64
	// AddressesTo lists the addresses that may lead to an account. Without it, only aliases are identities.
	AddressesTo func(ctx context.Context, account string) ([]string, error)
	// State is the whole state behind Store. Without it, a share does not include later mailboxes, and nothing
	// that it opens is named.
	State *storage.Store
	// Unsubscribe sends a one-click request (RFC 8058) to a URL that a stranger has chosen.
	Unsubscribe func(ctx context.Context, url string) error
	Logger      *slog.Logger     // nil: slog.Default
	Now         func() time.Time // nil: time.Now
}

// Service is the mail of all accounts. It is safe for concurrent use.
type Service struct {
	store       Store
	index       *mailindex.Index
	views       *emails.Views
	sender      Sender
	submissions *submissions.Store
	unsubscribe func(ctx context.Context, url string) error
	log         *slog.Logger
	now         func() time.Time
	recipients  recipientCache
	maxSize     func() int64

	state *storage.Store

	addressesTo      func(ctx context.Context, account string) ([]string, error)
	directoryVersion func() uint64
	addresses        concurrent.Map // of cachedAddresses, by account id

	attempts map[int64]attempts // by outbox entry; only for sendDue
}

// New returns a service.
func New(cfg Config) *Service {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &Service{store: cfg.Store, index: cfg.Index, sender: cfg.Sender, maxSize: cfg.MaxMessageSize,
		views:       emails.NewViews(cfg.Index, cfg.Store),
		submissions: cfg.Submissions, directoryVersion: cfg.DirectoryVersion,
		addressesTo: cfg.AddressesTo, state: cfg.State,
		unsubscribe: cfg.Unsubscribe, log: cmp.Or(cfg.Logger, slog.Default()), now: cfg.Now}
}

// MaxMessageSize returns the size of the largest message that can be sent, in bytes.
func (s *Service) MaxMessageSize() int64 {
	if s.maxSize == nil {
		return math.MaxInt64
	}
	return s.maxSize()
}

// User is the service as one account sees it. Every method checks the account's current rights.
type User struct {
	Account storage.Account
	service *Service
	store   Store
}

// For returns the view of an account that the caller has authenticated.
func (s *Service) For(a storage.Account) *User { return &User{a, s, s.store} }

// Jobs returns the leader's work: sending the messages and ending the snoozes that are due.
func (s *Service) Jobs() []work.Job {
	job := func(name, table string, effect work.Effect, run func(context.Context) error) work.Job {
		return work.Job{Name: name, Effect: effect, Run: run, Every: pollInterval, Table: table,
			Retry: work.Backoff{First: retryAfter}}
	}
	return []work.Job{
		job("send scheduled drafts", "outbox", work.Requested, s.sendDue),
		job("send held messages", "sent_hold", work.Requested, s.releaseDue),
		job("return snoozed messages", "snooze", work.Internal, s.wakeDue),
	}
}

// ProcessDue runs each job once, for tests that have no worker.
func (s *Service) ProcessDue(ctx context.Context) error {
	return errors.Join(s.sendDue(ctx), s.releaseDue(ctx), s.wakeDue(ctx))
}
