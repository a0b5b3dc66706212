package smtp

import (
	"context"

	gosmtp "github.com/emersion/go-smtp"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/submit"
	"trivet/spf/dkim"
	"trivet/storage"
)

// Secondary reports whether this host accepts mail for a recipient as a backup MX of its domain.
// refusal is the primary's reply for that recipient, or nil if the primary accepts it or cannot be
// reached.
type Secondary func(ctx context.Context, recipient string) (taken bool, refusal *gosmtp.SMTPError)

// Correspondent is a recipient of a message that a user has sent.
type Correspondent struct {
	Address string // in lower case
	Name    string // the decoded display name from To or Cc; may be empty
}

// Submitter returns the service that s passes its messages to, so that other parts of Trivet can
// send under the same limits. It returns nil if s is nil or is not a submission server.
func (s *Server) Submitter() *submit.Service {
	if s == nil || s.cfg.Auth == nil {
		return nil
	}
	return s.submitter
}

func (c *Config) submitConfig() submit.Config {
	out := submit.Config{
		Hostname: c.Hostname, Node: c.Node, Store: c.Store, Logger: c.Logger, Clock: c.Clock,
		SpoolDir: c.SpoolDir, RevealClient: c.TellClient, SRSKey: c.SRSKey, Resolver: c.Resolver,
		UnsubscribeLinks: c.LeaveByLink, Healthy: c.Healthy, AskShared: c.AskShared, Scanner: c.Scanner,
		Policy: c.Policy, Preferences: c.Store, Scripts: c.Store.Scripts(), Delegators: c.Store.MailDelegators,
		Closed: c.Closed,
		Limits: submit.Limits{
			MessageBytes: c.Limits.MaxMessageBytes, HeaderBytes: c.Limits.MaxHeaderBytes,
			LineBytes: c.Limits.MaxTextLine, Hops: c.Limits.MaxReceived,
			Recipients: c.Limits.MaxRecipients, StoreTime: c.Limits.DeliverTime,
			Hourly: c.Submission,
		},
	}

	if c.Secondary != nil {
		out.BackupMX = c.Secondary.backupMX
	}

	if wrote := c.Wrote; wrote != nil {
		out.Wrote = func(account int64, to []submit.Correspondent) {
			converted := make([]Correspondent, len(to))
			for i := range to {
				converted[i] = Correspondent(to[i])
			}
			wrote(account, converted)
		}
	}
	return out
}

func (f Secondary) backupMX(ctx context.Context, recipient string) (bool, *submit.Error) {
	taken, r := f(ctx, recipient)
	if r == nil {
		return taken, nil
	}
	return taken, &submit.Error{Code: r.Code, Enhanced: r.EnhancedCode, Text: r.Message}
}

// ReturnTo returns the address to which a bounce for sender must go: the original sender if this
// server rewrote the address when it forwarded a message, and otherwise sender itself.
func (c *Config) ReturnTo(ctx context.Context, sender string) (string, error) {
	return envelope.SRS{Key: c.SRSKey, Now: c.Clock}.ReturnTo(ctx, sender)
}

// SigningKeys returns those keys of a domain that are active.
func SigningKeys(known []storage.DKIMKey) []dkim.PrivateKey { return submit.SigningKeys(known) }
