package journal

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"

	"trivet/auth"
	"trivet/internal/base/opening"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/storage/precondition"
	"trivet/node/clock"
	"trivet/node/replica"
	"trivet/smtp"
	"trivet/storage"
	"trivet/storage/journal"
)

// Journal records the logins, refusals and changes of this node.
type Journal struct {
	*replica.Replica
	// Reads names the operations that change nothing and are not journaled.
	Reads []string
}

// New returns the journal of a replica.
func New(r *replica.Replica) *Journal {
	return &Journal{Replica: r, Reads: ReadOnly}
}

// Run writes the buffered entries periodically, and once more when ctx ends.
func (j *Journal) Run(ctx context.Context) {
	clock.Every(ctx, storage.JournalPause, j.Flush)
	j.Flush(ctx)
}

// Flush writes the buffered entries now, even if ctx has ended.
func (j *Journal) Flush(ctx context.Context) {
	limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), storage.JournalPause)
	defer cancel()
	if err := j.Store.WriteJournal(limited); err != nil && ctx.Err() == nil {
		j.Log.Warn("cannot write logins, refusals or changes to the journal", "error", err)
	}
}

// NoteLogin records a login attempt.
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

// addressOf returns a client's address without its port.
func addressOf(remote net.Addr) string {
	if remote == nil {
		return ""
	}
	if host, _, err := net.SplitHostPort(remote.String()); err == nil {
		return host
	}
	return remote.String()
}

// NoteRefusal records a refusal of mail.
func (j *Journal) NoteRefusal(r smtp.Refusal) {
	kind := journal.JournalRefusal
	if r.Anonymous {
		kind = journal.JournalAnonymous
	}

	j.Store.Note(storage.JournalEntry{
		Kind:    kind,
		Node:    j.ID(),
		Account: r.Account,
		Address: r.Recipient,
		Sender:  r.Sender,
		Remote:  r.Remote,
		Outcome: r.Code,
		Text:    r.Reply,
		Subject: r.Subject,
		Author:  r.Author,
	})
}

// ReadOnly is the default of [Journal.Reads]. It no longer grows, because features declare their
// operations.
var ReadOnly = []string{"status", "trace", "verify", "doctor", "errand.show", "account.limit.show",
	"account.id", "account.list", "account.salt", "activity.list", "alias.list", "backup.about", "backup.key",
	"account.show", "api.token.list", "archive.list", "archive.log", "erasure.list",
	"sso.client.list", "sso.list", "connection.list", "oauth.device.list",
	"backup.holders", "backup.folders", "backup.hashes",
	"backup.list", "backup.status", "ban.list", "certificate.acme.show", "certificate.list",
	"certificate.show", "certificate.waiting", "check.message", "check.spf", "database.list",
	"calendar.list", "calendar.history", "contact.list", "contact.history",
	"webhook.list", "webhook.log", "schedule.list",
	"database.mail", "suppression.list",
	"removal.list",
	"device.list", "dkim.list", "domain.check", "domain.dns", "domain.list",
	"domain.provider.list", "domain.publish.plan", "domain.publish.status",
	"factor.list", "fetch.list", "fetch.client.list", "move.show", "sieve.list", "sieve.get", "sieve.test",
	"forward.list", "group.list", "group.show", "imap.submitters", "imap.withheld", "password.list",
	"queue.list", "queue.show", "report.list", "report.show", "report.tls.list", "report.tls.show",
	"route.list", "secondary.list", "sender.list", "session.list", "settings.list", "settings.try",
	"proxy.log", "proxy.show", "site.list", "site.log", "site.show", "sql.limits.show",
	"site.app.report", "site.app.show", "site.settings.show",
	"spam.check", "spam.choices", "spam.dnsbl.check", "spam.greylist", "spam.kept", "spam.key",
	"spam.policies", "spam.reputation", "spam.scores", "spam.settings.show", "spam.stats",
	"spam.signs", "directory.totals", "database.totals", "disk.reserve.show",
	"tier.status", "token.list", "vacation.show", "alert.show"}

// OperatorName is the actor recorded for requests on the control socket.
const OperatorName = "operator"

// actorKey is the context key for the actor's name.
type actorKey struct{}

// WithActor returns a context that names who requests an operation. [Actor] reads the name.
func WithActor(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, actorKey{}, name)
}

// Actor returns the name set by [WithActor], or [OperatorName] if there is none.
func Actor(ctx context.Context) string {
	if name, ok := ctx.Value(actorKey{}).(string); ok {
		return name
	}
	return OperatorName
}

// NoteChange records an operation called through the control socket or the web. The request body is
// not recorded, because it may contain secrets.
func (j *Journal) NoteChange(by, operation, subject string, err error) {
	if slices.Contains(j.Reads, operation) || errors.Is(err, precondition.ErrOutdated) { // an outdated save is repeated
		return
	}
	if errors.As(err, new(*opening.Question)) { // so is one whose page asks first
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
	// Show the change to the affected account, unless it concerns the archive or a legal hold.
	if strings.Contains(subject, "@") && !strings.HasPrefix(operation, "archive.") {
		if a, err := j.Store.AccountByAddress(context.Background(), subject); err == nil {
			entry.Account = a.ID
		}
	}
	j.Store.Note(entry)
}

// Feature declares the journal.
func (j *Journal) Feature() feature.Part {
	return feature.Part{
		Name: "journal",
		Jobs: feature.Loop("write the journal", work.Internal, j.Run),
		None: feature.Operations | feature.Pages | feature.Findings,
	}
}
