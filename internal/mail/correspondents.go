package mail

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/internal/mail/readers"
	"trivet/storage"
	"trivet/storage/message"
)

const (
	recentMessages   = 2000 // the newest messages of a mailbox that are searched for addresses
	maxCachedSenders = 1000 // accounts whose recipients a node caches
)

// Correspondent is a person in the user's recent mail.
type Correspondent struct {
	Name, Address string
	Count         int       // number of recent messages
	Last          time.Time // date of the newest message
}

// LanguageOf returns the language of a colleague, or "" if the address is no colleague's or the language is unknown.
func (u *User) LanguageOf(ctx context.Context, address string) (string, error) {
	return readers.Language(ctx, u.store, address)
}

// RecentRecipients returns the people whom the user has written to recently, the most frequent
// first. The list is shared and must not be modified.
func (u *User) RecentRecipients(ctx context.Context) ([]Correspondent, error) {
	own, err := u.service.mailboxesOf(ctx, u.Account.ID)
	sent := own.ByUse(u.Account.ID, storage.UseSent)
	if err != nil || sent.ID == 0 {
		return nil, err
	}
	if people, cached := u.service.recipients.get(sent); cached {
		return people, nil
	}
	people, err := u.service.correspondents(ctx, sent.ID,
		func(e *message.Envelope) []message.Address { return slices.Concat(e.To, e.Cc, e.Bcc) })
	if err == nil {
		u.service.recipients.put(sent, people)
	}
	return people, err
}

// RecentSenders returns the authors of the recent mail in the inbox, the most frequent first.
func (u *User) RecentSenders(ctx context.Context) ([]Correspondent, error) {
	inbox, err := u.store.Mailbox(ctx, u.Account.ID, storage.Inbox)
	if err != nil {
		return nil, err
	}
	return u.service.correspondents(ctx, inbox.ID,
		func(e *message.Envelope) []message.Address { return e.From })
}

func (s *Service) correspondents(
	ctx context.Context, mailbox int64, pick func(*message.Envelope) []message.Address,
) ([]Correspondent, error) {
	recent, err := s.selectAll(ctx, mailbox)
	if err != nil {
		return nil, err
	}
	recent.UIDs = recent.UIDs[max(0, len(recent.UIDs)-recentMessages):]
	var people []Correspondent
	index := map[string]int{} // into people, by lower-case address
	err = s.scan(ctx, recent, storage.FieldEnvelope, func(m Message) error {
		e, err := message.ParseEnvelope(m.Envelope)
		if err != nil {
			return nil
		}
		for _, a := range pick(e) {
			key := strings.ToLower(a.Addr())
			if a.Kind != message.Mailbox || !strings.Contains(key, "@") {
				continue
			}
			if _, known := index[key]; !known {
				index[key], people = len(people), append(people, Correspondent{Address: a.Addr()})
			}
			people[index[key]].add(a.Name, m.InternalDate)
		}
		return nil
	})
	slices.SortFunc(people, func(a, b Correspondent) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), b.Last.Compare(a.Last),
			strings.Compare(a.Address, b.Address))
	})
	return people, err
}

// add counts one more message, in which the correspondent has an encoded name or none.
func (c *Correspondent) add(name string, date time.Time) {
	c.Name = cmp.Or(strings.TrimSpace(message.DecodeHeader(name)), c.Name)
	c.Count++
	if date.After(c.Last) {
		c.Last = date
	}
}

// recipientCache keeps the recipients of Sent mailboxes until those change.
type recipientCache struct {
	mu      sync.Mutex
	entries map[int64]cachedRecipients // by mailbox
}

type cachedRecipients struct {
	modSeq uint64
	people []Correspondent
}

func (c *recipientCache) get(sent Mailbox) ([]Correspondent, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry, found := c.entries[sent.ID]
	return entry.people, found && entry.modSeq == sent.HighestModSeq
}

func (c *recipientCache) put(sent Mailbox, people []Correspondent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries == nil || len(c.entries) >= maxCachedSenders {
		c.entries = map[int64]cachedRecipients{}
	}
	c.entries[sent.ID] = cachedRecipients{sent.HighestModSeq, people}
}
