package submit

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/route"
	"trivet/internal/mail/sieve/scripts"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/storage/queue"
)

// Own is a message that this server has written, or has accepted earlier. It is not checked or repaired.
// The methods that take it return the store's errors as they are.
type Own struct {
	Kind Kind
	// ID makes a retry a duplicate.
	ID   [32]byte
	Text io.Reader
	// To is the recipient. It may be empty if there is a Target, and no filters are left to run.
	To string
	// Target, if set, is where To leads.
	Target *storage.Recipient
	// Trail begins the trace. Its Sender is the envelope sender, for the kinds that have one.
	Trail storage.Trail

	Domain     string // if set, it signs the copies that leave
	UTF8       bool   // the text needs SMTPUTF8, whatever its addresses are
	RequireTLS bool
	Submitter  int64          // the account that has sent a queued message; 0: another server
	Notify     storage.Notify // the reports that Submitter has asked for

	Junk     bool
	Verdicts []spam.Verdict // for the recipients that [Judged] returns; junk is held whatever the settings say

	// These are stored with the message; see [storage.Delivery].
	Reports []storage.QueueReport
	Answer  *storage.VacationAnswer
	Marks   []scripts.Mark
}

func (o *Own) treatment() treatment { return treatments[o.Kind] }

// SendOwn delivers a message, or queues it. It fails with KindNotFound if o.To is hosted and leads to nobody.
// Mail whose source can try again later fails with KindOverQuota if no mailbox has room.
func (s *Service) SendOwn(ctx context.Context, o Own) error {
	all, err := s.PrepareOwn(ctx, o)
	if err != nil {
		return err
	}
	defer closeContents(all)

	for _, d := range all {
		d.Overflow.Always = o.treatment().mailbox&ifRoom == 0
	}
	_, err = s.cfg.Store.DeliverAll(ctx, all)
	return err
}

// PrepareOwn is SendOwn for a caller that stores the deliveries in a command of its own, and then closes
// their contents. A full mailbox delays its copy and never fails that command.
func (s *Service) PrepareOwn(ctx context.Context, o Own) ([]storage.Delivery, error) {
	o.Trail.ID = cmp.Or(o.Trail.ID, fmt.Sprintf("%x", o.ID[:10]))
	o.Trail.Node = s.cfg.Node
	t := &Transaction{service: s, id: o.Trail.ID, own: &o, source: Source{Protocol: "local"},
		sender: Sender{Path: pathOf(o.Trail.Sender), UTF8: true, RequireTLS: o.RequireTLS}}

	m := &Message{spool: s.newSpool(), id: o.ID, received: s.cfg.Clock(), junk: o.Junk, Spam: SpamResult{Verdicts: o.Verdicts}}
	defer m.Close()
	if err := m.readUnchanged(o.Text); err != nil {
		return nil, err
	}

	if err := t.routeOwn(ctx, m); err != nil {
		return nil, err
	}
	if err := t.filterOwn(ctx, m); err != nil {
		return nil, err
	}

	all, err := t.prepareCopies(ctx, m)
	if err != nil {
		return nil, err
	}

	if o.treatment().mailbox&untraced != 0 {
		all[0].Trail = nil
		all[0].Outbound = nil
	}

	all[0].Reports, all[0].Answer, all[0].Marks = o.Reports, o.Answer, o.Marks
	return all, nil
}

// pathOf takes an address as a client has written it, or as the directory stores it. It returns the null path
// for anything else.
func pathOf(address string) envelope.Path {
	path, ok := envelope.ParseAddress(address)
	if !ok {
		path, _ = envelope.ParseAddress(envelope.Quote(address))
	}
	return path
}

// readUnchanged spools and scans a text, so that [Message.Reader] returns the same bytes.
func (m *Message) readUnchanged(text io.Reader) (err error) {
	scanner := message.NewScanner()
	if _, err := io.CopyBuffer(io.MultiWriter(scanner, m.spool), text, m.spool.buffers.copying); err != nil {
		return err
	}

	m.structure = scanner.Finish()
	m.bodyOffset = m.structure.HeaderSize
	return m.splitHeader()
}

