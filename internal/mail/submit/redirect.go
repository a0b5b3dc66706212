package submit

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/route"
	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/message"
)

// maxLocalRedirects limits how often rules and scripts pass a copy on within one transaction.
const maxLocalRedirects = 5

// redirectOrKeep redirects the copy c. If that is skipped, the account keeps it, and not in Trash.
func (f *filterRun) redirectOrKeep(
	ctx context.Context, c *messageCopy, to scripts.Recipient, d *scripts.Decision, a sieve.Action,
) (err error) {
	sent := false
	if !to.Spam.Junk && !f.message.infected() {
		if sent, err = f.carryOutRedirect(ctx, c, d, a); err != nil {
			return err
		}
	}

	filters, own := f.service.cfg.Scripts, f.transaction.own
	switch {
	case filters == nil:
	case !sent:
		return filters.KeepUnforwarded(ctx, d, a)
	case own != nil && own.treatment().failure == toNobody:
		d.KeepCopy()
	case own != nil:
		return filters.KeepOwnMail(ctx, d, a)
	}
	return nil
}

// carryOutRedirect redirects the copy c if the limits allow it, and reports whether anybody gets it that way.
func (f *filterRun) carryOutRedirect(
	ctx context.Context, c *messageCopy, d *scripts.Decision, a sieve.Action,
) (sent bool, _ error) {
	_, repeated := f.accounts[d.Account].redirects[a.Target]
	switch allowed, err := f.withinHourlyLimit(ctx, d.Account, a); {
	case err != nil:
		return false, err
	case repeated: // it adds no copy
	case !allowed:
		d.Fail(a.Failure("not redirected: you have sent as much as you may in an hour"))
		return false, nil
	case a.Script != "" && !f.reserveCopy():
		d.Fail(a.Failure("not redirected: %s", tooManyCopies))
		return false, nil
	}
	return f.addRedirect(ctx, c, d.Account, a)
}

// withinHourlyLimit checks a redirect to a computed address, by which an account can reach anybody. It
// allows for what the transaction may already count, so that the limit does not refuse all of it.
func (f *filterRun) withinHourlyLimit(ctx context.Context, account int64, a sieve.Action) (bool, error) {
	if !a.Computed {
		return true, nil
	}

	state, err := f.store.Submitted(ctx, account, f.service.Policy().Hourly)
	messages, recipients := state.Left()
	if f.user.ID == account {
		messages--
		recipients -= int64(len(f.transaction.recipients))
	}
	return min(messages, recipients) > int64(len(f.accounts[account].redirects)), err
}

// addRedirect adds the copies for a redirect of the copy from, and reports whether anybody gets the
// message that way, and no outside address is skipped. If not, the account must keep it.
func (f *filterRun) addRedirect(
	ctx context.Context, from *messageCopy, account int64, a sieve.Action,
) (sent bool, _ error) {
	state := f.accounts[account]
	byScript := a.Script != ""
	hops := len(from.redirectors)
	sent, repeated := state.redirects[a.Target]

	switch {
	case repeated: // two accounts that redirect to each other must not both rely on the other
		return sent && hops == 0, nil
	case hops > 0 && len(state.redirects) >= sieve.MaxRedirects,
		hops == maxLocalRedirects, slices.Contains(from.redirectors, account):
		return false, nil
	}

	copies, err := f.redirect(ctx, account, a.Target, len(state.redirects))
	if err != nil {
		return false, err
	}

	m := f.message
	for _, c := range copies {
		if slices.ContainsFunc(m.copies, func(other messageCopy) bool { return other.key == c.key }) {
			continue // a group gets one copy, however many filters lead to it
		}
		if !byScript && hops > 0 && c.notice == nil && c.refusal == nil { // colleagues' rules may forward to each other
			if c = m.withoutServed(c); c.isEmpty() {
				continue
			}
		}
		if err := f.replaceUnprovenAuthor(&c); err != nil {
			return false, err
		}

		if from.target != "" { // its Delivered-To fields reveal a loop through another server
			c.fields = slices.Concat(c.fields, from.fields)
		}
		if a.Computed && !sent && c.leavesSystem() && f.fetchedBy.IsNull() { // fetching counts all copies
			c.submission = &storage.Submission{Account: account, Recipients: 1, Limit: f.service.Policy().Hourly}
		}

		c.redirectors = append(slices.Clip(from.redirectors), account)
		c.scripted = byScript || hops > 0
		c.viaGroup = from.forGroup || from.viaGroup
		if err := f.directReports(ctx, &c, from, account); err != nil {
			return false, err
		}

		m.copies = append(m.copies, c)
		sent = sent || c.notice == nil && c.isTaken()
	}

	if slices.ContainsFunc(copies, func(c messageCopy) bool { return c.route.Skips() }) {
		sent = false
	}

	if state.redirects == nil {
		state.redirects = map[string]bool{}
	}

	state.redirects[a.Target] = sent
	return sent, nil
}

// withoutServed returns c without the recipients that get the message already.
func (m *Message) withoutServed(c messageCopy) messageCopy {
	accounts, external := map[int64]bool{}, map[string]bool{}
	for _, other := range m.copies {
		if other.notice != nil || other.refusal != nil {
			continue
		}
		for _, id := range other.accounts {
			accounts[id] = true
		}
		for _, to := range other.external {
			external[to.Address] = true
		}
	}

	c.accounts = slices.DeleteFunc(c.accounts, func(id int64) bool { return accounts[id] })
	c.external = slices.DeleteFunc(c.external, func(to storage.OutboundRecipient) bool { return external[to.Address] })
	return c
}

