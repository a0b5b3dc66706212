package alerts

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/node/health"
)

// mostOfTopic limits a topic's alerts, so that one cause sends no flood. Further findings get their
// turn as these end.
const mostOfTopic = 10

// keyOf returns the key of a finding's alert in the ledger. Keys outlive their alerts, so the identity,
// which may name a person, is hashed.
func keyOf(f health.Finding) health.Topic {
	sum := sha256.Sum256([]byte(f.Identity()))
	return health.Topic(fmt.Sprintf("%s#%x", f.Topic, sum[:8]))
}

func topicOf(key health.Topic) health.Topic {
	topic, _, _ := strings.Cut(string(key), "#")
	return health.Topic(topic)
}

// problemsAmong returns the findings that deserve an alert: those that have one, and then the failures.
func (l ledger) problemsAmong(findings []health.Finding) (problems []health.Finding) {
	var firing, failures, warnings []health.Finding
	for _, f := range findings {
		switch f := f.Alert(); {
		case f.Status == health.OK:
		case l[keyOf(f)].firing():
			firing = append(firing, f)
		case f.Status == health.Fail:
			failures = append(failures, f)
		default:
			warnings = append(warnings, f)
		}
	}

	taken := health.Symptoms{}
	counts := map[health.Topic]int{}
	for _, f := range slices.Concat(firing, failures, warnings) {
		if taken[keyOf(f)] == nil {
			counts[f.Topic]++
		}
		if taken[keyOf(f)] != nil || counts[f.Topic] <= mostOfTopic {
			taken.Note(keyOf(f), f)
		}
	}

	for _, f := range taken {
		problems = append(problems, *f)
	}
	return problems
}

// byIdentity returns what a round has seen, by the keys of the ledger. An alert is over if its topic was
// checked, by its witness if it has one, and its finding is gone.
func (l ledger) byIdentity(seen view) health.Symptoms {
	symptoms := health.Symptoms{}
	for _, f := range seen.Problems {
		l.adopt(f)
		f.Witness = seen.witnessOf(f)
		symptoms.Note(keyOf(f), f)
	}

	for key, a := range l {
		if _, checked := seen.judgeOf(a).Symptoms[topicOf(key)]; checked {
			symptoms.Note(key)
		}
	}
	return symptoms
}

// witnessOf returns the only member that has a problem, if others have checked its topic too.
func (v view) witnessOf(f health.Finding) string {
	var witnesses []string
	checks := 0
	for id, member := range v.members {
		if _, checked := member.Symptoms[f.Topic]; checked {
			checks++
		}
		if slices.ContainsFunc(member.Problems, func(other health.Finding) bool { return keyOf(other) == keyOf(f) }) {
			witnesses = append(witnesses, id)
		}
	}

	if len(witnesses) != 1 || checks < 2 || f.Unconfirmed {
		return ""
	}
	return witnesses[0]
}

// judgeOf returns the view that can end an alert: that of its witness, as long as that is a member.
func (v view) judgeOf(a alert) view {
	if a.Finding != nil {
		if witness, member := v.members[a.Finding.Witness]; member {
			return witness
		}
	}
	return v
}

// adopt gives a finding the alert that a release before 0.4.0 stored for its whole topic, so that an upgrade
// repeats none.
func (l ledger) adopt(f health.Finding) {
	if a := l[f.Topic]; a.firing() && a.Finding.Check.String() == f.Check.String() {
		l.put(keyOf(f), a)
		l.put(f.Topic, alert{})
	}
}

// unusedTime returns now, or the next millisecond at which no alert began. The time is part of a
// message's ID, by which receivers drop repeats.
func (l ledger) unusedTime(now time.Time) time.Time {
	for _, a := range l {
		if a.Since.UnixMilli() == now.UnixMilli() {
			return l.unusedTime(now.Add(time.Millisecond))
		}
	}
	return now
}