// routeOwn finds the copies of the server's own message.
func (t *Transaction) routeOwn(ctx context.Context, m *Message) error {
	o := t.own
	to, err := t.service.targetOf(ctx, o)
	if err != nil {
		return err
	}
	if !to.Known() {
		return &storage.Error{Op: "mail " + o.To, Kind: storage.KindNotFound, Hint: "it is no account, alias or group with members"}
	}

	if path := pathOf(o.To); o.To != "" {
		t.recipients = []Recipient{{Path: path, Target: to, domain: path.Domain}}
	}
	if o.treatment().groups == asPost {
		return t.reroute(ctx, m)
	}

	m.routes = append(m.routes, to.Route)
	m.copies = []messageCopy{{sender: t.sender.Path, accounts: accountIDs(to.Accounts), external: queueEntries(to.Remote, 0),
		route: to.Route}}
	if o.treatment().failure >= toKeeper {
		m.copies = byForwarder(m.copies[0])
	}
	return nil
}

// byForwarder splits a copy, so that each part has one keeper. The first part also has the accounts.
func byForwarder(c messageCopy) []messageCopy {
	forwarders := c.route.Forwarders()
	targets := map[string][]storage.OutboundRecipient{}
	for _, to := range c.external {
		forwarder := cmp.Or(forwarders[to.Address]...)
		targets[forwarder] = append(targets[forwarder], to)
	}

	parts := []messageCopy{c}
	for n, forwarder := range slices.Sorted(maps.Keys(targets)) {
		if n > 0 {
			parts = append(parts, messageCopy{key: "forward " + forwarder, sender: c.sender, route: c.route})
		}
		parts[n].external, parts[n].forwarder = targets[forwarder], forwarder
	}
	return parts
}

// targetOf returns the destinations of a message. Groups are left only if they make their own copies.
func (s *Service) targetOf(ctx context.Context, o *Own) (to storage.Recipient, err error) {
	if o.Target != nil {
		to = *o.Target
	} else if to, err = s.cfg.Store.Resolve(ctx, o.To); err != nil {
		return to, err
	} else if !to.Local {
		return storage.Recipient{Remote: []string{o.To}}, nil
	}

	if o.treatment().mailbox&onlyAccount != 0 {
		return mailboxOf(to), nil
	}

	switch o.treatment().groups {
	case asPost:
		return to, nil
	case toOwners:
		if to, err = s.withOwners(ctx, to); err != nil {
			return to, err
		}
	}

	if o.treatment().mailbox&despiteForward != 0 && len(to.Route) > 0 && to.Route[0].Account != 0 {
		to.Accounts = append(slices.Clip(to.Accounts), storage.Account{ID: to.Route[0].Account, Address: to.Route[0].Address})
	}

	accounts, remote := to.Destinations()
	return storage.Recipient{Local: to.Local, Accounts: accounts, Remote: remote, Route: to.Route}, nil
}

// mailboxOf returns the account whose address was resolved, without what its forward leads to.
func mailboxOf(to storage.Recipient) storage.Recipient {
	if len(to.Route) > 0 && to.Route[0].Account != 0 {
		to.Accounts = []storage.Account{{ID: to.Route[0].Account, Address: to.Route[0].Address}}
	}
	return storage.Recipient{Local: true, Accounts: to.Accounts}
}

