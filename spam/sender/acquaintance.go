package sender

import (
	"context"
	"strings"
	"sync/atomic"

	"trivet/internal/base/textutil"
	"trivet/internal/spam/note"
	"trivet/internal/spam/writer"
	"trivet/spam"
	"trivet/spam/threat"
	"trivet/storage"
)

// Acquaintance is a [spam.Personal] check of whether the recipient knows the sender.
type Acquaintance struct {
	Host   Host
	Store  Store
	Ledger *Ledger

	cache [cachedAccounts]atomic.Pointer[cachedContacts] // direct-mapped
}

// cachedAccounts is the number of accounts whose contacts are cached. A full list takes about 80
// KiB.
const cachedAccounts = 256

// cachePlace returns an account's index in the cache. An ID is a log index followed by 16 bits that
// number the IDs of one command, so its low bits alone are the same for nearly all accounts.
func cachePlace(account int64) uint64 { return uint64(account>>16+account) % cachedAccounts }

type cachedContacts struct {
	account    int64
	generation uint64
	known      threat.Known
}

// maxContacts is the number of an account's contacts that are compared with the sender.
const maxContacts = 500

// CheckFor implements [spam.Personal].
func (a *Acquaintance) CheckFor(
	ctx context.Context, m *spam.Message, to spam.Recipient,
) ([]spam.Reason, error) {
	address := m.Sender()
	if to.Account == 0 || address == "" {
		return nil, nil
	}
	how, err := a.Store.SenderKnownTo(ctx, to.Account, address)
	if err != nil {
		return nil, err
	}
	switch {
	case how == storage.SenderWritten && m.Domain != "":
		return []spam.Reason{{Name: "sender.known", Points: -3,
			Text: "you have written to " + address}}, nil
	case how == storage.SenderReleased && m.Domain != "" && writer.Of(m, a.Host.lists(ctx)) == "":
		return []spam.Reason{{Name: "sender.known", Points: -2,
			Text: address + " answered a challenge, or was moved out of Junk"}}, nil
	case how != 0 && m.DMARC == "fail":
		return nil, nil
	case how != 0:
		return []spam.Reason{{Name: note.Familiar}}, nil
	}
	reasons := []spam.Reason{{Name: "sender.first", Points: 0.2,
		Text: "the first message from " + address + " to you"}}
	impersonation, err := a.impersonation(ctx, m, to)
	return append(reasons, impersonation...), err
}

// impersonation checks whether the sender imitates the name or domain of one of the account's
// contacts.
func (a *Acquaintance) impersonation(
	ctx context.Context, m *spam.Message, to spam.Recipient,
) ([]spam.Reason, error) {
	known, err := a.contactsOf(ctx, to.Account)
	if len(known.Domains)+len(known.Names) == 0 {
		return nil, err
	}

	author := threat.AuthorOf(m.Structure.Envelope, m.Domain != "")
	namesakes := known.Names[threat.PlainName(author.Name)]
	return allowForService(m, a.Host.lists(ctx), namesakes, threat.Personal(author, known)), err
}

// contactsOf returns an account's contacts. It caches them until they change.
func (a *Acquaintance) contactsOf(ctx context.Context, account int64) (threat.Known, error) {
	generation, place := a.Store.KnownGeneration(), &a.cache[cachePlace(account)]
	if c := place.Load(); c != nil && c.account == account && c.generation == generation {
		return c.known, nil
	}
	known, err := a.readContacts(ctx, account)
	if err == nil {
		place.Store(&cachedContacts{account, generation, known})
	}
	return known, err
}

func (a *Acquaintance) readContacts(ctx context.Context, account int64) (threat.Known, error) {
	contacts, err := a.Store.KnownSenders(ctx, account, storage.SenderReleased, maxContacts)
	if err != nil || len(contacts) == 0 {
		return threat.Known{}, err
	}
	hosted, err := a.Host.Domains(ctx)
	seen := map[string]bool{}
	for _, domain := range hosted { // Guard already compares with the hosted domains
		seen[threat.Organization(domain)] = true
	}
	known := threat.Known{Names: map[string][]string{}}
	for _, c := range contacts {
		if domain := threat.Organization(textutil.DomainOf(c.Address)); !seen[domain] {
			seen[domain], known.Domains = true, append(known.Domains, domain)
		}
		if c.Name != "" {
			known.Names[c.Name] = append(known.Names[c.Name], c.Address)
		}
	}
	return known, err
}

// Review implements [spam.Reviewer]. It records the sender of an accepted first message as known.
// A sender under a contact's name stays unknown, because known senders are not checked for impersonation.
func (a *Acquaintance) Review(_ context.Context, m *spam.Message, verdicts []spam.Verdict) error {
	address := m.Sender()
	if address == "" || len(address) > storage.MaxReputationName || m.Trial {
		return nil
	}
	for _, v := range verdicts {
		fresh := hasReason(v, "sender.first") && !hasReason(v, reasonKnownName)
		if fresh && v.Action == spam.Accept && v.Recipient.Account != 0 && !v.Had {
			a.Ledger.Remember(storage.KnownSender{Account: v.Recipient.Account, Address: address,
				How: storage.SenderSeen})
		}
	}
	return nil
}

// Written records the recipients of an account's message, with their display names, which may be empty.
func (a *Acquaintance) Written(account int64, names map[string]string) {
	for address, name := range names {
		a.Ledger.Remember(storage.KnownSender{Account: account, Address: strings.ToLower(address),
			Name: threat.PlainName(name), How: storage.SenderWritten})
	}
}