// directReports says who hears if an account's redirect c fails, and which address they read in place of its
// target: a group's owner the member's, and any other sender the one that they wrote.
func (f *filterRun) directReports(ctx context.Context, c, from *messageCopy, account int64) (err error) {
	if c.forGroup || c.notice != nil {
		return nil
	}

	c.reportedAs = c.by
	if !from.forGroup {
		written, _ := f.addresses(from, account)
		c.reportedAs = cmp.Or(from.reportedAs, cmp.Or(written...))
	}
	c.external = withOriginal(c.external, c.reportedAs)

	if c.viaGroup && !from.sender.IsNull() {
		c.sender, err = f.senderIn(ctx, textutil.DomainOf(c.by), from.sender)
	}
	return err
}

// redirect returns the copies for the nth target to which an account redirects the message. There
// are none if the account has redirected it before: the account keeps the message, so ending the loop
// loses nothing. A disabled account reaches no outside address. n counts from 0, and gives the copy for each
// target its own id.
func (r *router) redirect(
	ctx context.Context, accountID int64, target string, n int,
) ([]messageCopy, error) {
	account, err := r.store.Account(ctx, accountID)
	if err != nil || r.message.wasForwardedFor(account.Address) {
		return nil, err
	}

	if written, err := directory.WrittenRecipient(target); err == nil {
		target = written // a rule stores the address as it was typed
	}

	to, err := r.store.Resolve(ctx, target)
	switch {
	case err != nil:
		return nil, err
	case !to.Local:
		to.Remote = []string{target}
	case !to.Known():
		to.Missing = []string{target}
	}

	to, refusals, err := r.admit(ctx, to)
	if err != nil {
		return nil, err
	}

	switch {
	case !account.Disabled:
	case to.Local:
		to = to.WithoutOutside()
	case to.Shared == "":
		return nil, nil
	}

	copies, err := r.redirectedCopies(ctx, account, target, to, n)
	if err != nil {
		return nil, err
	}
	if len(copies) > 0 {
		r.message.routes = append(r.message.routes, to.Route)
	}

	notices, err := r.refusalNotices(ctx, account, refusals)
	return append(notices, copies...), err
}

// redirectedCopies returns the copies for the destinations of an account's nth redirect.
func (r *router) redirectedCopies(
	ctx context.Context, account storage.Account, target string, to storage.Recipient, n int,
) ([]messageCopy, error) {
	domain := textutil.DomainOf(account.Address)
	sender, err := r.rewrittenSender(ctx, domain)
	if err != nil {
		return nil, err
	}

	forGroups, groupsErr := r.toGroups(ctx, []Recipient{{Target: to}})
	copies, err := r.passOn(ctx, messageCopy{
		key:      "filter " + account.Address + strings.Repeat("+", n),
		by:       account.Address,
		sender:   sender,
		signers:  r.message.authorDomains(),
		sealer:   domain,
		target:   target,
		accounts: slices.DeleteFunc(accountIDs(to.Accounts), func(id int64) bool { return id == account.ID }),
		external: queueEntries(to.Remote, 0),
		missing:  to.Missing,
	})

	copies = append(forGroups, copies...)
	for i := range copies {
		copies[i].written = []string{target}
		copies[i].route = to.Route
	}
	return copies, cmp.Or(groupsErr, err)
}

// refusalNotices tells the owner of a rule of the groups that refuse its redirect. There is no notice for a
// message that came from the group itself, or for a colleague's forward: that colleague keeps the message.
func (r *router) refusalNotices(ctx context.Context, owner storage.Account, refusals []refusal) (all []messageCopy, _ error) {
	for _, refused := range refusals {
		if refused.Error == errLoop || refused.from.Kind == route.Account || refused.from.Behind != "" {
			continue
		}

		notice, err := r.refusalNotice(ctx, owner, refused.group, refused.Error)
		if err != nil {
			return nil, Temporary(err)
		}
		all = append(all, notice)
	}
	return all, nil
}

func singleLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// routeRedirect is Route for [Service.Redirect].
func (t *Transaction) routeRedirect(ctx context.Context, m *Message) (err error) {
	if m.wasForwardedFor(t.source.User.Address) {
		return errLoop
	}

	if m.delivered, err = m.spool.prefix(m.bodyOffset); err != nil {
		return Temporary(err)
	}

	t.sender.Path = returnPath(m.header)
	m.header = message.WithoutFields(m.header, func(f message.Field) bool { return f.Is("Return-Path") })
	if m.structure, err = m.scan(m.header); err != nil {
		return err
	}
	if err := t.scanSubmitted(ctx, m); err != nil {
		return err
	}

	for n, to := range t.recipients {
		copies, err := t.router(m).redirect(ctx, t.source.User.ID, to.Path.String(), n)
		if err != nil {
			return err
		}
		if len(copies) == 0 {
			return refuse(550, 7, 1, "Cannot redirect to the account itself, or to a group that refuses the message")
		}
		m.copies = append(m.copies, copies...)
	}
	return nil
}

// returnPath returns the envelope sender of a delivered message, or the null path if it has none.
func returnPath(header []byte) envelope.Path {
	value, _ := message.FindHeader(header, "Return-Path")
	if from, _, ok := envelope.ParsePath(strings.TrimSpace(value)); ok {
		return from
	}
	return envelope.Path{}
}
