package publicdns

import (
	"errors"

	"trivet/node/health"
)

// Advice is for a finding that [IsUnchecked].
var Advice = health.Say("dns-unchecked-advice")

// Explain returns what a check has found whose lookup got no answer.
func Explain(err error) health.Phrase {
	if errors.Is(err, ErrUnchecked) {
		return health.Say("dns-unchecked", err)
	}
	return health.Say("dns-silent", err)
}

// IsUnchecked reports whether found explains [ErrUnchecked].
func IsUnchecked(found health.Phrase) bool { return found.Key == "finding.dns-unchecked" }

// IsUnanswered reports whether found comes from [Explain].
func IsUnanswered(found health.Phrase) bool {
	return IsUnchecked(found) || found.Key == "finding.dns-silent"
}
