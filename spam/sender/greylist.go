package sender

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/spam"
	"trivet/storage"
)

// Greylist is a [spam.Reviewer] that defers suspicious first contacts. Mail servers retry, but spam
// software seldom does. Its records are replicated, so the retry may reach any node.
//
// Records replicate within a second; a crash before that costs the sender one more retry.
type Greylist struct {
	Settings func(ctx context.Context) (Settings, error)
	Store    Store
	Ledger   *Ledger
	Observer Observer // may be nil
}

// wrongWith holds the name prefixes of the reasons that make a contact suspicious.
var wrongWith = []string{"rdns.", "helo.", "spf.", "list.", "rate"}

// looksWrong returns the names of the reasons that make a contact suspicious. It returns none for
// an authenticated From domain, or if only an SPF record is missing.
func looksWrong(m *spam.Message, verdicts []spam.Verdict) []string {
	if m.DMARC == "pass" || m.DKIMAligned {
		return nil
	}
	var found []string
	for _, v := range verdicts { // those with the filter off lack these reasons
		for _, r := range v.Reasons {
			if r.Points > 0 && slices.ContainsFunc(wrongWith, func(w string) bool { return strings.HasPrefix(r.Name, w) }) {
				found = append(found, r.Name)
			}
		}
	}
	slices.Sort(found)
	found = slices.Compact(found)

	if slices.Equal(found, []string{"spf.none"}) && m.ReverseResult == "pass" && m.DMARC != "fail" {
		return nil
	}
	return found
}

// A network or domain skips greylisting once it has sent goodSender ham messages, and goodRatio
// times as much ham as spam.
const (
	goodSender = 5
	goodRatio  = 10
)

// Review implements [spam.Reviewer].
func (g *Greylist) Review(ctx context.Context, m *spam.Message, verdicts []spam.Verdict) error {
	settings, err := g.Settings(ctx)
	if err != nil || settings.Greylist.Off || len(verdicts) == 0 || !m.IP.IsValid() || m.Trial {
		return err
	}
	s := settings.Greylist
	wrong := looksWrong(m, verdicts)
	refused := !slices.ContainsFunc(verdicts, func(v spam.Verdict) bool { return v.Action < spam.Defer })
	if len(wrong) == 0 || refused || within(m.IP, settings.Local) || within(m.IP, s.Good) {
		return nil
	}
	if good, err := g.good(ctx, m); err != nil || good {
		return err
	}
	var wait time.Duration
	for _, v := range verdicts {
		if v.Recipient.Account == 0 || hasReason(v, spam.ReasonAllowed) {
			continue
		}
		left, err := g.contact(ctx, s, contactOf(m, v.Recipient.Address), m.Received)
		if err != nil {
			return err
		}
		wait = max(wait, left)
	}
	if wait == 0 {
		return nil
	}
	orSilent(g.Observer).SenderMet(Greylisted)
	reply := fmt.Sprintf("First contact from here, and it looks wrong (%s): try again in %d s", strings.Join(wrong, ", "), int(wait.Round(time.Second).Seconds()))
	for i := range verdicts {
		if verdicts[i].Action < spam.Defer {
			verdicts[i].Action, verdicts[i].Reply = spam.Defer, reply
		}
	}
	return nil
}

// contactOf returns the greylist key of a message. If SPF passes, it uses the sender's domain, so
// that a retry may come from another address. Otherwise it uses the client's network and the
// sender's address.
func contactOf(m *spam.Message, recipient string) storage.Contact {
	if domain := vouched(m); domain != "" {
		return storage.Contact{Network: domain, Sender: "@" + domain, Recipient: recipient}
	}
	sender := strings.ToLower(m.MailFrom)
	return storage.Contact{Network: Network(m.IP), Sender: sender, Recipient: recipient}
}

// good reports whether the client's network or its SPF-authorised domain has a good reputation.
func (g *Greylist) good(ctx context.Context, m *spam.Message) (bool, error) {
	by := []storage.ReputationCount{{Kind: storage.ReputationNetwork, Name: Network(m.IP)}}
	if domain := vouched(m); domain != "" {
		by = append(by, storage.ReputationCount{Kind: storage.ReputationDomain, Name: domain})
	}
	known, err := g.Store.Reputations(ctx, by)
	return slices.ContainsFunc(known, func(r storage.Reputation) bool {
		return r.Wanted >= goodSender && r.Wanted >= goodRatio*r.Unwanted
	}), err
}

// refreshAfter is how often the last-seen time of a passed contact is updated.
const refreshAfter = 24 * time.Hour

// contact records an attempt, and returns how long the contact must still wait, or 0.
func (g *Greylist) contact(ctx context.Context, s GreylistSettings, who storage.Contact, now time.Time) (time.Duration, error) {
	known, there, err := g.Store.Greylisted(ctx, who)
	if err != nil {
		return 0, err
	}
	delay, since := time.Duration(s.Delay), now.Sub(known.First)
	switch {
	case there && !known.Passed.IsZero() && now.Sub(known.Last) < time.Duration(s.Keep):
		if now.Sub(known.Last) > refreshAfter {
			g.Ledger.contact(storage.GreylistContact{Contact: who, At: now, Passed: true})
		}
		return 0, nil
	case there && since >= delay && since <= time.Duration(s.Window):
		orSilent(g.Observer).SenderMet(Returned)
		g.Ledger.contact(storage.GreylistContact{Contact: who, At: now, Passed: true})
		return 0, nil
	case there && since < delay:
		return min(delay-since, delay), nil
	}
	g.Ledger.contact(storage.GreylistContact{Contact: who, At: now, Again: there})
	return max(delay, time.Second), nil
}
