package submit

import (
	"context"
	"io"
	"log/slog"
	"net/netip"
	"sync"
	"time"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/notice"
	"trivet/internal/mail/route"
	"trivet/internal/mail/sendas"
	"trivet/internal/mail/sieve/scripts"
	"trivet/spam"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/message"
)

// Store is the part of [storage.Store] that a [Service] uses.
type Store interface {
	Resolve(ctx context.Context, address string) (storage.Recipient, error)
	ResolveAvoiding(ctx context.Context, address string, closed []string) (storage.Recipient, error)
	Domains(ctx context.Context) ([]storage.Domain, error)
	Account(ctx context.Context, id int64) (storage.Account, error)
	DKIMKeys(ctx context.Context, domain string) ([]storage.DKIMKey, error)
	Submitted(
		ctx context.Context, account int64, limit storage.SubmissionLimit,
	) (storage.SubmissionState, error)

	PrepareScanned(
		ctx context.Context, r io.Reader, scanned *message.Message,
	) (*storage.Content, error)
	Deliver(ctx context.Context, d storage.Delivery) (storage.Delivered, error)
	DeliverAll(ctx context.Context, all []storage.Delivery) ([]storage.Delivered, error)

	Vacation(ctx context.Context, account int64) (storage.Vacation, error)
	Answered(ctx context.Context, account int64, sender string, since time.Time) (bool, error)
	FilterForward(
		ctx context.Context, account int64, envelope func() (*message.Envelope, error),
	) (string, error)
	SpamChoiceOf(ctx context.Context, account int64) (storage.SpamChoice, error)
}

// Config configures a [Service]. Hostname, Store, Logger and Clock are required.
type Config struct {
	Hostname string // this server's name in header fields
	Node     string // this node's name in traces
	Store    Store
	Logger   *slog.Logger
	Clock    func() time.Time
	Limits   Limits
	// Policy, if set, replaces RevealClient and two of the Limits. It is called at each use.
	Policy   func() Policy
	SpoolDir string // holds large messages temporarily; empty: the system's temporary directory

	// Scripts runs the recipients' rules and Sieve scripts. If it is nil, Store files the copies.
	Scripts *scripts.Store
	// Preferences gives the language of notices. If it is nil, they are in English.
	Preferences notice.Store

	// RevealClient puts a user's IP address into the Received field. Traces always record it.
	RevealClient bool
	// Delegators, if set, lets users who have logged in send for their colleagues.
	Delegators sendas.Delegators
	// SRSKey returns the secret for rewritten senders. Without it, mail from other domains cannot
	// be forwarded.
	SRSKey func(context.Context) ([]byte, error)
	// Resolver looks up the DMARC policy and the DKIM keys of an author whose message is passed on. It may be nil.
	Resolver dmarc.Resolver
	// UnsubscribeLinks reports whether the queue adds a personal unsubscribe link to the copy for
	// each external member of a group.
	UnsubscribeLinks func() bool
	// BackupMX reports whether this server is a backup MX for a recipient. If so, refusal is the
	// primary's answer for that recipient, or nil if the primary accepts it or cannot be reached.
	BackupMX func(ctx context.Context, recipient string) (isBackup bool, refusal *Error)
	// AskShared returns the refusal of a recipient by the server that shares its domain, or nil. client
	// is zero, or else has sent the message, which is not passed back to it.
	AskShared func(ctx context.Context, recipient string, client netip.Addr) *Error
	// Closed, if set, reports whether the first address of a route takes no mail from other servers.
	Closed func(context.Context, route.Route) (bool, error)
	// Scanner, if set, checks users' messages for viruses. An error that wraps [spam.ErrTemporary] defers
	// the message.
	Scanner spam.Check
	// Wrote is called with the recipients of each message that a user has sent. It must not block.
	Wrote func(account int64, to []Correspondent)
	// Healthy returns an error while no mail can be stored, for example because the disk is full.
	Healthy func(context.Context) error
}

// Limits are the limits on messages. Zero means no limit.
type Limits struct {
	MessageBytes int64
	HeaderBytes  int64
	LineBytes    int           // including CRLF
	Hops         int           // Received fields; more indicate a mail loop
	Recipients   int           // most recipients of one Request
	StoreTime    time.Duration // time limit for signing and storing one message
	Hourly       storage.SubmissionLimit
}

// Service accepts messages. It is safe for concurrent use.
type Service struct {
	cfg     Config
	srs     envelope.SRS
	signer  signer
	buffers sync.Pool // of *spoolBuffers
}

// New returns a Service.
func New(cfg Config) *Service {
	return &Service{
		cfg:     cfg,
		srs:     envelope.SRS{Key: cfg.SRSKey, Now: cfg.Clock},
		signer:  signer{store: cfg.Store, hostname: cfg.Hostname, log: cfg.Logger},
		buffers: sync.Pool{New: newSpoolBuffers},
	}
}

// Ready returns an error if no mail can be stored at the moment.
func (s *Service) Ready(ctx context.Context) error {
	if s.cfg.Healthy == nil {
		return nil
	}
	return s.cfg.Healthy(ctx)
}

// sendAs returns the rule for the addresses that a user may send as.
func (s *Service) sendAs(u User) sendas.Rule {
	r := sendas.Rule{Directory: s.cfg.Store}
	if u.LoggedIn {
		r.Delegators = s.cfg.Delegators
	}
	return r
}
