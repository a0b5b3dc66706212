package smtp

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"trivet/auth"
	"trivet/internal/mail/recorded"
	"trivet/internal/mail/route"
	"trivet/internal/mail/sieve/scripts"
	"trivet/internal/mail/submit"
	"trivet/spam"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/message"
)

// Config configures a [Server]. Hostname and Store are required.
type Config struct {
	Hostname string // this server's name in the greeting and in Received fields
	Store    Store
	Logger   *slog.Logger     // nil: slog.Default
	Limits   Limits           // the zero value: DefaultLimits
	TLS      *tls.Config      // nil: STARTTLS is not offered
	Metrics  Metrics          // optional
	Clock    func() time.Time // for Received fields and internal dates; nil: time.Now

	// Guard, if set, throttles and blocks abusive clients.
	Guard Guard
	// GreetingDelay delays the greeting to other servers; a client that sends anything during the
	// delay is refused. It does not apply to submission or to this machine.
	GreetingDelay time.Duration

	// Auth, if set, makes this a submission server (RFC 6409): clients log in, and may send from
	// their own addresses to anywhere. Otherwise the server receives mail from other servers.
	Auth Authenticator
	// Device, if set, returns the account as which an IP address may send without a login.
	Device func(ctx context.Context, remote netip.Addr) (who auth.Identity, known bool)
	// Secondary, if set, lets the server act as a backup MX for domains hosted elsewhere.
	Secondary Secondary
	// AskShared, if set, checks a recipient with the server that shares its domain.
	AskShared func(ctx context.Context, recipient string, client netip.Addr) *submit.Error
	// Closed, if set, reports whether the first address of a route takes no mail from other servers.
	Closed func(context.Context, route.Route) (bool, error)
	// Gateways, if set, returns the networks of gateways, whose mail is judged by the hop before
	// them. It is called for every connection, so it must answer from memory.
	Gateways func(ctx context.Context) ([]netip.Prefix, error)
	// GatewayDetails, if set, knows more of the gateways than their networks.
	GatewayDetails recorded.Gateways
	// EndRetries, if set, is called with the id of a message without Message-ID once its client has
	// gone on after the 250, or at once if it also lacks Received and Date. An equal message must then
	// count as a new one.
	EndRetries func(ctx context.Context, id string) error
	// Submission limits how much an account may send in an hour.
	Submission storage.SubmissionLimit
	// TellClient puts a user's IP address into the Received field. Traces always record it.
	TellClient bool
	// Policy, if set, replaces Submission, TellClient and Limits.MaxMessageBytes by values that can change.
	Policy func() submit.Policy
	// SRSKey returns the secret for rewritten senders, which must be equal on all nodes. Without
	// it, mail from other domains cannot be forwarded.
	SRSKey   func(ctx context.Context) ([]byte, error)
	Node     string // this node's name in traces
	SpoolDir string // holds large messages temporarily; empty: the system's temporary directory

	// Report, if set, is called after the delivery of a message that looks like a DMARC or TLS
	// report and passes DMARC. The reader is valid until it returns.
	Report func(ctx context.Context, message io.Reader)
	// CollectReport is like Report, but is called before the delivery. It returns the folder for the copies that
	// no filter files, or "" for the inbox.
	CollectReport func(ctx context.Context, message io.Reader) (folder string)
	// Verification, if set, enables SPF, DKIM, DMARC and ARC checks on mail from other servers.
	Verification *Verification

	// Judge, if set, is the spam filter for mail from other servers.
	Judge Judge
	// Scanner, if set, checks users' messages for viruses. An error that wraps [spam.ErrTemporary] defers
	// the message.
	Scanner spam.Check

	// Resolver, if set, looks up the DMARC policy of a local domain that has no DKIM key, when one
	// of its users writes to a group.
	Resolver dmarc.Resolver
	// LeaveByLink, if set, reports whether the queue adds a personal unsubscribe link to the copy
	// for each external member of a group.
	LeaveByLink func() bool

	// Refused, if set, is called for each recipient for whom mail is refused. It must not block.
	Refused func(Refusal)

	// Wrote, if set, is called with the recipients of each message that a user has sent. It must
	// not block.
	Wrote func(account int64, to []Correspondent)

	// Healthy, if set, returns an error while no mail can be stored, for example because the disk
	// is full. MAIL is then refused, which saves the client the transfer.
	Healthy func(context.Context) error
}

