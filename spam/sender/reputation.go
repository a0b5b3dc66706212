package sender

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"

	"trivet/internal/spam/note"
	"trivet/internal/spam/related"
	"trivet/spam"
	"trivet/storage"
)

// ownKind returns the kind under which the lessons of one account are counted a second time.
func ownKind(kind storage.ReputationKind, account int64) storage.ReputationKind {
	return storage.ReputationKind(fmt.Sprint(kind, "@", account))
}

// kindOf returns the kind of a reputation, whether it is the server's or one account's.
func kindOf(r storage.Reputation) storage.ReputationKind {
	kind, _, _ := strings.Cut(string(r.Kind), "@")
	return storage.ReputationKind(kind)
}

// reputationPoints returns the points of a reputation. Those of networks and linked hosts are never
// negative.
//
// A message counts for the client's network, linked domains, and the author's address and domain if
// proven, or else the envelope domain if SPF passes. Free mail domains, shared hosts and the networks of
// large providers have no reputation. A message counts:
//   - by its label, if it came by SMTP and a user trains it within the quota for the server-wide model;
//   - as wanted, if its recipient knows or allows the sender (without such a message, an author's
//     reputation never lowers a score);
//   - as unwanted, except for linked domains, if it has a virus.
func reputationPoints(r storage.Reputation) float64 {
	if r.Wanted+r.Unwanted < leastKnown {
		return 0
	}

	w := weights[kindOf(r)]
	return max(-w.favour, min(w.against, math.Log((r.Unwanted+0.5)/(r.Wanted+0.5))/2))
}

// reputationReasons returns the worst reason for each kind of reputation that was found for a message's
// identities. Wanted mail offsets spam, but yields negative points only if the sender also has an earned
// reputation. The sender's address, domain, network and own site count once; another's site counts beside them.
func reputationReasons(found []storage.Reputation, identities []storage.ReputationCount) []spam.Reason {
	earned := slices.ContainsFunc(found, func(r storage.Reputation) bool {
		return r.Kind == storage.ReputationEarned && r.Wanted >= leastEarned
	})

	var all, foreign []spam.Reason
	for _, r := range found {
		points := reputationPoints(r)
		if points == 0 || points < 0 && !earned {
			continue
		}

		reason := spam.Reason{Name: "reputation." + string(kindOf(r)), Points: points,
			Text: fmt.Sprintf("recently %.0f wanted and %.0f unwanted messages: %s", r.Wanted, r.Unwanted, r.Name)}
		all = append(all, reason)

		ownSite := slices.Contains(identities, storage.ReputationCount{Kind: storage.ReputationDomain, Name: r.Name})
		if kindOf(r) == storage.ReputationURLHost && !ownSite {
			foreign = append(foreign, reason)
		}
	}

	var ofSender, ofSite []spam.Reason
	for _, r := range worst(all) {
		if slices.Contains(foreign, r) {
			ofSite = append(ofSite, r)
		} else {
			ofSender = append(ofSender, r)
		}
	}
	related.CountOnce(ofSender)
	return append(ofSender, ofSite...)
}

// CheckFor implements [spam.Personal]. It finds how much of a bad reputation the recipient has taught,
// since the filter bounds only what others have. In a dry run it finds nothing.
func (g *Guard) CheckFor(ctx context.Context, m *spam.Message, to spam.Recipient) ([]spam.Reason, error) {
	g.mu.Lock()
	known := g.facts[m]
	g.mu.Unlock()
	if !known.disliked || to.Account == 0 {
		return nil, nil
	}

	own := slices.Clone(known.identities)
	for i := range own {
		own[i].Kind = ownKind(own[i].Kind, to.Account)
	}
	found, err := g.Store.Reputations(ctx, own)

	total := spam.Reason{Name: note.OwnReputation}
	for _, r := range reputationReasons(found, known.identities) {
		total.Points += r.Points
	}
	return []spam.Reason{total}, err
}