// withOwners replaces each group by the readers of its owner, or by the account that forwards to it.
func (s *Service) withOwners(ctx context.Context, to storage.Recipient) (storage.Recipient, error) {
	groups := to.Groups
	to.Groups = nil
	to.Accounts, to.Remote = slices.Clip(to.Accounts), slices.Clip(to.Remote) // the store's cache shares these

	direct := to.Route.Until(func(s route.Step) bool { return s.Kind == route.Group })
	for _, g := range groups {
		if len(direct) > 0 && direct.Find(g.Address).Address == "" { // only a member of another group forwards to it
			continue
		}
		if forwarder := to.Route.Find(to.Route.Find(g.Address).Behind); forwarder.Account != 0 {
			to.Accounts = append(to.Accounts, storage.Account{ID: forwarder.Account, Address: forwarder.Address})
			continue
		}

		owner, err := s.cfg.Store.Resolve(ctx, g.Owner)
		if err != nil {
			return to, err
		}
		if !owner.Local {
			to.Remote = append(to.Remote, g.Owner)
		}

		accounts, remote := owner.Destinations()
		to.Accounts = append(to.Accounts, accounts...)
		to.Remote = append(to.Remote, remote...)
	}
	return to, nil
}

// filterOwn runs the filters, unless they are left to the store.
func (t *Transaction) filterOwn(ctx context.Context, m *Message) error {
	if t.own.treatment().filters != allFilters {
		return nil
	}
	if err := t.filter(ctx, t.router(m)); err != nil {
		return err
	}

	if t.own.treatment().failure == toNobody { // a report of a missing target could be redirected there again
		for i := range m.copies {
			m.copies[i].missing = nil
		}
		m.copies = withoutEmpty(m.copies)
	}
	return nil
}

// complete applies the treatment to the delivery of a copy.
func (o *Own) complete(d *storage.Delivery, c *messageCopy) {
	treatment := o.treatment()
	if treatment.filters == noFilters {
		d.Decisions = []scripts.Decision{}
	}
	d.Unforwardable = treatment.filters == onlyFiling
	d.Outbound.UTF8 = d.Outbound.UTF8 || o.UTF8

	trail := o.Trail
	trail.To = d.Trail.To
	trail.For = c.forwarder
	if c.by != "" {
		trail.Sender, trail.Origin, trail.For = d.Trail.Sender, d.Trail.Origin, c.by
		trail.Verdict = "" // the queue would take the copy of a bounce for the bounce
	}
	d.Trail = &trail

	o.directFailures(d, c)
	d.Overflow = &queue.Overflow{Always: true, Silent: treatment.full == toNobody, Notify: map[int64]storage.Notify{},
		Kept: treatment.mailbox&beyondQuota != 0}
	for _, account := range c.accounts {
		if treatment.full == toSender {
			d.Overflow.Notify[account] = storage.NotifyFailure
		}
	}
}

// directFailures says who hears if a copy for another server fails. The queue gives a message to a keeper
// if its trace names an address that has passed it on, and its sender is not to be told.
func (o *Own) directFailures(d *storage.Delivery, c *messageCopy) {
	notify := storage.NotifyNever
	switch failure := o.treatment().failure; {
	case o.Kind == Rerouted && (o.Submitter == 0 || c.forGroup):
		return
	case o.Kind == Rerouted:
		notify = o.Notify
	case failure == toSender:
		notify = storage.NotifyFailure
		d.Outbound.Return = storage.ReturnHeaders // the text has a secret
	case failure == toKeeperAndPostmaster:
		notify |= queue.NotifyPostmaster
	case failure == toKeeper && d.Trail.For != "" && len(c.external) > 0:
		d.Outbound.Sender = "postmaster@" + textutil.DomainOf(d.Trail.For) // the null sender gets no keeper's return address
	case failure == toNobody:
		d.Trail.For = ""
	}

	for i := range c.external {
		d.Outbound.Recipients[i].Notify = notify
	}
}

// Judged returns whose spam verdicts the server's own message for a resolved address needs.
func Judged(to storage.Recipient) []spam.Recipient {
	accounts, remote := to.Destinations()
	addresses := map[int64]string{}
	for _, a := range accounts {
		addresses[a.ID] = a.Address
	}
	return spamRecipients(addresses, messageCopy{accounts: accountIDs(accounts), external: queueEntries(remote, 0), route: to.Route})
}
