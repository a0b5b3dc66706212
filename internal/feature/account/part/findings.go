package part

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/imap"
	"trivet/internal/base/textutil"
	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	"trivet/internal/mail/machine"
	"trivet/node/health"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/web"
)

// maxNamed limits the findings of one check. Further ones appear as these are dealt with.
const maxNamed = 50

func (p Accounts) checks() []feature.Check {
	check := func(key string, list func(context.Context) ([]string, error)) func(context.Context) []health.Finding {
		return func(ctx context.Context) []health.Finding { return warnings(ctx, key, list) }
	}

	return []feature.Check{
		{Topic: health.Account, Run: check("mailbox-full", p.fullMailboxes)},
		{Topic: health.Account, Run: check("sending-limit", p.limitedSenders)},
		{Topic: health.Account, Run: check("database-ownerless", p.ownerlessDatabases)},
		{Topic: health.Account, Run: check("member-missing", p.missingMembers), Slow: true},
		{Topic: health.Account, Run: check("target-machine", p.machineTargets), Slow: true},
		{Topic: health.Account, Run: check("mail-unread", p.unreadAddresses), Slow: true},
		{Topic: health.Automation, Run: check("handler-unfed", p.unfedHandlers)},
		{Topic: health.Automation, Run: check("sender-disabled", p.disabledSenders)},
		{Topic: health.Account, Run: p.importedPasswords},
		{Topic: health.Account, Run: p.cramHolders},
		{Topic: health.Account, Run: p.loginsWithoutTLS, Slow: true},
		{Topic: health.Account, Run: p.disabledForwarders, Slow: true},
		{Topic: health.Setup, Run: check("capability-unknown", p.unknownCapabilities), Slow: true},
	}
}

// warnings returns a finding for each name that list finds.
func warnings(ctx context.Context, key string, list func(context.Context) ([]string, error)) (all []health.Finding) {
	names, err := list(ctx)
	if err != nil {
		return []health.Finding{{Check: health.Say(key, "*"), Status: health.Warn, Unknown: true, Found: web.Verbatim(err.Error())}}
	}

	for _, name := range names[:min(len(names), maxNamed)] {
		all = append(all, health.Finding{Check: health.Say(key, name), Status: health.Warn,
			Found: health.Say(key + "-found"), Advice: health.Say(key+"-advice", name)})
	}
	return all
}

// importedPasswords lists who still has another server's password hash. It raises no alert: that is no fault, and
// mail to an administrator would end that account's mirror.
func (p Accounts) importedPasswords(ctx context.Context) []health.Finding {
	f := health.Finding{Check: health.Say("imported-passwords"), Status: health.Warn, Echo: true,
		Advice: health.Say("imported-passwords-advice")}

	holders, err := p.Store.ImportedPasswords.Holders(ctx)
	switch {
	case err != nil:
		f.Unknown, f.Found = true, web.Verbatim(err.Error())
	case len(holders) == 0:
		return nil
	case bool(p.Effective().HideSCRAM):
		f.Found = health.Say("imported-passwords-hiding", health.Listed(holders))
	default:
		f.Found = health.Say("imported-passwords-found", health.Listed(holders))
	}
	return []health.Finding{f}
}

// disabledForwarders names the disabled accounts whose mail goes outside. An administrator may have chosen that, so
// it is no warning.
func (p Accounts) disabledForwarders(ctx context.Context) []health.Finding {
	f := health.Finding{Check: health.Say("disabled-forwards"), Status: health.OK}

	names, err := DisabledForwarders(ctx, p.Store)
	switch {
	case err != nil:
		f.Status, f.Unknown, f.Found = health.Warn, true, web.Verbatim(err.Error())
	case len(names) == 0:
		return nil
	default:
		f.Found = health.Say("disabled-forwards-found", health.Listed(names))
	}
	return []health.Finding{f}
}

func (p Accounts) fullMailboxes(ctx context.Context) (names []string, _ error) {
	accounts, err := p.Store.Accounts(ctx)
	for _, a := range accounts {
		if a.NearlyFull() {
			names = append(names, a.Address)
		}
	}
	return names, err
}

