package smtp

import (
	"log/slog"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"trivet/internal/mail/submit"
)

// Refusal describes a temporary or permanent refusal of mail for one recipient.
type Refusal struct {
	Sender    string // the envelope sender
	Recipient string // empty: no recipient had been given yet
	Account   int64  // the sending user, or else the local recipient; 0: neither
	Remote    string // the client's IP address
	Code      string // the reply code
	Reply     string // the reply text
	// Subject and Author, the address in From, are empty unless the message was read.
	Subject, Author string
	// Anonymous marks a submission without a login. Anybody can cause one, under any sender.
	Anonymous bool
}

// reportRefusal calls Config.Refused if r is a refusal. b is nil before DATA.
func (s *session) reportRefusal(r *reply, to submit.Recipient, b *body) {
	if s.server.cfg.Refused == nil || r.Code < 400 {
		return
	}

	refusal := Refusal{Sender: s.sender.Path.String(), Recipient: to.Path.String(),
		Account: s.identity.AccountID, Remote: s.remote.String(),
		Code: strconv.Itoa(r.Code), Reply: r.Message, Anonymous: isNeedLogin(r)}
	if b != nil {
		refusal.Subject, refusal.Author = b.subject, b.author
	}

	// If the address leads to several accounts, only administrators see the refusal.
	if refusal.Account == 0 && len(to.Target.Accounts) == 1 {
		refusal.Account = to.Target.Accounts[0].ID
	}
	s.server.cfg.Refused(refusal)
}

// reportBadMail reports a MAIL command that the connection has refused. Other servers' faults of syntax
// and order are left out: their users get a bounce, whereas a program that submits may tell nobody.
func (s *session) reportBadMail(r *reply, arg []byte) {
	if r == errNested || !s.isSubmission() && r != errTooLarge {
		return
	}

	from, _, _ := parseMail(arg) // a malformed path is reported as an empty one
	if !isNeedLogin(r) {
		from = s.qualify(from)
	} else if !s.server.anonymous.take(networkOf(s.remote), from.String(), s.server.cfg.Clock()) {
		return
	}

	s.sender = submit.Sender{Path: from}
	s.reportRefusal(r, submit.Recipient{}, nil)
	s.server.log.LogAttrs(s.server.ctx, slog.LevelInfo, "sender refused",
		slog.String("session", s.id), slog.String("sender", from.String()), slog.String("remote", s.remote.String()),
		slog.Int("code", r.Code), slog.String("reply", r.Message))
}

// reportBadRcpt reports a user's RCPT command that the connection has refused. One that follows a refused
// MAIL has nothing to add.
func (s *session) reportBadRcpt(r *reply, arg []byte) {
	if s.isSubmission() && s.inTransaction() {
		to, _, _ := parseRcpt(arg) // a malformed path is reported as an empty one
		s.reportRefusal(r, submit.Recipient{Path: to}, nil)
	}
}

// The anonymous refusals that a server reports in an hour.
const (
	anonymousPerSender  = 5 // from one network
	anonymousPerNetwork = 50
	anonymousInAll      = 1000
)

// refusalBudget limits the reports of anonymous refusals, so that strangers fill neither the log nor the
// journal, and one of them cannot hide the others. Its zero value is ready.
type refusalBudget struct {
	mu       sync.Mutex // guards the other fields
	hour     time.Time
	total    int
	networks map[netip.Prefix]int
	senders  map[networkSender]int
}

type networkSender struct {
	network netip.Prefix
	sender  string
}

// take reports whether a refusal is within the limits of this hour, and counts it if so.
func (b *refusalBudget) take(network netip.Prefix, sender string, now time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	if hour := now.Truncate(time.Hour); b.networks == nil || !hour.Equal(b.hour) {
		b.hour, b.total = hour, 0
		b.networks, b.senders = map[netip.Prefix]int{}, map[networkSender]int{}
	}

	key := networkSender{network, sender}
	if b.total >= anonymousInAll || b.networks[network] >= anonymousPerNetwork || b.senders[key] >= anonymousPerSender {
		return false
	}

	b.total++
	b.networks[network]++
	b.senders[key]++
	return true
}
