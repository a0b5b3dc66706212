package submit

import (
	"context"
	"io"
	"slices"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/storage/queue"
)

// messageCopy is one form in which a message is stored and sent: the message itself, or the copy
// for a forward, a rule or a group.
type messageCopy struct {
	key      string        // "kind address", unique in the transaction; empty: the message itself
	sender   envelope.Path // the envelope sender
	fields   []byte        // added above the header
	signers  []string      // the domains that add a DKIM signature
	sealer   string        // the domain that adds an ARC seal; empty: none
	accounts []int64
	external []storage.OutboundRecipient
	missing  []string // local targets that do not exist; the queue fails them and reports it

	forGroup   bool             // sender is the owner of a group
	viaGroup   bool             // redirected from a group's copy
	subscribed bool             // each external recipient gets a personal unsubscribe link
	header     []byte           // replaces the header of the message, unless nil
	structure  *message.Message // MIME structure of the message with the modified header
	notice     []byte           // if not nil, the recipients get this generated notice instead

	decisions   []scripts.Decision  // of the accounts' rules and scripts
	redirectors []int64             // the accounts whose filters have passed the copy on, in order
	target      string              // the address to which it was redirected
	submission  *storage.Submission // counts the copy against an account's hourly limit
	scripted    bool                // a script has added the copy
	edit        string              // distinguishes a copy whose header a script has edited from its original
}

func (c *messageCopy) isEmpty() bool { return len(c.accounts)+len(c.external)+len(c.missing) == 0 }

// leavesSystem reports whether the copy goes to another mail system.
func (c *messageCopy) leavesSystem() bool {
	return slices.ContainsFunc(c.external, func(r storage.OutboundRecipient) bool {
		return !r.Delivered
	})
}

// missingRecipients returns the queue entries for c.missing. Their failure is reported to the owner
// of a group, and otherwise to the postmaster.
func (c *messageCopy) missingRecipients() []storage.OutboundRecipient {
	if c.forGroup && !c.sender.IsNull() {
		return queueEntries(c.missing, storage.NotifyFailure)
	}
	return queueEntries(c.missing, storage.NotifyNever|queue.NotifyPostmaster)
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

// Route repairs the header of a user's message, and decides which copies the recipients need.
func (t *Transaction) Route(ctx context.Context, m *Message) (err error) {
	if t.fromUser() {
		if err := t.repair(ctx, m); err != nil {
			return err
		}
	}
	if m.structure, err = m.scan(m.header); err != nil {
		return err
	}
	router := t.router(m)
	original := messageCopy{sender: t.sender.Path, signers: m.authorDomains()}
	copies := make([]messageCopy, 1, 2) // the first is for the original
	for _, r := range t.recipients {
		original.accounts = append(original.accounts, accountIDs(r.Target.Accounts)...)
		original.missing = append(original.missing, r.Target.Missing...)
		if t.fromUser() {
			original.external = append(original.external, r.queueRecipients()...)
		} else if len(r.Target.Remote) > 0 {
			forward, err := router.forward(ctx, r)
			if err != nil {
				return err
			}
			copies = append(copies, forward)
		}
	}
	copies[0] = original
	copies = append(copies, router.toPrimary(t.recipients))
	for _, g := range groupsOf(t.recipients) {
		forMembers, err := router.expandGroup(ctx, g)
		if err != nil {
			return err
		}
		copies = append(copies, forMembers...)
	}
	m.copies = withoutEmpty(copies)
	return nil
}

func withoutEmpty(copies []messageCopy) []messageCopy {
	return slices.DeleteFunc(copies, func(c messageCopy) bool { return c.isEmpty() })
}

// groupsOf returns the groups that the recipients lead to, each once.
func groupsOf(recipients []Recipient) (groups []storage.Group) {
	seen := map[string]bool{}
	for _, r := range recipients {
		for _, g := range r.Target.Groups {
			if !seen[g.Address] {
				seen[g.Address] = true
				groups = append(groups, g)
			}
		}
	}
	return groups
}
