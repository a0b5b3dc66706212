package journal

import (
	"context"
	"net"
	"slices"
	"strings"

	"trivet/auth"
	"trivet/node/clock"
	"trivet/node/replica"
	"trivet/smtp"
	"trivet/storage"
)

// Journal records the logins, refusals and changes of this node.
type Journal struct {
	*replica.Replica
}

// New returns the journal of a replica.
func New(r *replica.Replica) *Journal {
	return &Journal{Replica: r}
}

// Run writes what is remembered of logins, refusals and changes.
func (j *Journal) Run(ctx context.Context) {
	clock.Every(ctx, storage.JournalPause, j.Flush)
	j.Flush(ctx)
}

// Flush writes the noted entries now, even if ctx has ended.
func (j *Journal) Flush(ctx context.Context) {
	patience, cancel := context.WithTimeout(context.WithoutCancel(ctx), storage.JournalPause)
	defer cancel()
	if err := j.Store.WriteJournal(patience); err != nil && ctx.Err() == nil {
		j.Log.Warn("some logins, refusals or changes are not in the journal", "error", err)
	}
}

// NoteLogin remembers a guess at a password.
func (j *Journal) NoteLogin(a auth.Attempt) {
	j.Store.Note(storage.JournalEntry{
		Kind:    storage.JournalLogin,
		Node:    j.ID(),
		Account: a.Account,
		Address: a.Address,
		Remote:  addressOf(a.Remote),
		Service: string(a.Service),
		Outcome: string(a.Outcome),
	})
}

// addressOf is the address of a client without its port.
func addressOf(remote net.Addr) string {
	if remote == nil {
		return ""
	}
	if host, _, err := net.SplitHostPort(remote.String()); err == nil {
		return host
	}
	return remote.String()
}

// NoteRefusal remembers mail that was refused.
func (j *Journal) NoteRefusal(r smtp.Refusal) {
	j.Store.Note(storage.JournalEntry{
		Kind:    storage.JournalRefusal,
		Node:    j.ID(),
		Account: r.Account,
		Address: r.Recipient,
		Sender:  r.Sender,
		Remote:  r.Remote,
		Outcome: r.Code,
		Text:    r.Reply,
	})
}

// ReadOnly change nothing: the journal has no entry of them. Others are entered also when all that
// they were asked for this time is how something stands.
var ReadOnly = []string{"status", "trace", "verify", "doctor", "errand.show", "account.limit.show",
	"account.list", "account.salt", "activity.list", "alias.list", "backup.about", "backup.key",
	"account.show", "api.token.list", "archive.list", "archive.log", "erasure.list",
	"sso.client.list", "sso.list", "connection.list",
	"backup.list", "backup.status", "ban.list", "certificate.acme.show", "certificate.list",
	"certificate.show", "certificate.waiting", "check.message", "check.spf", "database.list",
	"calendar.list", "calendar.history", "contact.list", "contact.history",
	"device.list", "dkim.list", "domain.check", "domain.dns", "domain.list", "factor.list",
	"forward.list", "group.list", "group.show", "imap.submitters", "imap.withheld", "password.list",
	"queue.list", "queue.show", "report.list", "report.show", "report.tls.list", "report.tls.show",
	"route.list", "secondary.list", "sender.list", "session.list", "settings.list", "settings.try",
	"proxy.log", "proxy.show", "site.list", "site.log", "site.show", "sql.limits.show",
	"site.app.report", "site.app.show", "site.settings.show",
	"spam.check", "spam.choices", "spam.dnsbl.check", "spam.greylist", "spam.kept", "spam.key",
	"spam.policies", "spam.reputation", "spam.scores", "spam.settings.show", "spam.stats",
	"spam.signs", "directory.totals", "database.totals", "disk.reserve.show",
	"token.list", "vacation.show", "alert.show"}

// OperatorName is who acts over the control socket.
const OperatorName = "operator"

// actorKey is where the context of an operation says who asks for it.
type actorKey struct{}

// WithActor says who asks for what runs under the context; actor tells.
func WithActor(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, actorKey{}, name)
}

// Actor is who asked for an operation: see [WithActor]. By default it is the operator.
func Actor(ctx context.Context) string {
	if name, ok := ctx.Value(actorKey{}).(string); ok {
		return name
	}
	return OperatorName
}

// NoteChange remembers what somebody changed, over the control socket or the web. What was sent
// with it is not kept: there are secrets in it.
func (j *Journal) NoteChange(by, operation, subject string, err error) {
	if slices.Contains(ReadOnly, operation) {
		return
	}
	outcome := "done"
	if err != nil {
		outcome = storage.KindOf(err).String()
	}
	entry := storage.JournalEntry{
		Kind:    storage.JournalChange,
		Node:    j.ID(),
		Address: by,
		Service: operation,
		Outcome: outcome,
		Text:    subject,
	}
	// Whom it concerns may know, but not of a legal hold.
	if strings.Contains(subject, "@") && !strings.HasPrefix(operation, "archive.") {
		if a, err := j.Store.AccountByAddress(context.Background(), subject); err == nil {
			entry.Account = a.ID
		}
	}
	j.Store.Note(entry)
}