// Store is the part of [storage.Store] that a Server uses. Its errors are classified by
// [storage.KindOf].
type Store interface {
	// Resolve returns where mail to an address goes. It is called for every RCPT, on the session's
	// goroutine.
	Resolve(ctx context.Context, address string) (storage.Recipient, error)
	// ResolveAvoiding is like Resolve, but leaves out the groups that have refused a message.
	ResolveAvoiding(ctx context.Context, address string, closed []string) (storage.Recipient, error)
	// Domains lists the hosted domains.
	Domains(ctx context.Context) ([]storage.Domain, error)
	// PrepareScanned reads a message to its end, or returns the first error of r. scanned is the
	// result of [message.Scan] for it, or nil if it has not been scanned.
	PrepareScanned(
		ctx context.Context, r io.Reader, scanned *message.Message,
	) (*storage.Content, error)
	// Deliver returns nil once the message is stored durably for all recipients. DeliverAll does
	// the same for several messages.
	Deliver(ctx context.Context, d storage.Delivery) (storage.Delivered, error)
	DeliverAll(ctx context.Context, all []storage.Delivery) ([]storage.Delivered, error)

	// Submitted returns how much an account has sent in this hour, and its limits. It is called for
	// every MAIL from a user.
	Submitted(
		ctx context.Context, account int64, limit storage.SubmissionLimit,
	) (storage.SubmissionState, error)
	// DKIMKeys returns the keys of a domain. The active ones are used for signing.
	DKIMKeys(ctx context.Context, domain string) ([]storage.DKIMKey, error)
	// Vacation and Answered are called for a recipient who has an automatic reply.
	Vacation(ctx context.Context, account int64) (storage.Vacation, error)
	Answered(ctx context.Context, account int64, sender string, since time.Time) (bool, error)
	// FilterForward returns the address to which an account's rules redirect a message. It is
	// called for every local recipient of every message, so it must answer from memory.
	FilterForward(
		ctx context.Context, account int64, envelope func() (*message.Envelope, error),
	) (string, error)
	Account(ctx context.Context, id int64) (storage.Account, error)
	// Preferences gives the language of an account's notices.
	Preferences(ctx context.Context, account int64) (map[string]string, error)
	// MailDelegators lists the colleagues for whom an account may send.
	MailDelegators(ctx context.Context, delegate int64) ([]storage.Colleague, error)
	// SpamChoiceOf says whether an account challenges senders.
	SpamChoiceOf(ctx context.Context, account int64) (storage.SpamChoice, error)
	// Scripts runs the recipients' rules and Sieve scripts.
	Scripts() *scripts.Store
}

// Judge is a spam filter, such as [spam.Filter]. It returns one verdict for each recipient, in
// order, and is called on the session's goroutine.
type Judge interface {
	Judge(ctx context.Context, m *spam.Message) []spam.Verdict
}

// Metrics receives the server's events. Its methods are called on the sessions' goroutines and must
// not block.
type Metrics interface {
	// Session is called with +1 when a session begins and -1 when it ends.
	Session(delta int)
	// Refused is called when a connection is refused.
	Refused()
	// Message is called for every message received, with the reply code, the size in bytes, and the
	// time from DATA to the reply.
	Message(code int, size int64, took time.Duration)
}

// Guard throttles and blocks abusive clients; [auth.Guard] implements it. Admit is called on the
// listener's goroutine and the other methods on the sessions'. None may block.
type Guard interface {
	// Admit counts a connection. An error refuses it, and its text is sent to the client.
	Admit(ctx context.Context, remote net.Addr) error
	// Command counts a command and returns how long to delay it.
	Command(remote net.Addr) time.Duration
	// Offend counts an offence and returns how long to delay the reply.
	Offend(remote net.Addr, what auth.Offence) time.Duration
}

// setDefaults fills in the optional fields, and raises the limits that the protocol requires.
func (c *Config) setDefaults() {
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Metrics == nil {
		c.Metrics = noMetrics{}
	}
	if c.Guard == nil {
		c.Guard = noGuard{}
	}
	if c.Clock == nil {
		c.Clock = time.Now
	}

	if c.Limits == (Limits{}) {
		c.Limits = DefaultLimits()
	}
	c.Limits.MaxCommandLine = max(c.Limits.MaxCommandLine, minCommandLine)
	if c.Auth != nil {
		c.Limits.MaxCommandLine = max(c.Limits.MaxCommandLine, maxAuthLine)
	}
}

type noGuard struct{}

func (noGuard) Admit(context.Context, net.Addr) error       { return nil }
func (noGuard) Command(net.Addr) time.Duration              { return 0 }
func (noGuard) Offend(net.Addr, auth.Offence) time.Duration { return 0 }

type noMetrics struct{}

func (noMetrics) Session(int)                       {}
func (noMetrics) Refused()                          {}
func (noMetrics) Message(int, int64, time.Duration) {}