// limitedSenders lists the accounts that reached a limit in the last hour in which they sent, within a day.
func (p Accounts) limitedSenders(ctx context.Context) ([]string, error) {
	limit := p.Effective().SubmissionLimit()
	return feature.Query(ctx, p.Store, `SELECT a.address FROM submission_count c JOIN account a ON a.id = c.account_id
		LEFT JOIN submission_limit l USING (account_id) WHERE c.hour * 3600 > ? AND NOT a.disabled AND (
		iif(l.messages >= 0, l.messages, ?) BETWEEN 1 AND c.messages OR
		iif(l.recipients >= 0, l.recipients, ?) BETWEEN 1 AND c.recipients) ORDER BY 1`,
		engine.FirstText, p.Now().Add(-24*time.Hour).Unix(), limit.Messages, limit.Recipients)
}

func (p Accounts) ownerlessDatabases(ctx context.Context) ([]string, error) {
	return feature.Query(ctx, p.Store, `SELECT name FROM database WHERE dropped = 0 AND owner_id <> 0
		AND owner_id NOT IN (SELECT id FROM account) ORDER BY 1`, engine.FirstText)
}

// unfedHandlers lists the applications' inboxes whose accounts store no mail.
func (p Accounts) unfedHandlers(ctx context.Context) (names []string, _ error) {
	inboxes, err := feature.Query(ctx, p.Store, `SELECT DISTINCT a.address, s.name FROM app_inbox
		JOIN account a ON a.id = account_id JOIN site s ON s.id = site_id ORDER BY 1, 2`,
		func(st *sqlite.Stmt) feature.Item {
			return feature.Item{Name: st.ColumnText(0), Detail: st.ColumnText(1)}
		})

	for _, inbox := range inboxes {
		passed, failure := reach.OnlyForwards(ctx, p.Store, inbox.Name)
		if err = cmp.Or(err, failure); passed {
			names = append(names, inbox.Detail+" ("+inbox.Name+")")
		}
	}
	return names, err
}

// disabledSenders lists the applications that may send as a disabled account.
func (p Accounts) disabledSenders(ctx context.Context) ([]string, error) {
	return feature.Query(ctx, p.Store, `SELECT DISTINCT s.name || ' (' || a.address || ')' FROM app_sender
		JOIN account a ON a.id = account_id JOIN site s ON s.id = site_id WHERE a.disabled ORDER BY 1`, engine.FirstText)
}

// unknownCapabilities lists the withheld names that switch nothing off.
func (p Accounts) unknownCapabilities(ctx context.Context) (names []string, _ error) {
	value, err := p.Store.Setting(ctx, imap.WithheldSetting)
	if storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}

	var withheld imap.Withheld
	err = cmp.Or(err, json.Unmarshal(value, &withheld))
	for _, lists := range []map[string][]string{withheld.Accounts, withheld.Clients} {
		for _, list := range lists {
			names = append(names, slices.DeleteFunc(list, imap.CanWithhold)...)
		}
	}

	slices.Sort(names)
	return slices.Compact(names), err
}

func (p Accounts) unreadAddresses(ctx context.Context) ([]string, error) {
	return reach.Unread(ctx, p.Store)
}

// machineTargets lists the targets such as bob@localhost, for which mail is accepted and then bounces.
func (p Accounts) machineTargets(ctx context.Context) (names []string, _ error) {
	links, err := reach.Links(ctx, p.Store)
	if err != nil {
		return nil, err
	}

	for _, l := range links {
		if !machine.IsLocalToPostfix(textutil.DomainOf(l.Target), p.Hostname()) {
			continue
		}

		to, err := reach.Resolve(ctx, p.Store, l.Target)
		if err != nil {
			return nil, err
		}
		if !to.Local {
			names = append(names, l.Target+" ("+l.Name+")")
		}
	}
	return names, nil
}

func (p Accounts) missingMembers(ctx context.Context) (names []string, _ error) {
	groups, err := p.Store.Groups(ctx)
	for _, g := range groups {
		missing, err := MissingIn(ctx, p.Store, g)
		if err != nil {
			return nil, err
		}
		for _, address := range missing {
			names = append(names, address+" ("+g.Address+")")
		}
	}
	return names, err
}

// MissingIn returns the addresses among a group's members, listed senders and owner that lead to nobody.
func MissingIn(ctx context.Context, s *storage.Store, g storage.Group) (missing []string, _ error) {
	addresses := slices.Concat(g.Members, g.Listed)
	if g.Owner != g.Address && !strings.HasPrefix(g.Owner, "postmaster@") { // the default has its own check
		addresses = append(addresses, g.Owner)
	}

	for _, address := range addresses {
		reached, err := s.People.Reached(ctx, address)
		if err != nil {
			return nil, err
		}
		if len(reached) == 0 {
			missing = append(missing, address)
		}
	}
	return missing, nil
}
