package mail

import (
	"regexp"
	"slices"
	"strings"
)

var failedRecipient = regexp.MustCompile(`Final-Recipient: rfc822; ?(\S+)`)

// hasReader reports whether an account to which an address leads has the letter.
func (j *letterJudge) hasReader(address *reachEntry) bool {
	return slices.ContainsFunc(j.staff(), func(e *reachEntry) bool { return j.leadsTo(address, e) && j.count(sighting.isCopy, e.address) > 0 })
}

// checkTruth finds reports which tell an outside sender that an address has failed, although a reader has the letter.
// A group's owner reads of members whose redirect has failed, and may pass that report on to anybody, even to the sender.
func (j *letterJudge) checkTruth() {
	l := j.letter
	for _, s := range j.sightingsOf(l.name) {
		if !l.fromOutside() || l.junk || s.place != l.sender || !s.isReport() || j.isHosted(strings.Trim(s.header.Get("To"), "<>")) {
			continue
		}

		for _, failed := range failedRecipient.FindAllStringSubmatch(s.text, -1) {
			for _, end := range j.ends(l, nil, failed[1]) {
				if end.isMailbox() && !end.isRedirectedPost() && j.count(sighting.isCopy, end.address) > 0 {
					j.fail(ruleTrue, "the sender reads that %s has failed, but its reader %s has the letter", failed[1], end.address)
				}
			}
		}
	}
}

// isRedirectedPost reports whether a script has led to a group on the way. Its members do not read the
// script's address.
func (e reachEnd) isRedirectedPost() bool {
	script := slices.IndexFunc(e.path, func(e *reachEntry) bool { return e.redirects })
	return script >= 0 && e.path.last(groupEntry) > script
}

// checkOwn checks what only the node's own sources promise.
func (j *letterJudge) checkOwn() {
	l := j.letter
	switch {
	case l.proof == byInvitation:
		for _, s := range j.sightingsOf(l.name) {
			if s.isReport() && s.hasText() {
				j.fail(ruleKept, "%s with the link, want a report without it", s)
			}
		}
	case l.proof != bySendmail:
	case l.status != 0 && !l.stale && !slices.ContainsFunc(j.accepted, func(e reachEnd) bool { return e.kind == endsRefused }):
		j.fail(ruleTrue, "sendmail exits with %d, although nobody refuses the letter", l.status)
	case (l.status != 0 || l.stale) && !j.senderWasTold():
		j.fail(ruleReached, "sendmail exits with %d; want a report for the postmaster", l.status)
	}
}

// checkNotices allows one notice for each person, since a run takes less than a day.
func (c *reachCase) checkNotices() (faults []string) {
	first := map[string]string{}
	for _, s := range matching(c.seen, sighting.isNotice) {
		to, id := s.header.Get("To"), s.header.Get("Message-ID")
		if first[to] == "" {
			first[to] = id
		}

		if first[to] != id {
			faults = append(faults, brokenRule(ruleFew, "%s has got several notices, want one", to))
		}
		if s.letter != "" {
			faults = append(faults, brokenRule(ruleFew, "the notice for %s repeats a letter's subject", to))
		}
	}
	return faults
}
