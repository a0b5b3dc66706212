package submit

import (
	"cmp"
	"context"
	"io"
	"slices"
	"strings"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/route"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/storage/queue"
)

// messageCopy is one form in which a message is stored and sent: the message itself, or the copy
// for a forward, a rule or a group.
type messageCopy struct {
	key        string        // "kind address", unique in the transaction; empty: the message itself
	by, byName string        // the hosted address that passes it on, if any, and a group's name
	sender     envelope.Path // the envelope sender
	fields     []byte        // added above the header
	addressee  []byte        // the fields that name the only local recipient; filters get their own
	signers    []string      // the domains that add a DKIM signature
	sealer     string        // the domain that adds an ARC seal; empty: none
	accounts   []int64
	external   []storage.OutboundRecipient
	missing    []string    // local targets that do not exist; the queue fails them and reports it
	route      route.Route // by which its recipients were resolved

	forGroup    bool             // sender is the owner of a group
	fetched     bool             // sender is the account that has fetched the message
	rewritten   bool             // header has another author
	refusal     *Error           // if not nil, the copy has failed, and is queued only to be reported
	returned    []byte           // if not nil, the copy is this earlier message, which another server has returned
	returns     string           // the trace of that message, if the copy stands for a bounce
	forwarder   string           // of the external recipients of the server's own message, if they have a keeper
	viaGroup    bool             // redirected from a group's copy, whose sender it keeps
	subscribed  bool             // each external recipient gets a personal unsubscribe link
	header      []byte           // replaces the header of the message, unless nil
	structure   *message.Message // MIME structure of the message with the modified header
	notice      []byte           // if not nil, the recipients get this generated notice instead
	noticeRoute route.Route      // of the recipient of a notice

	decisions   []scripts.Decision  // of the accounts' rules and scripts
	redirectors []int64             // the accounts whose filters have passed the copy on, in order
	target      string              // the address to which it was redirected
	reportedAs  string              // the address that a bounce names in place of the target
	written     []string            // the addresses that have led to the copy for a group or a redirect
	submission  *storage.Submission // counts the copy against an account's hourly limit
	scripted    bool                // a script has added the copy, or may have led to it
	edit        string              // distinguishes from its original a copy for one account, such as one that its script has edited
}

func (c *messageCopy) isEmpty() bool { return len(c.accounts)+len(c.external)+len(c.missing) == 0 }

// isTaken reports whether the copy goes to somebody.
func (c messageCopy) isTaken() bool { return c.refusal == nil && len(c.accounts)+len(c.external) > 0 }

// leavesSystem reports whether the copy goes to another mail system.
func (c *messageCopy) leavesSystem() bool {
	return slices.ContainsFunc(c.external, func(r storage.OutboundRecipient) bool {
		return !r.Delivered && !r.Hold.Virus && r.Refusal == ""
	})
}

// refused returns a copy for external recipients as one that has failed.
func (c messageCopy) refused(refusal *Error) messageCopy {
	c.refusal = refusal
	for i := range c.external {
		c.external[i].Refusal = refusal.reply()
	}
	return c
}

// missingRecipients returns the queue entries for c.missing. Their failure is reported to the owner
// of a group, and otherwise to the postmaster.
func (c *messageCopy) missingRecipients() []storage.OutboundRecipient {
	if c.forGroup && !c.sender.IsNull() {
		return queueEntries(c.missing, storage.NotifyFailure|queue.NotifyMissing)
	}
	return queueEntries(c.missing, storage.NotifyNever|queue.NotifyPostmaster|queue.NotifyMissing)
}

// content returns the copy as it is stored below c.fields.
func (c *messageCopy) content(m *Message) io.Reader {
	if c.header != nil {
		return m.withHeader(c.header)
	}
	return m.Reader()
}

func queueEntries(addresses []string, notify storage.Notify) (list []storage.OutboundRecipient) {
	for _, address := range addresses {
		list = append(list, storage.OutboundRecipient{Address: address, Notify: notify})
	}
	return list
}

func accountIDs(accounts []storage.Account) (ids []int64) {
	for _, a := range accounts {
		ids = append(ids, a.ID)
	}
	return ids
}

// router makes the copies of one message for forwards, rules and groups.
type router struct {
	service *Service
	store   Store
	id      string        // of the transaction
	message *Message      // nil while only the envelope is known
	from    envelope.Path // the envelope sender
	user    User          // zero: the message is from another server

	fetchedBy envelope.Path // the account that has fetched the message; null: it was not fetched
	anySender bool          // every group accepts the sender, as in a preview without one
	queued    bool          // the message was accepted earlier, so it must leave even without a key for SRS
}

func (t *Transaction) router(m *Message) *router {
	return &router{service: t.service, store: t.service.cfg.Store, id: t.id, message: m, from: t.sender.Path,
		user: t.source.User, anySender: t.followsUp, queued: t.own != nil}
}

// Route repairs the header of a user's message, scans it, and finds the copies that the recipients ask
// for. The verdict decides what becomes of each.
func (t *Transaction) Route(ctx context.Context, m *Message) (err error) {
	if t.fromUser() {
		err = t.repair(ctx, m)
	} else if t.program != nil {
		err = t.repairForProgram(ctx, m)
	}
	if err != nil {
		return err
	}

	if m.structure, err = m.scan(m.header); err != nil {
		return err
	}
	if err := t.scanSubmitted(ctx, m); err != nil {
		return err
	}
	return t.findCopies(ctx, m)
}

