package config

import (
	"time"

	"trivet/auth"
	"trivet/dns"
	"trivet/imap"
	"trivet/internal/node/demodns"
	"trivet/smtp"
	"trivet/storage"
)

// SMTPLimits returns the limits of one SMTP listener.
func (s Settings) SMTPLimits() smtp.Limits {
	limits := smtp.DefaultLimits()
	limits.MaxMessageBytes = int64(s.MaxMessageSize)
	limits.MaxRecipients = int(s.MaxRecipients)
	limits.MaxConnections = int(s.SMTPConnections)
	limits.MaxConnectionsPerAddress = int(s.SMTPConnectionsPerAddress)
	limits.MaxErrors = int(s.SMTPErrors)
	limits.MaxRefusedRecipients = int(s.SMTPRefusedRecipients)
	return limits
}

// IMAPLimits returns the limits of the IMAP server, for which a negative number means unlimited.
func (s Settings) IMAPLimits() imap.Limits {
	return imap.Limits{
		Connections:           OrUnlimited(s.IMAPConnections),
		ConnectionsPerAddress: OrUnlimited(s.IMAPConnectionsPerAddress),
		AuthFailures:          OrUnlimited(s.IMAPFailedLogins),
		AppendSize:            int64(s.MaxMessageSize),
		Messages:              int(s.IMAPMessageLimit),
	}
}

// Throttle returns the settings for throttling failed logins.
func (s Settings) Throttle() auth.Throttle {
	return auth.Throttle{
		Off:             !bool(s.LoginThrottle),
		AccountFailures: int(s.LoginFailures),
		NetworkFailures: int(s.LoginFailuresNetwork),
		MaxDelay:        time.Duration(s.LoginLockout),
	}
}

// Default hourly sending limits of an account.
const (
	defaultSubmissionMessages   = 500
	defaultSubmissionRecipients = 1000
)

// SubmissionLimit returns the hourly sending limits for accounts that have none of their own.
func (s Settings) SubmissionLimit() storage.SubmissionLimit {
	return storage.SubmissionLimit{
		Messages:   int64(s.SubmissionMessages),
		Recipients: int64(s.SubmissionRecipients),
	}
}

// NewResolver returns the DNS resolver that a node or a command uses for all lookups.
func (s Settings) NewResolver() (*dns.Resolver, error) {
	servers, err := s.dnsServers()
	if err != nil {
		return nil, Usagef("resolver: %w", err)
	}
	return dns.New(dns.Config{Servers: servers, Trusted: bool(s.ResolverValidates)}), nil
}

func (s Settings) dnsServers() ([]string, error) {
	if s.Resolver != demodns.Setting {
		return dns.ParseServers(string(s.Resolver))
	}

	address, err := demodns.Address()
	return []string{address}, err
}

// OrUnlimited returns n, or -1 (unlimited) if n is 0.
func OrUnlimited(n Number) int {
	if n == 0 {
		return -1
	}
	return int(n)
}
