package submit

import (
	"context"
	"strings"

	"trivet/internal/mail/envelope"
	"trivet/storage"
)

// Recipient is an envelope recipient.
type Recipient struct {
	Path     envelope.Path
	Notify   storage.Notify // NOTIFY (RFC 3461 section 4.1); 0: not given
	Original string         // ORCPT (RFC 3461 section 4.2) as received; empty: not given

	// Target holds the resolved address. AddRecipient sets it, even if it refuses the recipient.
	Target storage.Recipient

	domain       string // of Path, or the domain that was chosen for a bare <postmaster>
	toPrimary    bool   // this server is a backup MX, and passes the message to the primary
	toShared     bool   // the message goes to the server that shares the domain
	isReturnPath bool   // Path is an envelope sender that this server has made

	answered envelope.Path // gets the automatic replies to that return path; null: nobody
}

// ParseNotify parses NEVER, or a list of SUCCESS, FAILURE and DELAY.
func ParseNotify(value string) (storage.Notify, bool) {
	var all storage.Notify
	for word := range strings.SplitSeq(strings.ToUpper(value), ",") {
		var bit storage.Notify
		switch word {
		case "NEVER":
			return storage.NotifyNever, strings.EqualFold(value, "NEVER")
		case "SUCCESS":
			bit = storage.NotifySuccess
		case "FAILURE":
			bit = storage.NotifyFailure
		case "DELAY":
			bit = storage.NotifyDelay
		default:
			return 0, false
		}

		if all&bit != 0 {
			return 0, false
		}
		all |= bit
	}
	return all, true
}

// AddRecipient resolves r and adds it to the transaction, or refuses it.
func (t *Transaction) AddRecipient(ctx context.Context, r *Recipient) error {
	if t.fromUser() && int64(len(t.recipients)) >= t.allowance {
		return refuse(452, 7, 1, "Hourly recipient limit reached; send to the remaining recipients later")
	}
	if err := t.resolve(ctx, r); err != nil {
		return err
	}

	t.recipients = append(t.recipients, *r)
	return nil
}

// resolve sets where r leads, or returns the refusal for it.
func (t *Transaction) resolve(ctx context.Context, r *Recipient) error {
	r.domain = r.Path.Domain
	if r.Path.HasLiteral() { // an address literal is never a hosted domain
		return t.acceptExternal(ctx, r)
	}

	// Return paths come first, so that a catch-all does not get their bounces.
	if err := t.acceptReturnPath(ctx, r); err != nil || r.isReturnPath {
		return err
	}

	switch err := t.service.lookup(ctx, r); {
	case err != nil:
		return err
	case r.Target.Shared != "" && !t.fromUser():
		return t.acceptShared(ctx, r)
	case !r.Target.Local:
		return t.acceptExternal(ctx, r)
	}

	if err := t.checkOpen(ctx, r.Target); err != nil {
		return err
	}

	left, refusals, err := t.router(nil).admitRecipient(ctx, r)
	if err != nil {
		return err
	}
	if refused := refusalOf(left, refusals, t.sender.Size); refused != nil && (t.program == nil || refused != errOverQuota) {
		return refused
	}
	return nil
}

// checkOpen refuses another server's mail for the address of an account that takes none.
func (t *Transaction) checkOpen(ctx context.Context, to storage.Recipient) error {
	if t.submitted() || t.service.cfg.Closed == nil {
		return nil
	}

	closed, err := t.service.cfg.Closed(ctx, to.Route)
	if closed {
		return errClosed
	}
	return err
}

// refusalOf returns why no destination of a hosted address takes a message of some size, or nil.
func refusalOf(left storage.Recipient, refusals []refusal, size int64) *Error {
	switch {
	case left.Full(size):
		return errOverQuota
	case left.Known():
		return nil
	case len(refusals) > 0:
		return refusals[0].Error
	}
	return errNoUser
}

// acceptExternal decides on a recipient in a domain that is not hosted here. A user may write to any.
// Another server may only if this one is the domain's backup MX; r is then marked for the primary.
func (t *Transaction) acceptExternal(ctx context.Context, r *Recipient) error {
	if t.fromUser() {
		return nil
	}
	if t.program != nil {
		return t.program.acceptExternal()
	}
	if t.service.cfg.BackupMX == nil || r.Path.HasLiteral() || hasRouting(r.Path.Unquoted()) {
		return errNoRelay
	}

	switch isBackup, refusal := t.service.cfg.BackupMX(ctx, r.Path.String()); {
	case !isBackup:
		return errNoRelay
	case refusal != nil:
		return refusal
	}

	r.toPrimary = true
	return nil
}

// lookup sets r.Target. A bare <postmaster> (RFC 5321 section 4.5.1) is the first that exists: the
// postmaster of the host name, of a parent domain, or of any hosted domain.
func (s *Service) lookup(ctx context.Context, r *Recipient) (err error) {
	if r.Path.Domain != "" {
		r.Target, err = s.cfg.Store.Resolve(ctx, r.Path.String())
		return err
	}

	var names []string
	for name := s.cfg.Hostname; name != ""; _, name, _ = strings.Cut(name, ".") {
		names = append(names, name)
	}

	hosted, err := s.cfg.Store.Domains(ctx)
	if err != nil {
		return err
	}

	for _, d := range hosted {
		names = append(names, d.Name)
	}

	for _, r.domain = range names {
		r.Target, err = s.cfg.Store.Resolve(ctx, r.Path.Local+"@"+r.domain)
		if err != nil || r.Target.Known() {
			return err
		}
	}

	r.Target = storage.Recipient{Local: true}
	return nil
}

// queueRecipients returns the queue entries for a recipient of a user's message: the external
// addresses that it leads to and, if a success report was requested, the local address itself.
func (r *Recipient) queueRecipients() []storage.OutboundRecipient {
	address := r.Path.String()
	itself := storage.OutboundRecipient{Address: address, Original: r.Original, Notify: r.Notify}
	if !r.Target.Local {
		return []storage.OutboundRecipient{itself}
	}

	notify := r.Notify
	if r.Target.Route.Masked() {
		notify = storage.NotifyNever
	}

	var list []storage.OutboundRecipient
	for _, target := range r.Target.Remote {
		list = append(list, storage.OutboundRecipient{
			Address: target, For: address, Original: r.Original, Notify: notify,
		})
	}
	list = withOriginal(list, address) // a bounce names it in place of the target

	if r.Notify&storage.NotifySuccess != 0 && len(r.Target.Accounts)+len(r.Target.Groups) > 0 {
		itself.Delivered = true
		list = append(list, itself)
	}
	return list
}