// findCopies sets the copies that the recipients ask for, or refuses a message that nobody takes.
func (t *Transaction) findCopies(ctx context.Context, m *Message) (err error) {
	if m.copies, err = t.copies(ctx, m); err != nil {
		return err
	}

	joined := route.Join(m.routes...)
	for i := range m.copies {
		m.copies[i].route = joined
	}
	if t.program != nil {
		t.program.noteCopies(m.copies)
	}
	return t.checkTaken(m.copies)
}

// copies returns the copies for the recipients. It takes what refuses the message out of their targets.
func (t *Transaction) copies(ctx context.Context, m *Message) ([]messageCopy, error) {
	r := t.router(m)
	admitting := *r
	if t.own != nil {
		admitting.user.ID = t.own.Submitter
	}

	failed := t.refusedForProgram()
	for i := range t.recipients {
		copies, err := admitting.failures(ctx, &t.recipients[i])
		if err != nil {
			return nil, err
		}
		failed = append(failed, copies...)
		t.release.narrow(&t.recipients[i].Target)
	}

	sorted := t.sortedRecipients()
	original, originalErr := t.original(ctx, m)
	masked := t.maskedCopies(&original)
	forwards, forwardsErr := r.forwards(ctx, sorted)
	forGroups, groupsErr := r.toGroups(ctx, sorted)

	all := slices.Concat([]messageCopy{original}, masked, forwards, []messageCopy{r.toPrimary(sorted), r.toShared(sorted)}, forGroups, failed)
	return withoutEmpty(all), cmp.Or(originalErr, forwardsErr, groupsErr)
}

// failures returns the copies for a recipient that are only reported or kept, and takes them out of its target.
func (r *router) failures(ctx context.Context, to *Recipient) ([]messageCopy, error) {
	if to.isReturnPath {
		copies, err := r.lateFailure(ctx, to)
		r.passAnswerOn(to)
		return append(copies, to.takeForKeeper()), err
	}

	left, refusals, err := r.admitRecipient(ctx, to)
	if err != nil {
		return nil, err
	}

	to.Target = left
	if refusals == nil {
		return nil, nil
	}
	return r.refusedCopies(*to, refusals), nil
}

// checkTaken returns the refusal of a message that no destination takes. A program's message is stored all
// the same, to be returned to the postmaster.
func (t *Transaction) checkTaken(copies []messageCopy) error {
	first := slices.IndexFunc(copies, func(c messageCopy) bool { return c.refusal != nil })
	switch {
	case len(copies) == 0:
		return errNoUser
	case first < 0, t.program != nil, slices.ContainsFunc(copies, messageCopy.isTaken):
		return nil
	}
	return copies[first].refusal
}

// original returns the copy that is the message itself, and notes the routes of all recipients.
func (t *Transaction) original(ctx context.Context, m *Message) (c messageCopy, err error) {
	c = messageCopy{sender: t.sender.Path, signers: m.authorDomains()}
	for _, r := range t.recipients {
		m.routes = append(m.routes, r.Target.Route)
		c.accounts = append(c.accounts, accountIDs(r.Target.Accounts)...)
		c.missing = append(c.missing, r.Target.Missing...)
		if t.fromUser() || t.program != nil && !r.Target.Local && r.Target.Shared == "" && !r.isReturnPath {
			c.external = append(c.external, r.queueRecipients()...)
		}
	}

	c.addressee, err = t.addresseeFields(ctx, &c)
	return c, err
}

// sortedRecipients returns the recipients by address, so that the sender's order decides nothing.
func (t *Transaction) sortedRecipients() []Recipient {
	if len(t.recipients) < 2 {
		return t.recipients
	}
	return slices.SortedFunc(slices.Values(t.recipients), func(a, b Recipient) int {
		return strings.Compare(a.Path.String(), b.Path.String())
	})
}

func withoutEmpty(copies []messageCopy) []messageCopy {
	return slices.DeleteFunc(copies, func(c messageCopy) bool { return c.isEmpty() })
}

// toGroups returns the copies for the groups that the recipients lead to.
func (r *router) toGroups(ctx context.Context, recipients []Recipient) (all []messageCopy, _ error) {
	groups, written := groupsOf(recipients)
	for _, g := range groups {
		copies, err := r.groupCopies(ctx, g)
		if err != nil {
			return nil, err
		}
		for _, c := range copies {
			c.written = written[g.Address]
			all = append(all, c)
		}
	}
	return all, nil
}

// groupsOf returns the groups that the recipients lead to, each once, and by its address the
// recipients that lead to each.
func groupsOf(recipients []Recipient) (groups []storage.Group, written map[string][]string) {
	for _, r := range recipients {
		for _, g := range r.Target.Groups {
			if written == nil {
				written = map[string][]string{}
			}
			if written[g.Address] == nil {
				groups = append(groups, g)
			} else if len(g.Remote) > 0 { // the first may have come through a disabled account, without its outside members
				i := slices.IndexFunc(groups, func(first storage.Group) bool { return first.Address == g.Address })
				if len(g.Remote) > len(groups[i].Remote) {
					groups[i] = g
				}
			}
			written[g.Address] = append(written[g.Address], r.Path.String())
		}
	}
	return groups, written
}
