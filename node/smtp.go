package node

import (
	"time"

	"trivet/auth"
	"trivet/internal/mail/submit"
	"trivet/internal/node/entrance"
	"trivet/node/config"
	"trivet/smtp"
)

// smtpConfig returns the configuration that the inbound and submission servers share.
func (n *Node) smtpConfig() smtp.Config {
	return smtp.Config{
		Hostname:      n.Hostname(),
		Store:         n.Store,
		Logger:        n.Log,
		TLS:           n.certs.Keyring.Exchange(),
		Limits:        n.Settings.SMTPLimits(),
		Policy:        n.mailPolicy,
		Metrics:       n.metrics,
		Refused:       n.journal.NoteRefusal,
		Healthy:       n.Healthy,
		Clock:         n.Now,
		SRSKey:        n.Secret(entrance.SRSKey),
		Node:          n.ID(),
		SpoolDir:      n.Dir.Path("local/spool"),
		Guard:         n.guard,
		GreetingDelay: time.Duration(n.Settings.GreetingDelay),
		Resolver:      n.Resolver,
		LeaveByLink:   n.outbound.LeaveByLink,
	}
}

func (n *Node) mailPolicy() submit.Policy {
	s := n.Effective()
	return submit.Policy{MessageBytes: int64(s.MaxMessageSize), Hourly: s.SubmissionLimit(), RevealClient: bool(s.SubmissionOrigin)}
}

func (n *Node) maxMessageSize() int64 { return int64(n.Effective().MaxMessageSize) }

// submissionServer returns the SMTP server for authenticated users.
func (n *Node) submissionServer(authenticator *auth.Authenticator) *smtp.Server {
	c := n.smtpConfig()
	c.TLS = n.certs.Keyring.Submission()
	c.Auth = authenticator
	c.Device = n.device
	c.Scanner = n.spam.SubmissionScanner()
	c.Wrote = n.spam.Senders.Wrote
	return smtp.New(c)
}

// submitter returns the service that sends users' mail, or nil while the node starts.
func (n *Node) submitter() *submit.Service { return n.submission.Load().Submitter() }

// submissionServices returns the submission services for STARTTLS and implicit TLS.
func (n *Node) submissionServices(open config.Listeners, server *smtp.Server) []service {
	var services []service
	if l := open[config.ListenSubmission]; l != nil {
		services = append(services, service{config.ListenSubmission, l, server.Serve,
			server.Shutdown})
	}
	if l := open[config.ListenSubmissions]; l != nil {
		services = append(services, service{config.ListenSubmissions, l, server.ServeTLS,
			server.Shutdown})
	}
	return services
}
