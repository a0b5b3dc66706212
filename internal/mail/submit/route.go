package submit

import (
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
	key       string        // "kind address", unique in the transaction; empty: the message itself
	sender    envelope.Path // the envelope sender
	fields    []byte        // added above the header
	addressee []byte        // the fields that name the only local recipient; filters get their own
	signers   []string      // the domains that add a DKIM signature
	sealer    string        // the domain that adds an ARC seal; empty: none
	accounts  []int64
	external  []storage.OutboundRecipient
	missing   []string    // local targets that do not exist; the queue fails them and reports it
	route     route.Route // by which its recipients were resolved

	forGroup    bool             // sender is the owner of a group
	viaGroup    bool             // redirected from a group's copy
	subscribed  bool             // each external recipient gets a personal unsubscribe link
	header      []byte           // replaces the header of the message, unless nil
	structure   *message.Message // MIME structure of the message with the modified header
	notice      []byte           // if not nil, the recipients get this generated notice instead
	noticeRoute route.Route      // of the recipient of a notice or an automatic reply

	decisions   []scripts.Decision  // of the accounts' rules and scripts
	redirectors []int64             // the accounts whose filters have passed the copy on, in order
	target      string              // the address to which it was redirected
	written     []string            // the addresses that have led to the copy for a group or a redirect
	submission  *storage.Submission // counts the copy against an account's hourly limit
	scripted    bool                // a script has added the copy
	edit        string              // distinguishes a copy whose header a script has edited from its original
}

func (c *messageCopy) isEmpty() bool { return len(c.accounts)+len(c.external)+len(c.missing) == 0 }

// leavesSystem reports whether the copy goes to another mail system.
func (c *messageCopy) leavesSystem() bool {
	return slices.ContainsFunc(c.external, func(r storage.OutboundRecipient) bool {
		return !r.Delivered && !r.Hold.Virus
	})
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
	message *Message
	from    envelope.Path // the envelope sender
	user    User          // zero: the message is from another server

	fetchedBy envelope.Path // the account that has fetched the message; null: it was not fetched
}

func (t *Transaction) router(m *Message) *router {
	return &router{service: t.service, store: t.service.cfg.Store, message: m, from: t.sender.Path,
		user: t.source.User}
}

// Route repairs the header of a user's message, scans it, and finds the copies that the recipients ask
// for. The verdict decides what becomes of each.
func (t *Transaction) Route(ctx context.Context, m *Message) (err error) {
	if t.fromUser() {
		if err := t.repair(ctx, m); err != nil {
			return err
		}
	}
	if m.structure, err = m.scan(m.header); err != nil {
		return err
	}
	if err := t.scanSubmitted(ctx, m); err != nil {
		return err
	}

	original, err := t.original(ctx, m)
	if err != nil {
		return err
	}

	router := t.router(m)
	sorted := t.sortedRecipients()
	forwards, err := router.forwards(ctx, sorted)
	if err != nil {
		return err
	}
	shared, err := router.toShared(sorted)
	if err != nil {
		return err
	}

	forGroups, err := router.groupCopies(ctx, sorted)
	m.copies = withoutEmpty(slices.Concat([]messageCopy{original}, forwards,
		[]messageCopy{router.toPrimary(sorted), shared}, forGroups))

	joined := route.Join(m.routes...)
	for i := range m.copies {
		m.copies[i].route = joined
	}
	return err
}

// original returns the copy that is the message itself, and notes the routes of all recipients.
func (t *Transaction) original(ctx context.Context, m *Message) (c messageCopy, err error) {
	c = messageCopy{sender: t.sender.Path, signers: m.authorDomains()}
	for _, r := range t.recipients {
		m.routes = append(m.routes, r.Target.Route)
		c.accounts = append(c.accounts, accountIDs(r.Target.Accounts)...)
		c.missing = append(c.missing, r.Target.Missing...)
		if t.fromUser() {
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

// groupCopies returns the copies for the groups that the recipients lead to.
func (r *router) groupCopies(ctx context.Context, recipients []Recipient) (all []messageCopy, _ error) {
	groups, written := groupsOf(recipients)
	for _, g := range groups {
		copies, err := r.expandGroup(ctx, g)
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
			}
			written[g.Address] = append(written[g.Address], r.Path.String())
		}
	}
	return groups, written
}
